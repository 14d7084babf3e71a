# Three nodes on one machine, each with its own volume.
#   docker compose -f docker/compose.yaml up --build --wait
#   curl -X PUT 'http://127.0.0.1:8081/kv/name?value=john'
# The nodes communicate in plaintext on a private network, and serve keys without a login. Their HTTP ports are therefore published only on
# the loopback interface.
x-node: &node
  image: ${AKKAKV_IMAGE:-akkakv}
  read_only: true
  # For the CLI's large exports and deletions.
  tmpfs: ["/tmp:size=256m,mode=1777"]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Worst case: akkakv.http.drain-time (5 s), in-flight requests (6 s), leaving the Akka cluster (25 s), then closing the stores. A typical
  # shutdown takes 10 s.
  stop_grace_period: 60s
  restart: unless-stopped
  # Docker's default keeps every log line.
  logging: { driver: json-file, options: { max-size: 20m, max-file: "5" } }
  networks: [cluster]

x-environment: &environment
  AKKAKV__CLUSTER__SEED_NODES: n1:4053,n2:4053,n3:4053
  AKKAKV__CLUSTER__EXPECT: "3"
  AKKAKV__SECURITY__ALLOW_PLAINTEXT: "on"
  AKKAKV__SECURITY__ALLOW_ANONYMOUS: "on"
  # Used for /cluster/... requests from outside the containers, and by the CLI inside them.
  AKKAKV__HTTP__ADMIN_TOKEN: ${AKKAKV_ADMIN_TOKEN:-}
  AKKAKV_ADMIN_TOKEN: ${AKKAKV_ADMIN_TOKEN:-}
  # Without that token, each node writes one of its own to this file, for the CLI in its container.
  AKKAKV_ADMIN_TOKEN_FILE: /data/admin-token

services:
  n1:
    <<: *node
    # Only n1 builds the image. Several services that build one tag at the same time can fail with "already exists".
    build:
      context: ..
      dockerfile: docker/Dockerfile
    hostname: n1
    environment: { <<: *environment, AKKAKV__NODE__NAME: n1, AKKAKV__NODE__RACK: r1, AKKAKV__REMOTE__PUBLIC_HOST: n1 }
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["n1:/data"]
  n2:
    <<: *node
    pull_policy: never
    hostname: n2
    environment: { <<: *environment, AKKAKV__NODE__NAME: n2, AKKAKV__NODE__RACK: r2, AKKAKV__REMOTE__PUBLIC_HOST: n2 }
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["n2:/data"]
  n3:
    <<: *node
    pull_policy: never
    hostname: n3
    environment: { <<: *environment, AKKAKV__NODE__NAME: n3, AKKAKV__NODE__RACK: r3, AKKAKV__REMOTE__PUBLIC_HOST: n3 }
    ports: ["127.0.0.1:8083:8080"]
    volumes: ["n3:/data"]

networks:
  cluster: {}

volumes:
  n1: {}
  n2: {}
  n3: {}
