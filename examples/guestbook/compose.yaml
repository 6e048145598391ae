name: guestbook
services:
  web:
    build: .
    init: true
    restart: always
    expose: ["8000"]
    depends_on: {db: {condition: service_healthy}}
    secrets: [db-url]
    deploy: {replicas: 2}
    x-hivemind:
      routes: [guestbook]
      health_tcp: 8000
      secret_env: {DATABASE_URL: db-url}
  db:
    image: postgres:17
    volumes: ["data:/var/lib/postgresql/data"]
    x-hivemind:
      database: {engine: postgres, replicas: 1}
volumes:
  data:
secrets:
  db-url: {external: true, name: guestbook-db.app-url}
