# SPDX-License-Identifier: BSD-3-Clause
#
# A node over HTTP: metrics, health, a page for people.
http_libraries = [dependency('libmicrohttpd'), dependency('gnutls')]
http_page = custom_target('http_page', input: 'page.html', output: 'page.h',
  command: [import('python').find_installation('python3'), files('embed.py'), '@INPUT@', 'http_page', '@OUTPUT@'])
http = static_library('torc_http', files('metrics.c', 'server.c', 'tls.c'), http_page,
  c_args: '-D_GNU_SOURCE', include_directories: [include, root],
  dependencies: [http_libraries, jansson])
http_dep = declare_dependency(link_with: http, dependencies: [status_json_dep, certificate_dep, net_dep, http_libraries])
