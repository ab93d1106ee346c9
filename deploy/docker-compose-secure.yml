# Three servers on one host, with ACLs, mutual TLS and HTTPS. HTTPS API: 8881 to 8883. DNS: 8601 to 8603. etcd's API: 23791 to 23793.
#
#   konsul init --servers konsul-1,konsul-2,konsul-3 --out prod
#   docker-compose -f deploy/docker-compose-secure.yml up --build
x-image: &image
  build:
    context: ..
    dockerfile: deploy/Dockerfile
    args:
      BASE_IMAGE: ${BASE_IMAGE:-debian:12-slim}
x-node: &node
  <<: *image
  command: [agent, --config, /etc/konsul/server.yaml]
  depends_on:
    files: { condition: service_completed_successfully }
  restart: unless-stopped
  stop_grace_period: 20s
x-environment: &environment
  KONSUL_DNS_HOST: 0.0.0.0
  # Health checks may connect to containers in Docker's first address pool.
  KONSUL_CHECKS_ALLOW: ${KONSUL_CHECKS_ALLOW:-172.16.0.0/12}
  KONSUL_ETCD_PORT: "2379"
  # For the image's health check, and the CLI in the container.
  KONSUL_HTTP_ADDR: https://127.0.0.1:8888
  KONSUL_CA_CERT: /etc/konsul/ca.pem
services:
  # Only their owner on the host can read the files. This copies what the servers need, for the image's user.
  files:
    <<: *image
    user: root
    network_mode: none
    healthcheck: { disable: true }
    entrypoint: [sh, -ec]
    command:
      - |
        install -o 10001 -m 400 /prod/server.yaml /etc/konsul/server.yaml
        . /prod/admin.env
        echo "$$KONSUL_CA_CERT" > /etc/konsul/ca.pem
    volumes: ["${KONSUL_FILES:-../prod}:/prod:ro", "files:/etc/konsul"]
  konsul-1:
    <<: *node
    hostname: konsul-1
    environment:
      <<: *environment
      KONSUL_RAFT_NODE_ID: konsul-1
    ports: ["127.0.0.1:8881:8888", "127.0.0.1:8601:8600/udp", "127.0.0.1:8601:8600/tcp", "127.0.0.1:23791:2379"]
    volumes: ["secure-data-1:/data", "files:/etc/konsul:ro"]
  konsul-2:
    <<: *node
    hostname: konsul-2
    environment:
      <<: *environment
      KONSUL_RAFT_NODE_ID: konsul-2
    ports: ["127.0.0.1:8882:8888", "127.0.0.1:8602:8600/udp", "127.0.0.1:8602:8600/tcp", "127.0.0.1:23792:2379"]
    volumes: ["secure-data-2:/data", "files:/etc/konsul:ro"]
  konsul-3:
    <<: *node
    hostname: konsul-3
    environment:
      <<: *environment
      KONSUL_RAFT_NODE_ID: konsul-3
    ports: ["127.0.0.1:8883:8888", "127.0.0.1:8603:8600/udp", "127.0.0.1:8603:8600/tcp", "127.0.0.1:23793:2379"]
    volumes: ["secure-data-3:/data", "files:/etc/konsul:ro"]
volumes:
  files:
  secure-data-1:
  secure-data-2:
  secure-data-3:
