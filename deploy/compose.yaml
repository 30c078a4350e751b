# Three nodes with Docker Compose. docs/operating/deploy.md has the steps.
name: dunlin

x-node: &node
  image: dunlin
  pull_policy: never # a public image of this name would be somebody else's
  command:
    - serve
    - --types=/types.json
    - --token-file=/run/secrets/tokens
    - --http=0.0.0.0:8080
    - --behind-tls-proxy # the ports below are open only on this machine; a proxy with TLS serves other machines
  configs: [{source: types, target: /types.json}]
  secrets: [cluster.key, tokens]
  group_add: ["${KEY_GROUP:?set it to the number of the group that may read cluster.key and tokens}"]
  healthcheck:
    test: [CMD, curl, --fail, --silent, --show-error, "http://127.0.0.1:8080/readyz"]
    interval: 5s
    timeout: 5s
    start_period: 60s
  restart: unless-stopped
  init: true
  stop_grace_period: 60s # on SIGTERM the node saves everything, and hands over what it owns
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits: {nofile: 65536}

x-environment: &environment
  DUNLIN_FOUNDERS: node1:7700,node2:7700,node3:7700
  DUNLIN_KEY_FILE: /run/secrets/cluster.key

services:
  node1:
    <<: *node
    environment: {<<: *environment, DUNLIN_NAME: node1, DUNLIN_ANNOUNCE: "node1:7700"}
    volumes: ["node1:/data"]
    ports: ["127.0.0.1:8081:8080"]
  node2:
    <<: *node
    environment: {<<: *environment, DUNLIN_NAME: node2, DUNLIN_ANNOUNCE: "node2:7700"}
    volumes: ["node2:/data"]
    ports: ["127.0.0.1:8082:8080"]
  node3:
    <<: *node
    environment: {<<: *environment, DUNLIN_NAME: node3, DUNLIN_ANNOUNCE: "node3:7700"}
    volumes: ["node3:/data"]
    ports: ["127.0.0.1:8083:8080"]

volumes:
  node1:
  node2:
  node3:

configs:
  types: {file: types.json}

secrets:
  cluster.key: {file: cluster.key}
  tokens: {file: tokens}
