# SPDX-License-Identifier: Apache-2.0
# A proxy, a web program, its migration and its database, which begin one after the other. The update is a new image.
services:
  proxy:
    image: apps.test/nginx:1
    restart: unless-stopped
    ports:
      - "${HTTP_PORT:-80}:80"
    volumes:
      - ./nginx.conf:/etc/nginx/conf.d/default.conf:ro
    depends_on:
      web:
        condition: service_started
  web:
    image: apps.test/python:${RELEASE}
    restart: unless-stopped
    command: python3 web.py
    env_file: database.env
    volumes:
      - ./app:/app
    healthcheck:
      test: curl -fs http://localhost:8000/posts || exit 1
      interval: 5s
      start_period: 1m
    depends_on:
      migrate:
        condition: service_completed_successfully
  migrate:
    image: apps.test/python:${RELEASE}
    command: ["python3", "migrate.py"]
    env_file: database.env
    volumes:
      - ./app:/app
    depends_on:
      db:
        condition: service_healthy
  db:
    image: apps.test/postgres:1
    restart: unless-stopped
    environment:
      POSTGRES_USER: blog
      POSTGRES_PASSWORD: ${DB_PASSWORD:?set it in .env}
    volumes:
      - db_data:/var/lib/postgresql/data
    healthcheck:
      test: ["CMD-SHELL", "pg_isready -h localhost -U $$POSTGRES_USER"]
      interval: 5s
      start_period: 2m

volumes:
  db_data:
