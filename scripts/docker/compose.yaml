# Three nodes of one chain in three containers:
#
#   docker compose -f scripts/docker/compose.yaml up --build --wait
#   docker compose -f scripts/docker/compose.yaml kill node1       the other two continue
#   docker compose -f scripts/docker/compose.yaml up --wait node1  node1 returns and catches up
#   docker compose -f scripts/docker/compose.yaml exec node1 praline member list --url http://127.0.0.1:8545
#
# The RPC ports are 8545, 8546 and 8547 of this machine. The service `keys` gives each node a copy of
# cluster.toml beside this file, in which it has replaced the published key pairs with new ones.

name: praline

x-node: &node
  image: praline
  pull_policy: never
  restart: unless-stopped
  depends_on:
    keys:
      condition: service_completed_successfully

services:
  keys:
    image: praline
    pull_policy: never
    # One service builds the image: concurrent builds of one tag can fail.
    build:
      context: ../..
      dockerfile: scripts/docker/Dockerfile
    entrypoint: ["sh", "/etc/praline/keys.sh", "/etc/praline/cluster.toml", "/volumes/1", "/volumes/2", "/volumes/3"]
    healthcheck:
      disable: true
    configs:
      - source: cluster
        target: /etc/praline/cluster.toml
      - source: keys
        target: /etc/praline/keys.sh
    volumes:
      - node1:/volumes/1
      - node2:/volumes/2
      - node3:/volumes/3
  node1:
    <<: *node
    command: ["node", "--config", "/data/cluster.toml", "--node", "node1", "--data-dir", "/data", "--peer-host", "0.0.0.0"]
    ports:
      - "127.0.0.1:8545:8545"
    volumes:
      - node1:/data
  node2:
    <<: *node
    command: ["node", "--config", "/data/cluster.toml", "--node", "node2", "--data-dir", "/data", "--peer-host", "0.0.0.0"]
    ports:
      - "127.0.0.1:8546:8545"
    volumes:
      - node2:/data
  node3:
    <<: *node
    command: ["node", "--config", "/data/cluster.toml", "--node", "node3", "--data-dir", "/data", "--peer-host", "0.0.0.0"]
    ports:
      - "127.0.0.1:8547:8545"
    volumes:
      - node3:/data

configs:
  cluster:
    file: cluster.toml
  keys:
    file: keys.sh

volumes:
  node1:
  node2:
  node3:
