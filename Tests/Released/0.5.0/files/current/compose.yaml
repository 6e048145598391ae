name: current
services:
  web:
    image: example/web:1
    x-hivemind: {auto_update: "0 4 1 1 *", routes: [{domain: current, port: 80}]}
