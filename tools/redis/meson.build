# SPDX-License-Identifier: BSD-3-Clause
#
# The Redis protocol in front of libtorc. What it calls of torc/client.h comes from the program that
# links it: libtorc, or a store that a test plays.
redis_deps = [xxhash, crypto, lua, dependency('lua5.1-bitop'), dependency('lua5.1-cjson'), redis_layout_dep,
  table_dep, cc.find_library('m')]
redis_door_sources = files(
  'backlog.c', 'buffer.c', 'cluster.c', 'commands.c', 'connection.c', 'database.c', 'door.c', 'errors.c', 'input.c',
  'login.c', 'numbers.c', 'reply.c', 'request.c', 'scratch.c', 'words.c',
  # plans, and how they reach the cluster
  'draft.c', 'draft_lists.c', 'job.c', 'lanes.c', 'pipeline.c', 'plan.c', 'record.c', 'run.c', 'step.c', 'task.c',
  'transaction.c', 'unsettled.c',
  # commands
  'auth_commands.c', 'connection_commands.c', 'database_commands.c', 'expiry_commands.c', 'key_commands.c',
  'number_commands.c', 'scan_commands.c', 'server_commands.c', 'string_commands.c',
  # collections
  'types/algebra.c', 'types/collection.c', 'types/hashes.c', 'types/lists.c', 'types/members.c', 'types/pops.c',
  'types/sets.c', 'types/sorted.c', 'types/sorted_ranges.c', 'types/stream_reads.c', 'types/streams.c',
  # tables
  'table_commands.c',
  # waiting, messages, and what operators ask
  'blocking.c', 'blocking_queue.c', 'blocking_words.c', 'census.c', 'client_command.c', 'info.c', 'pubsub.c',
  'pubsub_commands.c',
  # scripts
  'channel.c', 'confine.c', 'lua.c', 'lua_cmsgpack.c', 'lua_code.c', 'lua_libraries.c', 'lua_struct.c',
  'lua_values.c', 'sandbox.c', 'script.c', 'script_process.c', 'script_run.c')
redis_door = static_library('torc_redis', redis_door_sources, c_args: '-D_GNU_SOURCE',
  include_directories: [include, root], dependencies: redis_deps)
redis_door_dep = declare_dependency(link_with: redis_door, include_directories: [include, root],
  dependencies: redis_deps)
libssl = dependency('libssl')
redis_server = static_library('torc_redis_server', files('listen.c', 'peer.c', 'say.c', 'server.c', 'tls.c'),
  c_args: '-D_GNU_SOURCE', include_directories: [include, root], link_with: host_text, dependencies: libssl)
redis_server_dep = declare_dependency(link_with: redis_server, dependencies: [redis_door_dep, certificate_dep, libssl])
