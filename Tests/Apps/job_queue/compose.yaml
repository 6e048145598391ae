# SPDX-License-Identifier: Apache-2.0
# Workers that take jobs from Redis. Anchors, and names with underscores.
x-app: &app
  image: apps.test/python:${RELEASE:-1}
  restart: on-failure
  init: true
  user: "1000:1000"
  volumes:
    - ./src:/app:ro
  environment: &environment
    REDIS_URL: redis://message_broker:6379/0
  depends_on:
    message_broker:
      condition: service_healthy

services:
  web_api:
    <<: *app
    command: python3 api.py
    ports: ["8003:8000"]
  queue_worker:
    <<: *app
    command: python3 worker.py
    environment:
      <<: *environment
      POWER: 2
    scale: 2
    stop_grace_period: 30s
  message_broker:
    image: apps.test/redis:1
    restart: always
    command: redis-server --appendonly yes --protected-mode no
    volumes:
      - broker_data:/data
    healthcheck:
      test: ["CMD", "redis-cli", "ping"]
      interval: 3s
      retries: 10

volumes:
  broker_data: {}
