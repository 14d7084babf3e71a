# Adds Redis listeners to compose.yaml, published only on the loopback interface.
#   docker compose -f docker/compose.yaml -f docker/compose.redis.yaml up --build --wait
#   redis-cli -p 6379 set name john
services:
  n1:
    environment: &redis { AKKAKV__REDIS__PORT: "6379" }
    ports: ["127.0.0.1:6379:6379"]
  n2:
    environment: *redis
    ports: ["127.0.0.1:6380:6379"]
  n3:
    environment: *redis
    ports: ["127.0.0.1:6381:6379"]
