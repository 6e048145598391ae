# SPDX-License-Identifier: Apache-2.0
# One volume for three services: the first prepares it, the second writes, the third serves what is in it.
version: '2.4'
services:
  permissions:
    image: apps.test/python:1
    command: install -d -o 1000 -g 1000 /media/files
    restart: "no"
    network_mode: none
    volumes:
      - media:/media
  receiver:
    image: apps.test/python:${RELEASE:-1}
    restart: always
    user: app
    working_dir: /media/files
    command: python3 /app/receiver.py
    volumes:
      - ./receiver.py:/app/receiver.py:ro
      - media:/media
    healthcheck:
      test: curl -fs localhost:8000/release
      interval: 5s
      start_period: 1m
    depends_on:
      permissions:
        condition: service_completed_successfully
  files:
    image: apps.test/nginx:1
    restart: always
    links:
      - receiver:backend
    ports:
      - 8009:80
    volumes:
      - ./files.conf:/etc/nginx/conf.d/default.conf:ro
      - media:/srv:ro
volumes:
  media:
    driver: local
