# SPDX-License-Identifier: Apache-2.0
# One door to two services that cannot call each other, found by their aliases. The update turns on a profile with a third.
services:
  gateway:
    image: apps.test/nginx:1
    restart: always
    ports: ["8008:80"]
    volumes: ["./gateway.conf:/etc/nginx/conf.d/default.conf:ro"]
    networks: [users_net, orders_net]
    depends_on: [user_service, order_service]
  user_service:
    extends: {file: common.yaml, service: api}
    environment: {NAME: users}
    networks:
      users_net:
        aliases: [users.internal]
  order_service:
    extends: {file: common.yaml, service: api}
    environment: {NAME: orders}
    networks:
      orders_net:
        aliases: [orders.internal]
  search_service:
    extends: {file: common.yaml, service: api}
    profiles: [search]
    environment: {NAME: search}
    networks:
      orders_net:
        aliases: [search.internal]

networks:
  users_net:
    internal: true
  orders_net:
    driver: bridge
