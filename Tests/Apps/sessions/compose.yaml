# SPDX-License-Identifier: Apache-2.0
# A tuned Redis and its replica, whose settings stand in this file. The update changes nothing but those.
name: session-store

x-redis: &redis
  image: apps.test/redis:1
  restart: always
  configs:
    - source: redis.conf
      target: /etc/redis/redis.conf
  sysctls:
    net.core.somaxconn: 1024
  ulimits:
    nofile:
      soft: 10032
      hard: 10032
  cap_drop: [ALL]
  security_opt:
    - no-new-privileges:true
  mem_limit: 128m

services:
  primary:
    <<: *redis
    hostname: redis-primary
    command: redis-server /etc/redis/redis.conf --appendonly yes
    ports: ["8005:6379"]
    volumes: ["data:/data"]
  replica:
    <<: *redis
    command: >
      redis-server /etc/redis/redis.conf
      --replicaof redis-primary 6379
    ports: ["8015:6379"]
    tmpfs: /data:mode=1777
    depends_on: [primary]

configs:
  redis.conf:
    content: |
      requirepass ${REDIS_PASSWORD}
      masterauth ${REDIS_PASSWORD}
      repl-diskless-sync-delay 0
      timeout ${RELEASE:-1}00

volumes:
  data:
