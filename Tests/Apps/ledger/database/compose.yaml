# SPDX-License-Identifier: Apache-2.0
x-postgres: &postgres
  image: apps.test/postgres:1
  restart: unless-stopped
  env_file:
    - path: ./postgres.env
    - path: ./local.env
      required: false
  healthcheck:
    test: ["CMD", "pg_isready", "-h", "localhost", "-U", "postgres"]
    interval: 5s
    start_period: 2m

services:
  primary:
    <<: *postgres
    volumes:
      - primary-data:/var/lib/postgresql/data
  standby:
    <<: *postgres
    user: postgres
    command:
      - bash
      - -ec
      - |
        [ -s "$$PGDATA/PG_VERSION" ] || PGPASSWORD=$$POSTGRES_PASSWORD pg_basebackup -h primary -D "$$PGDATA" -R -c fast
        exec start-postgres postgres
    volumes:
      - standby-data:/var/lib/postgresql/data
    depends_on:
      primary:
        condition: service_healthy

volumes:
  primary-data:
  standby-data:
