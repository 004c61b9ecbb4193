# The configuration of one node, with every key that torc knows. Most keys may be left out.
# "Default." means that the value shown here is the default. Otherwise the comment names the default.
# `torcd --config FILE --check` checks a file, and says what is wrong with it.
#
# Write sizes as 64KiB, 64MiB, 64GiB or 64TiB, which are powers of 1024. KB, MB, GB and TB are powers of 1000.
# Write durations as 100ms, 60s, 5m or 1h. Both may have a fraction, and a space before the unit, as in 0.5 GiB.
# Keys, units and keywords are not case-sensitive, and keys may have - instead of _.
# A file may have up to 1 MiB, 32 levels of nesting, 256 YAML anchors and 16,384 references to them.

node: 1                       # Required. The id of this node's entry in cluster.members.
defaults: 0.7                 # Gives the keys that are left out the safe values of that release, instead of the bare defaults
                              # below: replicas 3, min_members 2, start_alone true, max_lag auto, durability disk and form never
                              # (docs/operating/install.md). Needs release 0.7.0. Default: the bare defaults apply.
data_dir: /var/lib/torc       # The directory for this node's votes and, with durability: disk, its data. No other node may use
                              # it. Set it with durability: memory too, or the cluster stops when most voters restart at once.
                              # Default: none.
services: []                  # Default. Shared objects with your own state machines, such as [/usr/lib/torc/visits.so]
                              # (docs/using/services.md).
http: 127.0.0.1:7400          # Where to serve the status page, metrics and health checks (docs/operating/monitoring.md). The port
                              # is 7400 if you leave it out. An embedded node also needs TORC_NODE_HTTP. Default: no HTTP.
http_login: optional          # Default. With "required", only accounts can read the page and the metrics.
idle: adaptive                # Default. Idle workers sleep. With "poll" they never do, which is faster, but each needs a
                              # processor to itself.
cores: 2-3                    # The processors to pin the workers to, one for each (docs/operating/network-cards.md). Default:
                              # torc chooses.
trust_clock: true             # Default. With false, all replicas confirm each read of this node. Set that on a virtual machine
                              # that may be paused or migrated (docs/operating/clocks.md). Needs level 5.

