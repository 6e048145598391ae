# SPDX-License-Identifier: Apache-2.0
name: notes
services:
  web:
    build: {context: ., args: {TEXT: first}}
    expose: ["8080"]
    restart: always
    deploy: {resources: {limits: {cpus: "0.5", memory: 64m, pids: 50}}}
    x-hivemind: {routes: [notes.test]}
  db:
    image: databases.test/postgres:1
    environment: {POSTGRES_PASSWORD: sesame}
    volumes: ["data:/var/lib/postgresql/data"]
    x-hivemind: {database: {engine: postgres, replicas: 1}}
  client:
    image: databases.test/postgres:1
    command: sleep infinity
    init: true
    restart: always
    secrets: [url]
volumes:
  data:
secrets:
  url: {external: true, name: notes-db.app-url}
