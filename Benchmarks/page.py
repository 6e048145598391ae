#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures the web page and the history behind it, each on a node of its own. Started by `Benchmarks/run`.

  page      loading and scrolling in Chromium, with APPS apps (2,000)
  pages     what PAGES open pages (500) cost the daemon over SECONDS_WATCHED (60)
  metrics   what the history of TASKS containers (200) costs in processor time and on the disk, over as long
"""
import asyncio
import concurrent.futures
import json
import os
import resource
import select
import shutil
import subprocess
import sys
import time
import urllib.parse

from measuring import DIRECTORY, IMAGE, ROUNDS, begin_table, eventually, row, single_node

APPS = int(os.environ.get("APPS", "2000"))
PAGES, TASKS = int(os.environ.get("PAGES", "500")), int(os.environ.get("TASKS", "200"))
SECONDS = int(os.environ.get("SECONDS_WATCHED", "60"))
# A node measures at whole tens of seconds of the wall clock.
TICK = 10

# In each page before its own scripts: when what people came for is on the screen.
WATCH = """
addEventListener('DOMContentLoaded', () => {
  const look = () => {
    const shown = document.querySelector('[data-test=health], [data-test=apps-list] .space > .row');
    if (!shown) return requestAnimationFrame(look);
    requestAnimationFrame(() => setTimeout(() => { window.shownAt = performance.now(); }));
  };
  look();
});
"""
LOADED = """(() => {
  const paint = Object.fromEntries(performance.getEntriesByType('paint').map(one => [one.name, one.startTime]));
  const content = paint['first-contentful-paint'];
  // What the browser had already has a size of 0.
  const sent = [...performance.getEntriesByType('navigation'), ...performance.getEntriesByType('resource')]
    .filter(one => one.startTime < shownAt && one.transferSize > 0);
  return {
    first: paint['first-paint'], content, shown: shownAt, requests: sent.length,
    early: sent.filter(one => one.startTime < content).length,
    bytes: sent.reduce((sum, one) => sum + one.transferSize, 0),
  };
})()"""
FRAMES = """(() => {
  window.frames_ = [];
  window.isScrolling = true;
  let before;
  const tick = at => {
    if (before) frames_.push(at - before);
    before = at;
    if (isScrolling) requestAnimationFrame(tick);
  };
  requestAnimationFrame(tick);
})()"""


def deploy(node, number, replicas=0, image="hello:1.0"):
    node.call("PUT", f"/v1/apps/app-{number}", {"services": [{"name": "main", "image": image, "replicas": replicas}]})


def new_link(node):
    return node.call("POST", "/v1/page/links")["url"]


class OpenPage:
    """Asks what the overview asks, as often: early.js and state.js of the page's files."""

    def __init__(self, link):
        self.link, self.login = urllib.parse.urlsplit(link), ""
        self.turn, self.has_news, self.connection = asyncio.Lock(), asyncio.Event(), None
        self.stale, self.told, self.events, self.requests = set(), set(), 0, 0

    async def connect(self):
        return await asyncio.open_connection(self.link.hostname, self.link.port)

    async def send(self, connection, path):
        """The fields of the answer's head."""
        reader, writer = connection
        writer.write(f"GET {path} HTTP/1.1\r\nHost: {self.link.netloc}\r\n{self.login}\r\n".encode())
        first, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().strip().split("\r\n")
        if int(first.split()[1]) >= 400:
            raise RuntimeError(f"GET {path}: {first}")
        return {name.lower(): value for name, _, value in (line.partition(": ") for line in lines)}

    async def get(self, path):
        async with self.turn:
            self.connection = self.connection or await self.connect()
            fields = await self.send(self.connection, path)
            await self.connection[0].readexactly(int(fields["content-length"]))
        self.requests += 1
        return fields

    async def open(self):
        fields = await self.get(self.link.path)
        cookie, proof = fields["set-cookie"].partition(";")[0], fields["location"].partition("#login=")[2]
        self.login = f"Cookie: {cookie}\r\nX-Hivemind-Page: {proof}\r\n"
        await self.get("/v1/whoami?endpoints=true")
        kinds = ["apps", "tasks", "nodes", "volumes", "jobs?installations=true", "crons"]
        lists = [await self.get(f"/v1/{kind}") for kind in kinds]
        position = min(int(fields["hivemind-index"]) for fields in lists)
        self.stream = await self.connect()
        await self.send(self.stream, f"/v1/events?after={position}&overview=true")

    async def follow(self):
        reader = self.stream[0]
        while size := int(await reader.readline() or b"0", 16):
            for line in (await reader.readexactly(size + 2)).decode().split("\n"):
                if line.startswith("event:"):
                    name = line[6:].strip()
                elif line.startswith("data:"):
                    self.told.add(name)
                    self.take(name, json.loads(line[5:]))
        raise RuntimeError("a stream of events has ended")

    def take(self, name, data):
        if name == "overview.app":
            self.stale.discard(data["name"])
        elif not name.startswith("overview."):
            self.events += 1
            if name == "task" and data.get("object"):
                self.stale.add(data["object"]["app"])
            elif name == "service":
                self.stale.add(data["name"].partition("/")[0])
            self.has_news.set()

    async def refresh(self):
        """Asks for the apps whose counts did not follow their events."""
        while await self.has_news.wait():
            await asyncio.sleep(0.3)
            self.has_news.clear()
            names, self.stale = self.stale, set()
            for name in names:
                await self.get(f"/v1/apps/{name}?namespace=default&consistency=local")


