name: shop
services:
  web:
    build: .
    expose: ["8080"]
    restart: always
    deploy: {replicas: 3}
    x-hivemind:
      routes: [shop.example.com]
