# SPDX-License-Identifier: BSD-3-Clause
#
# Links libtorc-table from lib/table. Programs look for it in this folder of the build.
if not jansson.found()
  subdir_done()
endif
libtorc_table = shared_library('torc-table', link_whole: table_internal, link_with: [libtorc, engine],
  dependencies: table_deps, link_args: ['-Wl,--version-script=' + table_map, '-Wl,--as-needed'], link_depends: table_map,
  version: meson.project_version(), soversion: '0', install: true)
import('pkgconfig').generate(name: 'torc-table', filebase: 'torc-table', libraries: ['-L${libdir}', '-ltorc-table'],
  requires: 'torc', description: 'Tables of JSON documents in a torc cluster')
meson.override_dependency('torc-table', declare_dependency(link_with: [libtorc_table, libtorc],
  include_directories: include, version: meson.project_version()))
