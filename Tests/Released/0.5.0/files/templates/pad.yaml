# slogan: A text file that the app edits
# port: 80
services:
  pad:
    image: example/pad:1
    environment:
      - SERVICE_URL_PAD_80
    volumes:
      - {type: bind, source: ./pad.conf, target: /etc/pad.conf, content: "lines = 1"}
