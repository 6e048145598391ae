name: market
services:
  front:
    image: example/front:${TAG:-1}
    cpu_shares: 512
    depends_on:
      agent: {condition: service_started, required: false}
    volumes: ["stock:/stock", "cache:/cache", /scratch]
    x-hivemind:
      secret_env: {KEY: key}
      routes:
        - {domain: "${DOMAIN:-market.example.com}", port: 80, https: "off"}
        - {domain: market.example.com/api, port: 80, https: "off", circuit_breaker: 5}
  agent:
    image: example/agent:${TAG:-1}
volumes:
  stock:
    x-hivemind:
      backup: {schedule: "@yearly", to: "${TARGET}", freeze: false, test_schedule: "@yearly"}
  cache:
    x-hivemind: {cluster_backup: false}
secrets:
  key: {file: ../project/key, x-hivemind: {once: true}}
