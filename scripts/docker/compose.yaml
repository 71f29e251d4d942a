# Three nodes of one chain in three containers:
#
#   docker compose -f scripts/docker/compose.yaml up --build --wait
#   docker compose -f scripts/docker/compose.yaml kill node1       the other two continue
#   docker compose -f scripts/docker/compose.yaml up --wait node1  node1 returns and catches up
#   docker compose -f scripts/docker/compose.yaml exec node1 praline member list --url http://127.0.0.1:8545
#
# The RPC ports are 8545, 8546 and 8547 of this machine. All three nodes read cluster.toml beside this file.

name: praline

x-node: &node
  image: praline
  pull_policy: never
  restart: unless-stopped
  configs:
    - source: cluster
      target: /etc/praline/cluster.toml

services:
  node1:
    <<: *node
    # One service builds the image: concurrent builds of one tag can fail.
    build:
      context: ../..
      dockerfile: scripts/docker/Dockerfile
    command: ["node", "--config", "/etc/praline/cluster.toml", "--node", "node1", "--data-dir", "/data", "--peer-host", "0.0.0.0"]
    ports:
      - "127.0.0.1:8545:8545"
    volumes:
      - node1:/data
  node2:
    <<: *node
    command: ["node", "--config", "/etc/praline/cluster.toml", "--node", "node2", "--data-dir", "/data", "--peer-host", "0.0.0.0"]
    ports:
      - "127.0.0.1:8546:8545"
    volumes:
      - node2:/data
  node3:
    <<: *node
    command: ["node", "--config", "/etc/praline/cluster.toml", "--node", "node3", "--data-dir", "/data", "--peer-host", "0.0.0.0"]
    ports:
      - "127.0.0.1:8547:8545"
    volumes:
      - node3:/data

configs:
  cluster:
    file: cluster.toml

volumes:
  node1:
  node2:
  node3:
