name: shop
services:
  front:
    image: ${IMAGE}
    stop_grace_period: 1s
  built:
    build: .
    image: built:1
    profiles: [build]
