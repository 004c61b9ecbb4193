# One node for this machine: http://127.0.0.1:7400/ and "torc status" show how it is. To let other machines use it, or
# to make it the first of three, see /usr/share/doc/torc-server/install.md.gz, "From one node to three".
# man torc.yaml describes every key.
node: 1
data_dir: /var/lib/torc
http: 127.0.0.1:7400
cluster:
  name: torc
  partitions: 64
  replicas: 3             # as soon as there are three nodes
  durability: disk        # a write is answered once it is on the disk
  members:
    - {id: 1, name: n1, address: 127.0.0.1}
memory:
  kv: 256MiB              # for keys and values
  partitions: 64          # for one bucket with partitions of its own, such as a cache
