# Settings of this machine's agent. `konsul agent --help` lists them all; `konsul config validate FILE` checks this file.
# After a change: systemctl reload konsul, or restart where the log says that a setting waits for it.

# Continuous backup, with a key from `konsul backup keygen`. Keep a copy of the key off the servers:
# backup:
#   url: s3://BUCKET/PREFIX
#   key_file: /etc/konsul/backup.key
#   restore_on_bootstrap: true
#   s3: { credentials_file: /etc/konsul/s3-credentials }

# The agent that the package has started is a cluster of one. For a cluster of three, set these on each machine, with its own address in host and
# bind_addr. If one of them has data, the others join it:
# host: [127.0.0.1, 10.0.1.10]
# acl: { enabled: true }
# raft:
#   bind_addr: 10.0.1.10:7000
#   join_addresses: [10.0.1.10:7000, 10.0.1.11:7000, 10.0.1.12:7000]
#   bootstrap_expect: 3
#   join_token_file: /etc/konsul/join-token
