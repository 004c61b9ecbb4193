# SPDX-License-Identifier: BSD-3-Clause
#
# The simulator: build/tests/torc-sim, and its own tests.
sim_sources = files(
  'changes.c',
  'events.c',
  'finish.c',
  'remains.c',
  'run.c',
  'checks/asked.c',
  'checks/caches.c',
  'checks/copies.c',
  'checks/echo.c',
  'checks/expiry.c',
  'checks/fate.c',
  'checks/outage.c',
  'checks/progress.c',
  'checks/promise.c',
  'checks/rollout.c',
  'checks/rules.c',
  'checks/state.c',
  'checks/transfers.c',
  'faults/crashes.c',
  'faults/days.c',
  'faults/digests.c',
  'faults/disaster.c',
  'faults/disks.c',
  'faults/hiccups.c',
  'faults/lasting.c',
  'faults/plan.c',
  'faults/plan_live.c',
  'faults/plan_shipped.c',
  'faults/plots.c',
  'faults/scenes.c',
  'faults/stranger.c',
  'faults/strays.c',
  'faults/weather.c',
  'faults/weather_sick.c',
  'history/checker.c',
  'history/history.c',
  'history/serial.c',
  'operators/admin.c',
  'operators/backups.c',
  'operators/buckets.c',
  'operators/divides.c',
  'operators/planner.c',
  'operators/settings.c',
  'operators/upgrades.c',
  'record/answers.c',
  'record/lives.c',
  'record/once.c',
  'record/record.c',
  'record/replay.c',
  'record/taps.c',
  'transactions/transactions.c',
  'transactions/tx_anchors.c',
  'transactions/tx_appends.c',
  'transactions/tx_backups.c',
  'transactions/tx_bank.c',
  'transactions/tx_open.c',
  'transactions/tx_release.c',
  'transactions/tx_sheets.c',
  'transactions/tx_sums.c',
  'transactions/tx_survivors.c',
  'workloads/crew.c',
  'workloads/crowds.c',
  'workloads/log_order.c',
  'workloads/logs.c',
  'workloads/probe.c',
  'workloads/scans.c',
  'workloads/tables.c',
  'workloads/watches.c',
)
sim = static_library('torc_sim', sim_sources, c_args: '-D_GNU_SOURCE',
  dependencies: [cluster_world_dep, table_load_dep])
sim_dep = declare_dependency(link_with: sim, dependencies: [cluster_world_dep, cc.find_library('dl', required: false)])
# For programs that run seeds: record/taps.c. The linker wraps only calls from one object file to
# another, so they link the engine file by file, without LTO.
sim_link_args = []
foreach name : ['machine_apply_burst', 'session_apply', 'session_applied', 'vnode_request_defer',
    'kv_remove_key', 'raft_step', 'vnode_read']
  sim_link_args += '-Wl,--wrap=' + name
endforeach
sim_taps_dep = declare_dependency(link_whole: engine_by_file, link_args: sim_link_args)

test('sim-draws', executable('sim-test-draws', files('faults/plan_test.c'),
  dependencies: [sim_dep, sim_taps_dep, program_dep, cmocka]), suite: 'sim')
test('sim-checker', executable('sim-test-checker', files('history/checker_test.c'),
  dependencies: [sim_dep, sim_taps_dep, program_dep, cmocka]), suite: 'sim', timeout: 60)
