# SPDX-License-Identifier: Apache-2.0
services:
  api:
    image: apps.test/python:1
    restart: always
    command:
      - python3
      - -c
      - |
        import os, tinyweb
        tinyweb.serve(lambda path: os.environ["NAME"])
    expose: ["8000"]
    healthcheck:
      test: curl -fs localhost:8000
      interval: 5s
      start_period: 1m
