# SPDX-License-Identifier: BSD-3-Clause
#
# The programs are linked here, so that they are build/tools/NAME.
subdir('common')
torcd = executable('torcd', files('daemon/main.c', 'daemon/again.c', 'daemon/publish.c', 'daemon/restart_request.c', 'daemon/probe/probe.c', 'daemon/probe/syncs.c', 'daemon/probe/traffic.c', 'common/notify.c'),
  c_args: '-D_GNU_SOURCE', link_whole: has_dpdk ? net_dpdk_client : [],
  dependencies: [host_dep, http_dep, options_dep, processor_dep], install: true,
  install_dir: get_option('sbindir'))
# The load generator, without I/O. Tests of simulated clusters use it, too.
load_generator_dep = declare_dependency(dependencies: cc.find_library('m'), link_with: static_library('load_generator',
  files('load/arrivals.c', 'load/generator.c', 'load/keys.c'), include_directories: [include, root]))
subdir('cli')
torc_main = files('cli/main.c')
torc_args = ['-D_GNU_SOURCE']
torc = executable('torc', torc_main, c_args: torc_args, build_rpath: libtorc_rpath,
  dependencies: torc_verbs_dep, install: true)

# Redis's protocol for the cluster.
if lua.found()
  subdir('redis')
  torc_redis = executable('torc-redis', files('redis/main.c', 'common/notify.c', 'redis/settings.c'), c_args: torc_args,
    dependencies: [redis_server_dep, libtorc_dep, options_dep, processor_dep], build_rpath: libtorc_rpath, install: true,
    install_dir: get_option('sbindir'))
endif
subdir('qualify')
if meson.can_run_host_binaries()
  subdir('manual')
endif
