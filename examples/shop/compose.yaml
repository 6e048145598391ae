name: shop
services:
  web:
    build: .
    expose: ["8080"]
    deploy: {replicas: 3}
    x-hivemind:
      routes: [shop.example.com]
