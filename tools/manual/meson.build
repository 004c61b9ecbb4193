# SPDX-License-Identifier: BSD-3-Clause
#
# Manual pages and completion, from the tables behind --help and from docs/torc.yaml.
manual_files = {
  'torc.1': 'man/man1', 'torcd.8': 'man/man8', 'torc.yaml.5': 'man/man5', 'torc-table.3': 'man/man3',
  'torc.bash': 'bash-completion/completions', 'torcd.bash': 'bash-completion/completions',
  'torc.fish': 'fish/vendor_completions.d', 'torcd.fish': 'fish/vendor_completions.d',
  'torc-qualify.1': 'man/man1', '_torc': 'zsh/site-functions',
}
manual_of = [torc, torcd]
if lua.found()
  manual_files += {'torc-redis.8': 'man/man8', 'torc-redis.bash': 'bash-completion/completions',
    'torc-redis.fish': 'fish/vendor_completions.d'}
  manual_of += torc_redis
endif
manual_names = []
manual_folders = []
foreach name, folder : manual_files
  manual_names += name
  manual_folders += get_option('datadir') / folder
endforeach
manual = custom_target('manual', output: manual_names, input: '../../docs/torc.yaml',
  command: [find_program('python3'), files('make.py'), '@OUTDIR@', '@INPUT@', manual_of],
  depend_files: files('completion.py', 'header.py', 'page.py', 'program.py', 'settings.py', '../../include/torc/table.h',
    'qualify_page.py', '../qualify/arguments.py'),
  install: true, install_dir: manual_folders)
