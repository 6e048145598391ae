# SPDX-License-Identifier: Apache-2.0
name: notes
services:
  web:
    build: {context: ., args: {TEXT: "${TEXT}"}}
    expose: ["8080"]
    restart: always
    deploy: {placement: {constraints: [node.hostname==second]}}
    x-hivemind: {routes: [notes.test]}
  files:
    image: hivemind/hello:1.0
    expose: ["8080"]
    restart: always
    volumes: ["files:/www/data"]
  db:
    image: databases.test/postgres:1
    environment: {POSTGRES_PASSWORD: sesame}
    volumes: ["data:/var/lib/postgresql/data"]
    deploy: &first {placement: {constraints: [node.hostname!=second]}}
    x-hivemind: {database: {engine: postgres, replicas: 1}}
  client:
    image: databases.test/postgres:1
    command: sleep infinity
    init: true
    restart: always
    secrets: [url]
    deploy: *first
volumes:
  data:
  files:
    x-hivemind: {standby: {every: 1h}}
secrets:
  url: {external: true, name: notes-db.app-url}
