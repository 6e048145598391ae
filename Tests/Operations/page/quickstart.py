# SPDX-License-Identifier: Apache-2.0
"""Records the quickstart video from the web UI of a real node, which has no route out. `make video` runs it."""

import base64
import json
import sys
from pathlib import Path

from assembled_images import busybox_image
from nodes import Network, eventually, image_archive, run

from page.support import Page

SIZE = (1280, 800)
COMPOSE = """name: shop
services:
  web:
    image: hivemind/hello:1.0
    expose: [8080]
    deploy: {replicas: 3}
"""
JOB = "for n in 20 40 60; do echo ::progress $n importing orders; sleep 1; done; sleep 600"
# The caption is a popover, so that it also covers dialogs.
ANNOTATE = """((text, target) => {
    window.caption ??= document.body.appendChild(Object.assign(document.createElement('p'), { popover: 'manual' }));
    caption.style.cssText = `inset: auto 0 24px; margin: auto; padding: 12px 24px; border: 0; border-radius: 10px;
        background: #1a1d24; color: white; font-size: 22px`;
    caption.textContent = text;
    caption.showPopover();
    const marked = [...document.querySelectorAll(`[data-test="${target}"]`)].find(e => e.checkVisibility());
    marked?.scrollIntoView({ block: 'center' });
    window.mark = marked?.animate({ boxShadow: ['0 0 0 4px orange', '0 0 0 4px orange'] }, 1e6);
})"""


class Recording:
    """Still pictures with their durations, so that a slow machine records the same video as a fast one."""

    def __init__(self, page, directory):
        self.page, self.directory, self.frames = page, directory, []

    def show(self, caption, target="", seconds=3):
        self.page.lacks("css #main .wait, #side .wait")
        self.page.run(f"{ANNOTATE}({json.dumps(caption)}, {json.dumps(target)})")
        self.page.settle()
        file = self.directory / f"frame-{len(self.frames)}.png"
        file.write_bytes(base64.b64decode(self.page.call("Page.captureScreenshot")["data"]))
        self.page.picture(f"quickstart-{len(self.frames):02}")
        self.page.run("caption.hidePopover(), mark?.cancel()")
        self.frames.append(f"file {file.name}\nduration {seconds}\n")

    def press(self, name, caption):
        self.page.on(name, "0")
        self.show(caption, name)
        self.page.press(name)

    def save(self, output):
        # ffmpeg ignores the duration of the last entry.
        (self.directory / "frames.txt").write_text("".join(self.frames + self.frames[-1:]))
        output.parent.mkdir(parents=True, exist_ok=True)
        source = ["-f", "concat", "-i", self.directory / "frames.txt"]
        codec = ["-vf", "fps=5,format=yuv420p", "-c:v", "libx264", "-preset", "veryfast", "-movflags", "+faststart"]
        run("ffmpeg", "-y", "-loglevel", "error", *source, *codec, output, timeout=600)


def tour(video, page, node):
    video.press("first-app", "The command hivemind ui opens the web UI. Deploy your first app.")
    video.press("tab-compose", "Start from git, an image, a template or a Compose file.")
    page.fill("compose-text", COMPOSE)
    video.press("continue", "Paste the Compose file.")
    page.fill("domain", "shop.test")
    video.press("review", "Give the app a domain.")
    page.shows("plan-sentence", "shop will have 1 service")
    video.press("apply", "Review the plan. Nothing has changed yet.")
    page.shows("rollout-stage-state", "Deployed", within=120)
    request = ["curl", "-sSfk", "-m", "5", "--resolve", "shop.test:443:127.0.0.1", "https://shop.test/"]
    eventually(lambda: "hello 1.0" in node.run(*request).stdout, "the app's reply")
    video.show("Three replicas serve the domain. The page shows what is left: a DNS record.")

    page.go("apps/default/shop")
    page.shows("sentence", "3 of 3 replicas ready")
    video.press("tab-logs", "The app's page has its replicas, logs, a shell and its settings.")
    page.shows("css aside .logs", "listens on 8080")
    video.show("The logs of all replicas arrive live.")

    node.cli("job", "run", "import", "--image", "tools:1", "--no-wait", "--", "sh", "-c", JOB)
    page.go("jobs")
    page.shows("jobs-list", "import", "60 %")
    video.show("Jobs report their progress.")
    page.go("")
    page.shows("health")
    video.show("The overview shows the health of the cluster.")


def record(output):
    with Network() as network:
        node = network.node("--min-healthy", "0s", "--listen", "127.0.0.1:4483").start()
        for image in (image_archive(), busybox_image(node.directory / "tools.tar", "tools:1")):
            node.cli("image", "import", image)
        with Page(node.directory, node.enter) as page:
            page.size = SIZE
            page.log_in(node)
            video = Recording(page, node.directory)
            tour(video, page, node)
            assert not page.problems, page.problems
        video.save(output)


if __name__ == "__main__":
    record(Path(sys.argv[1]).resolve())
    print(f"video: wrote {sys.argv[1]}")
