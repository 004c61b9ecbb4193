# Settings of torc-redis: man torc-redis describes them. After a change: systemctl restart torc-redis

# Nodes of the cluster. Without this line: the members in /etc/torc/torc.yaml.
#seed: 10.0.0.1,10.0.0.2,10.0.0.3

# Every user of this machine reaches torc-redis at 127.0.0.1, port 6379, and may read and write all keys. With
# "login: required", which other addresses need, clients log in as accounts of the cluster:
#   torc account add NAME --read --write
#listen: "*"
#login: required

# TLS on a second port; "port: 0" closes the first. The user torc must be able to read the files.
#tls_port: 6380
#tls_certificate: /etc/torc/tls/chain.pem
#tls_key: /etc/torc/tls/key.pem

# A MULTI is one transaction. One that is too large for that, such as one of more than 1,024 keys, runs command by
# command, since many programs send their pipelines so. Others may then see it half done. With atomic it is refused.
exec: split

# FLUSHDB and FLUSHALL delete the keys that the client may write, as in Redis.
flush: true
