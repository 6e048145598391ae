name: chat
runtime: custom
image: example/chat:1
port: 8080
weights: described
health: /health
