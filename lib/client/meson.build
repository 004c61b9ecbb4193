# SPDX-License-Identifier: BSD-3-Clause
#
# libtorc, the client library. drivers/host/meson.build links it, beside libtorc-node.
client_sources = files('client.c', 'client_account.c', 'client_act.c', 'bucket_guard.c', 'client_bucket.c', 'client_call.c', 'client_cancel.c', 'client_inspect.c',
  'client_renew.c', 'client_scan.c', 'client_seeds.c', 'client_settle.c', 'client_sync.c', 'client_tie.c', 'client_tx.c',
  'client_tx_sync.c', 'client_usage.c', 'client_watch.c', 'port.c', 'scanner.c', 'client_reason.c',
  'client_doubts.c', 'client_trouble.c', 'client_holders.c', 'client_recover.c', 'xa.c', 'xa_resource.c', 'xa_text.c')
client_map = meson.current_source_dir() / 'client.map'
client_archive = find_program('archive')