class Browser:
    """Chromium without a window, by its developer tools: JSON over two pipes."""

    def __init__(self):
        theirs, self.input = os.pipe()
        self.output, ours = os.pipe()
        words = [
            "chromium", "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
            "--remote-debugging-pipe", "--window-size=1280,900", f"--user-data-dir={DIRECTORY}/browser"]
        with open(f"{DIRECTORY}/browser.log", "wb") as log:
            self.process = subprocess.Popen(
                ["bash", "-c", f'exec "$@" 3<&{theirs} 4>&{ours}', "bash", *words], pass_fds=(theirs, ours),
                stdout=log, stderr=log, env={**os.environ, "HOME": DIRECTORY, "TMPDIR": DIRECTORY})
        os.close(theirs)
        os.close(ours)
        self.received, self.number, self.session = b"", 0, None
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        self.call("Page.enable")
        self.call("Page.addScriptToEvaluateOnNewDocument", source=WATCH)

    def call(self, method, **parameters):
        self.number += 1
        message = {"id": self.number, "method": method, "params": parameters}
        if self.session:
            message["sessionId"] = self.session
        os.write(self.input, json.dumps(message).encode() + b"\0")
        end = time.monotonic() + 60
        while True:
            while b"\0" in self.received:
                text, self.received = self.received.split(b"\0", 1)
                answer = json.loads(text)
                if answer.get("id") != self.number:
                    continue
                if "error" in answer:
                    sys.exit(f"error: {method}: {answer['error']}")
                return answer["result"]
            if not select.select([self.output], [], [], max(0, end - time.monotonic()))[0]:
                sys.exit(f"error: the browser does not answer {method}")
            some = os.read(self.output, 1 << 20)
            if not some:
                sys.exit(f"error: the browser has ended ({DIRECTORY}/browser.log)")
            self.received += some

    def run(self, script):
        answer = self.call("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in answer:
            sys.exit(f"error: {answer['exceptionDetails']}")
        return answer["result"].get("value")

    def load(self, url):
        """Leaves the page that is open first: an address that differs by its `#` alone is not loaded anew."""
        self.call("Page.navigate", url="about:blank")
        self.call("Page.navigate", url=url)
        return self.loaded()

    def reload(self):
        self.run("window.shownAt = 0")
        self.call("Page.reload")
        return self.loaded()

    def loaded(self):
        eventually("the page shows what is there", lambda: self.run("window.shownAt > 0"))
        return self.run(LOADED)


def loads(browser, url, what):
    browser.load(url)
    warm = [browser.reload() for _ in range(ROUNDS)]
    for key, unit, name, aim in [
        ("first", "ms", "first paint", "< 300"), ("content", "ms", "first contentful paint", "< 300"),
        ("shown", "ms", "its data stands there", "< 1000"), ("early", "", "requests before the first contentful paint", ""),
        ("requests", "", "requests until its data stands there", ""), ("bytes", "KB", "sent for it", "")]:
        row(f"{what}: {name}", unit, [load[key] / (1000 if key == "bytes" else 1) for load in warm], aim=aim)


def page():
    if not shutil.which("chromium"):
        sys.exit("error: chromium is not installed\nhint: apt-get install chromium")
    with single_node(is_simulated=True) as node:
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(16) as several:
            list(several.map(lambda number: deploy(node, number), range(APPS)))
        version = subprocess.run(["chromium", "--version"], capture_output=True, text=True).stdout.strip()
        print(f"bench: {APPS} apps after {time.monotonic() - began:.1f} s; {version}", file=sys.stderr)
        browser = Browser()
        try:
            browse(browser, new_link(node))
        finally:
            browser.process.kill()
            browser.process.wait()


def browse(browser, link):
    address = link.split("/page/")[0] + "/"
    browser.load(link)
    loads(browser, address, f"web page, {APPS} apps, overview")
    loads(browser, f"{address}#/apps", f"web page, {APPS} apps, their list")
    row("its rows in the page", "", [browser.run("document.querySelectorAll('[data-test=apps-list] .row').length")])
    browser.run(FRAMES)
    for distance in [-12000, 12000] * 3:
        browser.call(
            "Input.synthesizeScrollGesture", x=640, y=500, yDistance=distance, speed=6000, gestureSourceType="mouse")
    frames = sorted(browser.run("isScrolling = false, frames_"))
    row("scrolling through it: time of a frame", "ms", frames, aim="<= 17")
    row("scrolling through it: the slowest tenth", "ms", frames[-len(frames) // 10:])


def pages():
    # Two connections a page.
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with single_node(is_simulated=True) as node:
        for number in range(20):
            deploy(node, number, replicas=2)
        states = lambda: {app["status"] for app in node.call("GET", "/v1/apps")["items"]}
        eventually("all apps run", lambda: states() == {"running"}, pause=1)
        asyncio.run(watch(node))


async def watch(node):
    """Twenty apps of two replicas, one of which gets another every twenty seconds."""
    before = node.megabytes()
    opened, work = [], []
    for _ in range(PAGES):
        one = OpenPage(new_link(node))
        await asyncio.wait_for(one.open(), 30)
        opened.append(one)
        work += map(asyncio.create_task, [one.follow(), one.refresh()])

    async def wait(seconds):
        for ended in (await asyncio.wait(work, timeout=seconds, return_when=asyncio.FIRST_COMPLETED))[0]:
            sys.exit(f"error: an open page fails: {ended.exception()!r}")

    await wait(20)
    began, used, asked = time.monotonic(), node.seconds(), sum(one.requests for one in opened)
    most = node.megabytes()
    for one in opened:
        one.events, one.told = 0, set()
    for second in range(SECONDS):
        if second % 20 == 0:
            path = f"/v1/apps/app-{second // 20 % 20}/scale"
            await asyncio.to_thread(node.call, "POST", path, {"replicas": 3 + second // 400})
        await wait(1)
        most = max(most, node.megabytes())
    lasted = time.monotonic() - began
    share = (node.seconds() - used) / lasted * 100
    if not all(one.events for one in opened):
        sys.exit("error: some pages were told of no change")
    for part in ["app", "timeline", "status", "cluster", "use"]:
        if SECONDS >= 20 and not all(f"overview.{part}" in one.told for one in opened):
            sys.exit(f"error: some pages were not told `overview.{part}`")
    row(f"{PAGES} open pages: memory of the daemon, how much more at most", "MB", [most - before], aim="< 100")
    row(f"{PAGES} open pages, a change every 20 s: the daemon's share of a core", "%", [share], aim="< 10")
    row("their requests", "1/s", [(sum(one.requests for one in opened) - asked) / lasted])
    row("events that each was told", "", [one.events for one in opened])


def metrics():
    """Measuring cannot be switched off: it costs what the seconds around a tick cost more than those between two."""
    with single_node() as node:
        node.import_image()
        for number, first in enumerate(range(0, TASKS, 10)):
            deploy(node, number, replicas=min(10, TASKS - first), image=IMAGE)
        eventually(f"{TASKS} tasks run", lambda: node.call("GET", "/v1/status")["tasks_running"] >= TASKS, 300, 1)

        def at(moment):
            time.sleep(max(0, moment - time.time()))
            return node.seconds()

        def written():
            return sum(file.stat().st_size for file in os.scandir(f"{DIRECTORY}/d/metrics"))

        # The first record that has a task names it, which a day does not repeat every minute.
        tick = (time.time() // TICK + 2) * TICK
        begin = tick + TICK / 4
        first = used = at(begin)
        before, shares, ticks = written(), [], max(1, SECONDS // TICK)
        for number in range(ticks):
            between, around = at(begin + (number + 0.5) * TICK), at(begin + (number + 1) * TICK)
            shares.append(((around - between) - (between - used)) / TICK * 100)
            used = around
        grown = written() - before
        series = node.call("GET", "/v1/metrics/range?name=hivemind_task_memory_bytes")["series"]
        if len(series) < TASKS:
            sys.exit(f"error: {len(series)} of {TASKS} tasks were measured")
        row(f"history of {TASKS} idle containers: share of a core that measuring takes", "%", shares, aim="< 1")
        row("the whole daemon meanwhile", "%", [(used - first) / (ticks * TICK) * 100])
        row(f"on the disk, a day as these {ticks * TICK} s", "MB", [grown * 86_400 / (ticks * TICK) / 1e6], aim="< 20")


def main():
    known = {"page": page, "pages": pages, "metrics": metrics}
    words = sys.argv[1:] or known
    if unknown := [word for word in words if word not in known]:
        sys.exit(f"error: there is no benchmark `{unknown[0]}`\nhint: name some of {', '.join(known)}")
    begin_table()
    for word in words:
        known[word]()


if __name__ == "__main__":
    main()
