# SPDX-License-Identifier: Apache-2.0
# A program that listens on localhost alone, and a proxy in its network that asks for a password.
services:
  app:
    image: apps.test/python:${RELEASE:-1}
    restart: unless-stopped
    command: ["python3", "app.py"]
    ports:
      - "8007:80"
    volumes:
      - ./app.py:/app/app.py
    dns:
      - 10.207.0.254
    dns_search: office.test
    extra_hosts:
      - "printer:10.207.0.200"
  guard:
    image: apps.test/nginx:1
    restart: unless-stopped
    network_mode: service:app
    volumes:
      - ./guard.conf:/etc/nginx/conf.d/guard.conf:ro
    secrets:
      - source: users
        target: htpasswd

secrets:
  users:
    environment: HTPASSWD
