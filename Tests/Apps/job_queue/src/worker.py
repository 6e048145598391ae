# SPDX-License-Identifier: Apache-2.0
# Has no handler of signals: as the first process of a container, without `init`, it would not end at SIGTERM.
import os
import redis

broker = redis.from_url(os.environ["REDIS_URL"], decode_responses=True)
while True:
    _, job = broker.blpop("jobs")
    broker.hset("results", job, f"{int(job) ** int(os.environ['POWER'])} by release {os.environ['RELEASE']}")
