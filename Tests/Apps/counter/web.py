# SPDX-License-Identifier: Apache-2.0
import socket
import redis
import tinyweb

store = redis.Redis("redis")
tinyweb.serve(
    get=lambda path: socket.gethostname() if path == "/replica" else int(store.get("visits")),
    post=lambda path, body: store.incr("visits"),
)
