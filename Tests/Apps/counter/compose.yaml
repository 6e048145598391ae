# SPDX-License-Identifier: Apache-2.0
# Three replicas behind HAProxy, which asks Docker's name server for them; their Redis is on a network that the proxy is not on.
version: "3.8"

services:
  lb:
    image: apps.test/haproxy:1
    restart: always
    ports:
      - 8002:8080
    configs:
      - source: haproxy_cfg
        target: /etc/haproxy/haproxy.cfg
    networks: [front]
    depends_on: [web]
  web:
    image: apps.test/python:${RELEASE:-1}
    command: python3 /app/web.py
    volumes:
      - ./web.py:/app/web.py:ro
    networks: [front, back]
    depends_on: [redis]
    healthcheck:
      test: ["CMD", "curl", "-fs", "http://localhost:8000/release"]
      interval: 5s
      start_period: 1m
    deploy:
      replicas: 3
      resources:
        limits:
          memory: 128M
      restart_policy:
        condition: any
      update_config:
        parallelism: 2
        order: start-first
  redis:
    image: apps.test/redis:1
    restart: always
    networks: [back]

networks:
  front:
  back:
    internal: true

configs:
  haproxy_cfg:
    file: ./haproxy.cfg
