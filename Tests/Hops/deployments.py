# SPDX-License-Identifier: Apache-2.0
"""Models and clients for the tests of deployments."""

import collections
import contextlib
import http.client
import json
import threading
import urllib.parse

from support import wait_until

# It needs no package, so it starts fast.
PREDICTOR = """
import os, pathlib

class Predict:
    def __init__(self):
        self.factor = int(pathlib.Path(os.environ["MODEL_FILES_PATH"], "factor").read_text())

    def predict(self, inputs):
        if inputs == ["exit"]:
            os._exit(3)
        return [sum(row) * (100 // self.factor) for row in inputs]
"""


def register_factor(test, factor):
    """Registers the next version of `sum_up`. It cannot load with a text as factor, and cannot predict with 0."""
    (test.directory / "sum").mkdir(exist_ok=True)
    test.write("sum/predictor.py", PREDICTOR)
    test.write("sum/factor", str(factor))
    test.hops("model", "register", "sum_up", "sum", "--input-example", "[1, 2]")


def post(endpoint, body, headers=None):
    url = urllib.parse.urlsplit(endpoint)
    with contextlib.closing(http.client.HTTPConnection(url.netloc, timeout=120)) as connection:
        connection.request("POST", url.path, body, headers or {})
        reply = connection.getresponse()
        return reply.status, json.load(reply)


@contextlib.contextmanager
def traffic(endpoint, clients=1, body="[1, 2]", headers=None):
    """Sends requests until the block ends. Yields the count of each prediction or failure."""
    outcomes, done = collections.Counter(), threading.Event()

    def send():
        while not done.wait(0.01):
            try:
                status, reply = post(endpoint, body, headers)
                outcomes[reply["predictions"][0] if status == 200 else str(reply)] += 1
            except (OSError, ValueError, http.client.HTTPException) as error:
                outcomes[repr(error)] += 1

    threads = [threading.Thread(target=send) for _ in range(clients)]
    for thread in threads:
        thread.start()
    try:
        wait_until(lambda: outcomes, "the first request has ended")
        yield outcomes
    finally:
        done.set()
        for thread in threads:
            thread.join()
