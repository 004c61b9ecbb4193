# SPDX-License-Identifier: BSD-3-Clause
#
# Alerts for a torc cluster whose nodes Prometheus reads as job "torc" (docs/operating/monitoring.md).
groups:
  - name: torc
    rules:
      - alert: TorcNodeDown
        expr: up{job="torc"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "torcd on {{ $labels.instance }} does not answer"
          description: "The other members serve its partitions. Read its log, and start it again."
      - alert: TorcNoLeader
        expr: max(torc_has_leader{job="torc"}) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node knows a leader"
          description: "Reads and writes stop when leases end. More than half of the voters must run and reach each other."
      - alert: TorcPartitionsNotServed
        expr: max(torc_partitions_waiting{job="torc"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no replica that serves them"
          description: "torc status names the members that hold them: start these."
      - alert: TorcPartitionsFull
        expr: max(torc_partitions_full{job="torc"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions are full, and refuse writes"
          description: "torc status names the fullest. Raise memory.kv node by node, add nodes, or delete keys."
      - alert: TorcTwoHistories
        expr: max(torc_foreign_nodes{job="torc"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "Nodes have the data of two different clusters with the same name"
          description: "One was formed from empty data directories. Check that all volumes are mounted."
      - alert: TorcReplicasMissing
        expr: max(torc_partitions_short{job="torc"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have fewer replicas than configured"
          description: "Start members that are down, or add one (torc member add)."
      - alert: TorcTransfersPaused
        expr: max(torc_transfers_paused{job="torc"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Transfers have been paused for an hour"
          description: "No lost replica is replaced until: torc transfers resume"
      - alert: TorcMemberIsolated
        expr: max(torc_members{job="torc",state="severed"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} members are isolated"
          description: "Their data path or disk fails although they answer: torc status says why."
      - alert: TorcMemoryNearlyFull
        expr: torc_fullest_partition_percent{job="torc"} > 85
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A partition on {{ $labels.instance }} uses {{ $value }} % of its memory"
          description: "At 100 % its writes are refused. Raise memory.kv node by node, or add nodes."
      - alert: TorcBranchInDoubt
        expr: max(torc_prepared_oldest_seconds{job="torc"}) > 3600
        labels: {severity: warning}
        annotations:
          summary: "An XA branch has been prepared for {{ $value | humanizeDuration }}"
          description: "Its keys stay held. Start its transaction manager, or see: torc tx list"
      - alert: TorcDiskDamaged
        expr: increase(torc_disk_damaged_segments_total{job="torc"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} returned damaged data"
          description: "torc has repaired its log from other replicas. Replace the disk if this happens again."
      - alert: TorcReplicaDiffered
        expr: increase(torc_replicas_differed_total{job="torc"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A replica on {{ $labels.instance }} differed from the others"
          description: "torc copies it anew. Test the machine's memory if this happens again."
      - alert: TorcReplicasDiffer
        expr: max(torc_partitions_no_majority{job="torc"} + torc_partitions_needs_restart{job="torc"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "The replicas of {{ $value }} partitions differ, and torc cannot repair them alone"
          description: "torc status names them, and what to do."
