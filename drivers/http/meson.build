# SPDX-License-Identifier: BSD-3-Clause
#
# A node over HTTP: metrics, health, a page for people.
jansson = dependency('jansson')
http_libraries = [dependency('libmicrohttpd'), dependency('gnutls')]
http_page = custom_target('http_page', input: 'page.html', output: 'page.h',
  command: [import('python').find_installation('python3'), files('embed.py'), '@INPUT@', 'http_page', '@OUTPUT@'])
http = static_library('torc_http', files('metrics.c', 'server.c', 'tls.c'), http_page,
  c_args: '-D_GNU_SOURCE', include_directories: [include, root],
  dependencies: [http_libraries, jansson])
# The command line shows the same JSON.
status_json = static_library('torc_status_json', files('status_json.c'), c_args: '-D_GNU_SOURCE',
  include_directories: [include, root], dependencies: jansson)
status_json_dep = declare_dependency(link_with: status_json, dependencies: jansson)
http_dep = declare_dependency(link_with: http, dependencies: [status_json_dep, certificate_dep, http_libraries])
