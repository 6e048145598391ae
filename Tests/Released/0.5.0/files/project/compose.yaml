name: project
services:
  front:
    image: example/front:1
    configs: [greeting]
    secrets: [key]
    volumes: ["pages:/pages"]
    post_start: [{command: [exit, "0"]}]
    pre_stop: [{command: [exit, "0"]}]
    x-hivemind:
      schedules:
        clean: {schedule: "@yearly", command: [exit, "0"]}
  worker:
    image: example/worker:1
    x-hivemind:
      autoscale: {max: 2}
volumes:
  pages:
    x-hivemind:
      backup: {schedule: "@yearly", to: "${TARGET}"}
configs:
  greeting: {content: "${GREETING}"}
secrets:
  key: {file: key}
