# SPDX-License-Identifier: BSD-3-Clause
#
# The Redis protocol in front of libtorc. What it calls of torc/client.h comes from the program that
# links it: libtorc, or a store that a test plays.
redis_deps = [xxhash, crypto, lua, cc.find_library('m')]
redis_door_sources = files('scratch.c', 'plan.c',
  'auth_commands.c', 'backlog.c', 'buffer.c', 'change.c', 'channel.c', 'cluster.c', 'commands.c',
  'connection.c', 'connection_commands.c', 'copy.c', 'database.c', 'database_commands.c', 'door.c', 'errors.c',
  'expiry_commands.c', 'input.c', 'key_commands.c', 'login.c', 'lua.c', 'number_commands.c', 'reply.c', 'request.c',
  'sandbox.c', 'scan_commands.c', 'script.c', 'script_process.c', 'server_commands.c', 'string_commands.c',
  'task.c', 'transaction.c', 'unsettled.c', 'words.c')
redis_door = static_library('torc_redis', redis_door_sources, c_args: '-D_GNU_SOURCE',
  include_directories: [include, root], dependencies: redis_deps)
redis_door_dep = declare_dependency(link_with: redis_door, include_directories: [include, root],
  dependencies: redis_deps)
libssl = dependency('libssl')
redis_server = static_library('torc_redis_server', files('listen.c', 'peer.c', 'say.c', 'server.c', 'tls.c'),
  c_args: '-D_GNU_SOURCE', include_directories: [include, root], link_with: host_text, dependencies: libssl)
redis_server_dep = declare_dependency(link_with: redis_server, dependencies: [redis_door_dep, certificate_dep, libssl])
