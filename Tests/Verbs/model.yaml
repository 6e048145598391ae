name: chat
runtime: custom
image: "@IMAGE@"
port: 8080
replicas: 2
health: /health
weights: tiny-0-1b
env: {VERSION: one}
command:
  - sh
  - -c
  - printf '%s\n' '#!/bin/sh' "$0" >/tmp/answer; chmod +x /tmp/answer; trap 'exit 0' TERM; nc -ll -p 8080 -e /tmp/answer & wait
  - |
    length=0
    while read -r name value && [ -n "$value" ]; do
      [ "$name" != Content-Length: ] || length=$(printf %s "$value" | tr -d '\r')
    done
    head -c "$length" >/dev/null
    printf 'HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nConnection: close\r\n\r\n'
    printf 'data: {"choices":[{"delta":{"content":"%s"}}]}\n\ndata: [DONE]\n\n' "$VERSION"
