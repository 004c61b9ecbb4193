# SPDX-License-Identifier: BSD-3-Clause
#
# What several programs share.
sqlite = dependency('sqlite3')
# Command lines.
options_dep = declare_dependency(dependencies: [jansson, host_config_dep], link_with: static_library('torc_options',
  files('daemon.c', 'describe.c', 'help.c', 'options.c'), include_directories: [include, root], dependencies: jansson))
# Values of Redis as elements, for torc-redis and torc.
redis_layout_dep = declare_dependency(dependencies: crypto, link_with: static_library('torc_redis_layout',
  files('redis_layout.c'), include_directories: [include, root], dependencies: crypto))
