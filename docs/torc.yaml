# The configuration of one node, with every key. A key marked "default" may be left out; the comment then gives its default value.
# `torcd --config FILE --check` checks a file and names what is wrong.
#
# Sizes: 64KiB, 64MiB, 64GiB, 64TiB (powers of 1024); KB, MB, GB and TB are powers of 1000.
# Durations: 100ms, 60s, 5m, 1h. Both may have a fraction, and a space before the unit: 0.5 GiB.
# Keys, units and words may be in capital or small letters. Keys may have - instead of _.
# A file may have 1 MiB, 32 levels of nesting, 256 anchors and 16,384 references to them.

node: 1                       # id of the member that this node is; differs on each node
data_dir: /var/lib/torc       # default: none; directory for logs, which no other node may use
services: []                  # default; services of your own, as shared objects: [/usr/lib/torc/visits.so] (docs/using/services.md)
http: 127.0.0.1:7400          # default: none; a page, metrics and health checks over HTTP (docs/operating/monitoring.md); port: 7400 by default
http_login: optional          # default; required: the page and the metrics are only for accounts (docs/operating/monitoring.md)
idle: adaptive                # default; poll: workers never sleep, and each needs a processor of its own
cores: 2-3                    # default: torc chooses; a processor for each worker (docs/operating/network-cards.md)

cluster:                      # the same on all nodes, with members in the same order
  name: lab                   # letters, digits, . _ -; nodes with another name belong to another cluster
  partitions: auto            # by the workers of all members, or 1 to 65536, in a new cluster; later, how many of them this node has memory for (docs/operating/sizing.md)
  replicas: 3                 # 1 to 8: replicas of each partition in a new cluster; torc bucket change alters them later, and durability and on_loss
  service: kv                 # default: the key-value store; or the name of one of services, which then serves the bucket default; cannot be changed later
  hash: xxh3                  # default; or sha1: the hash that assigns keys to partitions
  claim: spread               # default; blocks: each node gets neighbouring partitions
  window: 256                 # default; writes of one partition in progress; a power of two
  sessions: 64                # default; clients that may each have several writes to one partition in progress
  session_window: 64          # default; writes of one client to one partition in progress; a power of two
  session_idle: 60s           # default; a client that is idle for this long loses its session
  durability: memory          # default; disk: a write is answered when all replicas have synced it
  membership: live            # default; static: no members will be added, so each node reserves memory only for its share.
                              # With durability: memory, a static cluster ignores data_dir
  members_max: 64             # default, or 1024 if more than 64 are listed; members that this node has memory for. The
                              # cluster's limit rises once all members have a higher number, and never falls
  voters: 3                   # 1, 3, 5 or 7: how many members elect the leader; default: 1, 3 or 5, by the number of members
  on_loss: wait               # default; empty: a partition that lost all its replicas starts empty; not with durability: disk
  min_members: 1              # default; partitions with fewer replicas refuse writes
  heartbeat: 40ms             # default: a tenth of lease; after 10 to 20 without a leader, another one is elected
  lease: 400ms                # default, or 10ms with idle: poll; a member that is silent for this long is replaced.
                              # If only heartbeat is set, the lease is ten heartbeats
  voter_away: 1m              # default; a voter that is down for this long is replaced by another member
  data_away: 3s               # default; a member that data does not reach, or whose disk hangs, for this long is isolated
  form: auto                  # default; never: nodes with an empty data_dir form no new cluster; set it once the cluster exists
  form_wait: 5s               # default; how long a new cluster waits for all its members
  transaction_time: 5m        # default; an open transaction that has not committed by then is aborted
  compare_every: 1h           # default; the replicas of each partition are compared this often; 0s: only by torc compare
  members:                    # a node that is added later may list only itself and some of the others
                              # address: IPv4, IPv6 or a host name (docs/operating/addresses.md); port: 7400 by default,
                              # also written 10.77.0.1:7400; worker i listens on UDP port + i
    - {id: 1, name: n1, address: 10.77.0.1, port: 7400, workers: 2, rack: 0 }  # rack: default, 0: unknown; or a name
    - {id: 2, name: n2, address: 10.77.0.2, port: 7400, workers: 2, witness: false }  # witness: default; true: it holds no data
    - {id: 3, name: n3, address: 10.77.0.3, port: 7400, workers: 2}   # workers: default 1

memory:
  total: 4GiB                 # all memory of this process, or a share of the server's, such as 80%; may differ
                              # between nodes. `torc check` shows how much data fits
# kv: 64MiB                   # the default without total: for keys and values alone
  log: 16MiB                  # default; for each worker: writes that are still in progress. As much again
                              # keeps the results of lists of actions
  sessions: 32MiB             # for clients that write, beyond cluster.sessions; default: enough for 2,700 in each
                              # partition, but at most an eighth of total, or without that 128MiB
  partitions: 0               # default; partitions that this node can hold of buckets with partitions of their own
                              # (docs/operating/buckets.md); each costs about 500 KiB.
                              # With a data_dir the node then writes logs, as the section disk says

disk:                         # used with durability: disk
  driver: auto                # default: uring (io_uring) with idle: poll, else posix (threads); posix also where io_uring
                              # is missing; torc stats shows the choice (disk.driver)
  sqpoll: false               # default; true: io_uring without system calls, which uses a processor
  log: 4GiB                   # budget for each worker's log on disk, which is compacted at half of it; default: four
                              # times its data with memory.total, else 4GiB
  segment: 64MiB              # size of the log's files, at most an eighth of log; default: 16MiB with memory.total,
                              # else 64MiB; more for very large workers; at least memory.total / workers / 2048
  snapshots_kept: 1           # default; 1 to 8 of each partition, as far as they fit into a quarter of log; if the newest
                              # is damaged, the one before it is used
  scrub: 8MiB                 # default; bytes read per second to find damage; 0KiB: none

net:
  driver: socket              # default; or xdp (docs/operating/xdp.md), or dpdk
  bind: 0.0.0.0               # default: the member's address; only if that is forwarded to this machine
  queues: 2                   # default: one for each worker; with fewer, workers pass packets on to each other
  mtu: 1500                   # 1280 to 9000: the longest packets to send; default: as the interface carries, and 1500 for a card that DPDK owns
  join_percent: 50            # default; share of its time that a worker may use to fetch missing data
  xdp:                        # only with driver: xdp, which uses the card that has this node's address
    mode: auto                # default: the first that the card has of zero_copy, copy and generic
    first_queue: 0            # default; the card's queue for worker 0; earlier ones are left to the kernel
  dpdk:                       # only with driver: dpdk
    device: net_af_packet0,iface=eth0   # as for EAL's --vdev or --allow, such as 0000:03:00.0
    hugepages: false          # default; true: faster, needs free hugepages; required for a card without an IOMMU
    prefix: 24                # default; bits of the subnet
    gateway: 10.77.0.254      # default: none; router to other subnets; with prefix: 32, to all addresses
    vlan: 0                   # default: untagged; or 1 to 4094
    descriptors: 1024         # default; packets that each receive queue holds, if the card has so many; a power of two

tls:                          # default: none; with it, `http` accepts only HTTPS. The files are read again when they change
  certificate: /etc/torc/tls/chain.pem  # certificates as PEM, the node's first
  key: /etc/torc/tls/key.pem  # their private key as PEM, without a passphrase