cluster:                      # Give all nodes the same settings here. Those that form a new cluster must list the members in the
                              # same order. The cluster stores some of them, and changes those only
                              # when all files agree (docs/operating/settings.md).
  name: lab                   # Required. Letters, digits, dots, hyphens and underscores. Nodes with another name belong to
                              # another cluster.
  partitions: auto            # Required. The partitions of a new cluster: 1 to 65536, or "auto" to choose by the number of
                              # workers. Once the cluster exists, this key only reserves memory (docs/operating/sizing.md).
  replicas: 3                 # Default, or the number of data nodes under members if that is smaller. The copies of each
                              # partition in a new cluster: 1 to 8. Write 3 if a smaller cluster is going to grow. In a running
                              # cluster, change replicas, durability and on_loss with `torc bucket change`.
  service: kv                 # Default. The state machine of the default bucket: the key-value store, or the name of one of your
                              # services. It cannot change later.
  hash: xxh3                  # Default. The hash that assigns keys to partitions: "xxh3" or "sha1".
  claim: spread               # Default. Neighbouring partitions go to different nodes at first. With "blocks", each node gets a
                              # run of consecutive partitions.
  window: 256                 # Default. How many writes one partition may have in progress. A power of two.
  sessions: 64                # Default. How many clients may each have several writes to one partition in progress. Further
                              # clients write to it one at a time.
  session_window: 64          # Default. How many writes each of those clients may have in progress there. A power of two.
  session_idle: 60s           # Default. A client that is idle for this long loses its session.
  durability: memory          # Default. Data is lost if all its replicas fail at once. With "disk", a write is answered only when
                              # all replicas have synced it.
  membership: live            # Default. With "static", no members can be added, so each node reserves memory only for its own
                              # share. A static cluster with durability: memory ignores data_dir.
  members_max: 64             # How many members this node reserves memory for. The cluster's limit rises once all members have a
                              # higher number, and never falls. Default: 64, or 1024 if this file lists more than 64.
  voters: 3                   # How many members elect the leader: 1, 3, 5 or 7. Default: 1, 3 or 5, depending on the number of
                              # members.
  on_loss: wait               # Default. A partition that has lost all its replicas waits for a node with its data, or for an
                              # operator. With "empty" it starts again without data, which needs durability: memory.
                              # With "salvage" it waits while a node that may have data is down. If all
                              # are back without it, it goes on from a stale copy, or else empty.
  min_members: 2              # A partition refuses writes while it has fewer replicas than this.
                              # Without this line, min_members: 1 applies.
                              # `torc cluster min-members` changes it without a restart.
  start_alone: false          # Default. With true, a cluster that begins with one node takes writes
                              # on that node. min_members comes into force, and stays so, once every
                              # partition has that many replicas.
  trust_sync: false           # Default. With true, a partition on disk resumes from one undamaged log after all its replicas have crashed.
                              # Set it on all members, and only if the disks have power-loss protection. Needs level 4.
  heartbeat: 40ms             # The time between heartbeats. If the leader is silent for 10 to 20 of them, another is elected.
                              # Default: a tenth of lease.
  lease: 400ms                # If a member is silent for this long, its partitions continue without it. Default: ten heartbeats
                              # if you set heartbeat; otherwise 400ms, or 10ms with idle: poll.
  max_lag: auto               # Writes go on without a member that lags for this long, if enough copies remain. A time of up to a quarter
                              # of the lease, "auto" (a fortieth, and at least 750us and four round trips)
                              # or "off". Default: off. Needs level 5.
                              # `torc cluster max-lag` changes it without a restart.
  lag_copies: 2               # The copies that must remain for that. With 1, one server of a pair
                              # goes on alone after max_lag; see operating/pairs.md for the risks.
                              # Not with min_members 2 or on_loss empty. Default: 2. Needs level 6.
  voter_away: 1m              # Default. If a voter is down for this long, another member gets its vote.
  data_away: 3s               # Default. If data packets do not reach a member for this long, or its disk hangs, it is isolated:
                              # its partitions move to other nodes.
  form: auto                  # Default. Nodes with an empty data_dir form a new cluster, unless they find theirs.
                              # With "never", only `torc server form` lets them, so they cannot form a
                              # second one while they are cut off.
  form_wait: 5s               # Default. How long a new cluster waits for all its members before it starts with fewer.
                              # It always waits for the first entries of members, which become its voters.
  transaction_time: 5m        # Default. A locking transaction is aborted if it has not committed after this long.
  compare_every: 1h           # Default. How often the replicas of each partition are compared. With 0s, only `torc compare` does
                              # it.
  members:                    # Required. A node that is added later need only list itself and some of the others. Each entry
                              # needs an id, a name and an address, which is IPv4, IPv6 or a host name
                              # (docs/operating/addresses.md). "workers" is the number of worker threads, by default 1. They
                              # listen on consecutive UDP ports from "port" on, by default 7400. You can also write
                              # 10.77.0.1:7400. "rack" is a name or number for servers that may fail together; the default, 0,
                              # means unknown. With "witness: true", a member votes but holds no data.
    - {id: 1, name: n1, address: 10.77.0.1, port: 7400, workers: 2, rack: 0 }
    - {id: 2, name: n2, address: 10.77.0.2, port: 7400, workers: 2, witness: false }
    - {id: 3, name: n3, address: 10.77.0.3, port: 7400, workers: 2}

memory:                       # These may differ between nodes. `torc check` shows how much data fits.
  total: 4GiB                 # All the memory that this process takes, as a size or as a percentage of the server's, such as 80%.
                              # Default: kv applies instead.
# kv: 64MiB                   # Default if total is not set. The memory for keys and values alone, to which the node adds whatever
                              # else it needs.
  largest_value: 1MiB         # The node refuses writes with longer values, and takes only the buffers that such values need at
                              # its start (docs/using/appliance.md). Default: values may have 1MiB, and all buffers are taken.
  log: 16MiB                  # Default. Each worker's memory for writes in progress. It takes as much again for the results of
                              # batches.
  sessions: 32MiB             # Memory for the sessions of writing clients beyond the first cluster.sessions. Default: enough for
                              # 2,700 clients in each partition, but at most an eighth of total, or 128MiB if total is not set.
  partitions: 0               # Default. How many further partitions this node can hold, for buckets that need their own
                              # (docs/operating/buckets.md). Each costs about 500 KiB. If this is not 0 and there is a data_dir,
                              # the node keeps logs there, and the section disk applies.

