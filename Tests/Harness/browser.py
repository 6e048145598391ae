# SPDX-License-Identifier: Apache-2.0
"""A headless Chromium, driven through its developer tools protocol."""

import base64
import itertools
import json
import os
import select
import signal
import subprocess
import time
from pathlib import Path

OPTIONS = [
    *("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run"),
    *("--remote-debugging-pipe", "--window-size=1280,900", "--disable-background-networking", "--no-proxy-server"),
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
]


class Browser:
    """`problems` collects the page's uncaught exceptions and its violations of the content security policy."""

    def __init__(self, directory, enter=(), flags=()):
        self.process = subprocess.Popen(
            [
                *enter,
                "sh",
                "-c",
                'exec "$@" 3<&0 4>&1 >/dev/null',
                "sh",
                Path(__file__).with_name("chromium"),
                *OPTIONS,
                *flags,
                f"--user-data-dir={directory}/browser",
            ],
            env={"PATH": os.environ["PATH"], "HOME": str(directory), "TMPDIR": str(directory)},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            bufsize=0,
            start_new_session=True,
        )
        self.numbers, self.received, self.session, self.problems = itertools.count(1), b"", {}, []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with self.process:
            os.killpg(self.process.pid, signal.SIGKILL)

    def call(self, method, **parameters):
        number = next(self.numbers)
        message = {"id": number, "method": method, "params": parameters} | self.session
        self.process.stdin.write(json.dumps(message).encode() + b"\0")
        while (answer := self.next_message()).get("id") != number:
            details = answer.get("params", {})
            if (
                answer.get("method") == "Runtime.exceptionThrown"
                or details.get("entry", {}).get("source") == "security"
            ):
                self.problems.append(details)
        assert "error" not in answer, f"{method}: {answer}"
        return answer["result"]

    def next_message(self):
        while b"\0" not in self.received:
            assert select.select([self.process.stdout], [], [], 120)[0], "the browser does not respond"
            chunk = self.process.stdout.read(1 << 20)
            assert chunk, "the browser has exited"
            self.received += chunk
        message, self.received = self.received.split(b"\0", 1)
        return json.loads(message)

    def open(self, url):
        if not self.session:
            target = self.call("Target.createTarget", url="about:blank")["targetId"]
            self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)
            self.call("Runtime.enable")
            self.call("Log.enable")
        self.call("Page.navigate", url=url)

    def run(self, script):
        result = self.call("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)
        assert "exceptionDetails" not in result, f"{script}: {result}"
        return result["result"].get("value")

    def texts(self, selector):
        return self.run(f"[...document.querySelectorAll({json.dumps(selector)})].map(e => e.textContent)")

    def click(self, selector):
        event = "new MouseEvent('click', {bubbles: true, cancelable: true})"
        self.run(f"document.querySelector({json.dumps(selector)}).dispatchEvent({event})")

    def wait_for(self, heading):
        """Waits until the page with this heading has loaded all its parts, and returns its text."""
        deadline = time.monotonic() + 120
        while self.texts("h1") != [heading] or self.texts("[aria-busy]"):
            assert time.monotonic() < deadline, f"timed out waiting until `{heading}` appears"
            time.sleep(0.05)
        return self.texts("main")[0]

    def screenshot(self, path):
        size = self.call("Page.getLayoutMetrics")["cssContentSize"]
        picture = self.call("Page.captureScreenshot", captureBeyondViewport=True, clip=size | {"scale": 1})
        path.write_bytes(base64.b64decode(picture["data"]))
