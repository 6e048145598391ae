# SPDX-License-Identifier: Apache-2.0
# A database for clients outside, with its password as a secret and a tool in a profile. The update replaces the database's container.
services:
  postgres:
    image: apps.test/postgres:1
    container_name: warehouse_db
    restart: unless-stopped
    command: postgres -c work_mem=${RELEASE:-1}MB
    shm_size: 256mb
    ports:
      - target: 5432
        published: "8004"
    environment:
      - POSTGRES_DB=warehouse
      - POSTGRES_PASSWORD_FILE=/run/secrets/db_password
    secrets:
      - db_password
    volumes:
      - type: volume
        source: pgdata
        target: /var/lib/postgresql/data
      - ./initdb:/docker-entrypoint-initdb.d:ro
    healthcheck:
      test: pg_isready -h localhost -U postgres
      interval: 5s
      start_period: 2m
  dump:
    image: apps.test/postgres:1
    profiles: [tools]
    entrypoint: ["sh", "-c", "PGPASSWORD=$$(cat /run/secrets/db_password) pg_dump -h warehouse_db -U postgres warehouse"]
    secrets:
      - db_password
    depends_on:
      postgres:
        condition: service_healthy

secrets:
  db_password:
    file: ./db_password.txt

volumes:
  pgdata:
