# SPDX-License-Identifier: Apache-2.0
import os
import redis
import tinyweb

broker = redis.from_url(os.environ["REDIS_URL"], decode_responses=True)
tinyweb.serve(get=lambda path: broker.hget("results", path[1:]), post=lambda path, job: broker.rpush("jobs", job))
