# SPDX-License-Identifier: BSD-3-Clause
#
# Tables over lists of actions. libtorc-table is a library of its own, so that libtorc needs no JSON.
jansson = dependency('jansson', required: is_whole)
if not jansson.found()
  subdir_done()
endif
table_deps = [jansson, engine_deps]
# Who uses client.c links libtorc, too.
table_internal = static_library('torc_table', files('call.c', 'change.c', 'check.c', 'claim.c', 'client.c', 'condition.c',
  'copies.c', 'create.c', 'description.c', 'document.c', 'filter.c', 'filter_read.c', 'find.c', 'index.c', 'name.c', 'path.c',
  'plan.c', 'query.c', 'repair.c', 'schema.c', 'selection.c', 'sweep.c', 'update.c', 'walk.c', 'warn.c', 'write.c'),
  c_args: '-D_GNU_SOURCE', include_directories: [include, root], dependencies: table_deps, pic: true)
table_dep = declare_dependency(link_with: [table_internal, engine], include_directories: [include, root],
  dependencies: table_deps)

table_map = meson.current_source_dir() / 'table.map'
