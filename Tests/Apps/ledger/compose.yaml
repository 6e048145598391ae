# SPDX-License-Identifier: Apache-2.0
# PostgreSQL with a standby, from a file of their own, behind HAProxy. The update sends readers to the standby.
include:
  - database/compose.yaml

services:
  pool:
    image: apps.test/haproxy:1
    restart: unless-stopped
    environment:
      READ_FROM: ${READ_FROM:-primary}
    ports:
      - "8010-8011:5000-5001"
    volumes:
      - ./haproxy.cfg:/etc/haproxy/haproxy.cfg:ro
    stop_signal: SIGTERM
    depends_on:
      primary:
        condition: service_healthy
      standby:
        condition: service_healthy