disk:                         # The write-ahead logs, for durability: disk.
  driver: auto                # Default. Chooses "uring" (io_uring) with idle: poll if it is available, and otherwise "posix"
                              # (threads). `torc stats` shows the choice as disk.driver.
  sqpoll: false               # Default. With "true", io_uring needs no system calls, but keeps another processor busy.
  log: 4GiB                   # The disk space for each worker's log, which is compacted when it reaches half of this. Default:
                              # four times the worker's data if memory.total is set, otherwise 4GiB.
  segment: 64MiB              # The size of each file of a log: 16MiB to 4GiB, at most an eighth of log, and at least
                              # memory.total / workers / 2048.
                              # Default: 16MiB if memory.total is set, otherwise 64MiB, and more for very large workers.
  snapshots_kept: 1           # Default. How many snapshots of each partition to keep: 1 to 8, as far as they fit into a quarter
                              # of log. If the newest is damaged, the node uses the one before it.
  scrub: 8MiB                 # Default. How many bytes per second the node rereads to find damage. 0KiB turns that off.
  scrub_every: 24h            # How often the node begins to reread its logs: 1s or more. It also does after each start.
                              # Default: whenever a log has filled another segment, and at least every 10 minutes.

net:                          # How this node sends and receives packets.
  driver: socket              # Default. UDP sockets of the kernel. For kernel bypass, choose "xdp" (docs/operating/xdp.md) or
                              # "dpdk" (docs/operating/network-cards.md).
  bind: 0.0.0.0               # Where to listen, if the member's address belongs to a router that forwards it to this machine.
                              # Default: the member's address.
  queues: 2                   # The number of receive queues. With fewer queues than workers, workers pass packets on to each
                              # other. Default: one for each worker.
  mtu: 1500                   # The longest packet to send: 1280 to 9000 bytes. Default: the interface's MTU, or 1500 on a card
                              # that DPDK owns.
  join_percent: 50            # Default. The share of its time that a worker may spend fetching replicas from other nodes.
                              # The time is estimated from bytes and keys: 50 allows about 750 MB/s with values of 1KiB.
  xdp:                        # Only for driver: xdp, which uses the card that has this node's address.
    mode: auto                # Default. Takes the first of "zero_copy", "copy" and "generic" that the card supports.
    first_queue: 0            # Default. The card's queue for the first worker. Lower queues are left to the kernel.
  dpdk:                       # Only for driver: dpdk.
    device: net_af_packet0,iface=eth0  # Required. A PCI address such as 0000:03:00.0, or a virtual device, written as for EAL's
                              # --allow or --vdev.
    hugepages: false          # Default. "true" is faster, and needs free hugepages. A card without an IOMMU requires it.
    prefix: 24                # Default. The length of the subnet's prefix, in bits.
    gateway: 10.77.0.254      # The router to other subnets. With prefix: 32, all packets go there. Default: none.
    vlan: 0                   # Default. Frames are untagged. Otherwise the VLAN's id, from 1 to 4094.
    descriptors: 1024         # Default. How many packets each receive queue holds, up to the card's maximum. A power of two.

tls:                          # With this section, the http port accepts only HTTPS. The node reads the files again when they
                              # change. Default: no TLS.
  certificate: /etc/torc/tls/chain.pem  # The certificate chain in PEM format, with the node's own certificate first.
  key: /etc/torc/tls/key.pem  # Its private key in PEM format, without a passphrase.

buckets:                      # The leader creates these if they do not exist, so list them on all members. It never changes or
                              # removes one. Each entry needs a name. Its other keys are the options of "torc bucket create", with
                              # the same values and defaults: ttl, part, read, feed and evict. A cache, or a bucket with other
                              # settings than the cluster, gets partitions of its own, which memory.partitions must cover. The
                              # keys for those are memory, partitions, replicas, hash, durability and service. Default: none.
  - {name: flows, ttl: 5m, part: all }
  - {name: leases, read: linearizable }
  - {name: routes, evict: none }
  - {name: alarms, feed: false }
