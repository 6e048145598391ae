# SPDX-License-Identifier: Apache-2.0
# Files of the project, served by a container that can write nowhere else than to memory. The update takes another override.
services:
  www:
    image: apps.test/nginx:1
    restart: unless-stopped
    read_only: true
    tmpfs:
      - /run
      - /var/lib/nginx:size=16m
    volumes:
      - ./conf.d:/etc/nginx/conf.d:ro
      - ./public:/srv/www:ro
    logging:
      driver: json-file
      options:
        max-size: "10m"
        max-file: "3"
