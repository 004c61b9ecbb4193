# SPDX-License-Identifier: BSD-3-Clause
#
# A node over HTTP: metrics, health, a page for people.
# torcd contains it, and libtorc-node loads it as two modules, so it is built without the programs too.
if not jansson.found()
  subdir_done()
endif
# The texts of a node as JSON, for torcd and torc.
status_json = static_library('torc_status_json', files('../../common/status_json.c', '../../common/verdict.c',
  '../../common/safety.c'), c_args: '-D_GNU_SOURCE',
  include_directories: [include, root], dependencies: jansson, pic: true)
status_json_dep = declare_dependency(link_with: status_json, dependencies: [jansson, engine_dep])

http_page = custom_target('http_page', input: 'page.html', output: 'page.h',
  command: [find_program('python3'), files('embed.py'), '@INPUT@', 'http_page', '@OUTPUT@'])
http_pages = static_library('torc_pages', files('metrics.c', 'pages.c'), http_page,
  c_args: '-D_GNU_SOURCE', include_directories: [include, root], dependencies: jansson, pic: true)
module_map = meson.current_source_dir() / 'modules.map'
module_options = {'link_args': ['-Wl,--version-script=' + module_map, '-Wl,--as-needed'], 'link_depends': module_map,
  'version': meson.project_version(), 'soversion': '0', 'install': true}
libtorc_pages = shared_library('torc-pages', link_whole: http_pages, dependencies: status_json_dep, kwargs: module_options)

http_libraries = [dependency('libmicrohttpd', required: is_whole), dependency('gnutls', required: is_whole)]
if not http_libraries[0].found() or not http_libraries[1].found()
  subdir_done()
endif
http = static_library('torc_http', files('server.c', 'tls.c'), c_args: '-D_GNU_SOURCE',
  include_directories: [include, root], dependencies: http_libraries, pic: true)
http_dep = declare_dependency(link_with: [http, http_pages], dependencies: [status_json_dep, certificate_dep, http_libraries, threads])
libtorc_http = shared_library('torc-http', link_whole: http, dependencies: http_dep, kwargs: module_options)
