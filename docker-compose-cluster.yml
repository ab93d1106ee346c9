# Three servers on one host, for evaluation. HTTP API: 8881 to 8883. DNS: 8601 to 8603. etcd's API: 23791 to 23793.
#
#   docker compose -f docker-compose-cluster.yml up --build
#
# The ports are reachable only from the containers' network and the host's loopback address.
x-node: &node
  build:
    context: .
    dockerfile: deploy/Dockerfile
    args:
      BASE_IMAGE: ${BASE_IMAGE:-debian:12-slim}
  restart: unless-stopped
  stop_grace_period: 20s
x-environment: &environment
  KONSUL_HOST: 0.0.0.0
  # Enable ACLs (KONSUL_ACL_ENABLED) before you publish a port on any other address.
  KONSUL_INSECURE: "true"
  KONSUL_RAFT_BIND_ADDR: 0.0.0.0:7000
  KONSUL_RAFT_BOOTSTRAP_EXPECT: "3"
  KONSUL_RAFT_JOIN_ADDRESSES: konsul-1:7000,konsul-2:7000,konsul-3:7000
  # Without a token, any container in the network can join as a server. With ACLs, the servers do not start without one.
  KONSUL_RAFT_JOIN_TOKEN: ${KONSUL_RAFT_JOIN_TOKEN:-}
  # Health checks may connect to containers in Docker's first address pool.
  KONSUL_CHECKS_ALLOW: ${KONSUL_CHECKS_ALLOW:-172.16.0.0/12}
  KONSUL_ETCD_PORT: "2379"
services:
  konsul-1:
    <<: *node
    hostname: konsul-1
    environment:
      <<: *environment
      KONSUL_RAFT_NODE_ID: konsul-1
      KONSUL_RAFT_ADVERTISE_ADDR: konsul-1:7000
      KONSUL_HTTP_ADVERTISE_ADDR: localhost:8881
    ports: ["127.0.0.1:8881:8888", "127.0.0.1:8601:8600/udp", "127.0.0.1:8601:8600/tcp", "127.0.0.1:23791:2379"]
    volumes: ["data-1:/data"]
  konsul-2:
    <<: *node
    hostname: konsul-2
    environment:
      <<: *environment
      KONSUL_RAFT_NODE_ID: konsul-2
      KONSUL_RAFT_ADVERTISE_ADDR: konsul-2:7000
      KONSUL_HTTP_ADVERTISE_ADDR: localhost:8882
    ports: ["127.0.0.1:8882:8888", "127.0.0.1:8602:8600/udp", "127.0.0.1:8602:8600/tcp", "127.0.0.1:23792:2379"]
    volumes: ["data-2:/data"]
  konsul-3:
    <<: *node
    hostname: konsul-3
    environment:
      <<: *environment
      KONSUL_RAFT_NODE_ID: konsul-3
      KONSUL_RAFT_ADVERTISE_ADDR: konsul-3:7000
      KONSUL_HTTP_ADVERTISE_ADDR: localhost:8883
    ports: ["127.0.0.1:8883:8888", "127.0.0.1:8603:8600/udp", "127.0.0.1:8603:8600/tcp", "127.0.0.1:23793:2379"]
    volumes: ["data-3:/data"]
volumes:
  data-1:
  data-2:
  data-3:
