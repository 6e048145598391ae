# SPDX-License-Identifier: Apache-2.0
"""One table of deploys that could take something away. Every front end must give the same result."""

from assembled_images import busybox_image
from fronts import API, APP, PATH, FromHub, FrontsTest, Git, Up, WebUI, finish
from nodes import Cluster

DOCKERFILE = 'FROM base:1\nARG WORD\nRUN echo "{} $WORD" >/built\nSTOPSIGNAL SIGKILL\nCMD ["sleep", "3600"]\n'


def compose(env="PASS=pw\nWORD=arg", code="one", key="old", **keys):
    web = {"build": {"args": ["WORD"]}, "restart": "always", "secrets": ["key"], "mem_limit": "64m"}
    web |= {"environment": {"URL": "db://${PASS}@db"}} | keys
    document = {"services": {"web": web}, "secrets": {"key": {"file": "key"}}}
    return {"compose.yaml": document, "Dockerfile": DOCKERFILE.format(code), ".env": env, "key": key}


def lone(code):
    return {"Dockerfile": DOCKERFILE.format(code)}


UPDATE = f"app update {APP} --env WORD=kept --env URL=url --memory 64m --volume shop-data:/data"
# The command before the deploy, the files, a part of the deploy's text, and what runs then. None is a rejection.
PROJECT = [
    (None, compose(env="WORD=arg"), "the variable `PASS` is not set", None),
    (None, compose(env="PASS=pw"), "the variable `WORD` is not set", None),
    (None, compose(code="two"), "", "two arg db://pw@db old"),
    (f"rollback {APP}", compose(), "", "one arg db://pw@db old"),
    ("secret set shop.key", compose(env="PASS=\nWORD=arg"), "", "one arg db://@db rotated"),
    (None, compose(key="new", environment={}, mem_limit=0), "variable URL", "one arg new"),
]
LONE = [(UPDATE, lone("two"), "", "two kept url")]


class Guards(FrontsTest):
    def seen(self):
        script = "cat /built; echo $URL; cat /run/secrets/key 2>/dev/null; true"
        return " ".join(self.node.cli("exec", f"{APP}/web", "--", "sh", "-c", script).stdout.split())

    def run_cases(self, front, first, cases):
        Up(self, self.node).run(first, "--domain", "shop.test=web:80")
        self.node.cli("route", "create", "shop.test", "--app", APP, "--port", "80", "--allow", "10.0.0.0/8")
        for command, files, part, expected in cases:
            if command:
                self.node.cli(*command.split(), stdin="rotated", timeout=200)
                finish(self.node)
            before = self.seen()
            has_succeeded, text = front.attempt(files)
            self.assertEqual((has_succeeded, self.seen()), (expected is not None, expected or before), text)
            self.assertIn(part, text)
            [route] = self.node.api("GET", "/v1/routes")["items"]
            self.assertIn("10.0.0.0/8", str(route))
        return self.node.api("GET", PATH)["services"][0]["spec"]

    def walk(self, front):
        # These two upload the project like `API`, so one rejection and one loss show that the results reach them.
        cases = [PROJECT[0], PROJECT[-1]] if isinstance(front, WebUI | FromHub) else PROJECT
        self.run_cases(front, compose(), cases)
        self.node.http("DELETE", f"{PATH}/source")
        self.remove_project()
        spec = self.run_cases(front, lone("one"), LONE)
        self.assertEqual((spec["resources"]["memory_bytes"], len(spec["mounts"])), (64 << 20, 1))

    def test_no_front_end_takes_away_what_the_user_has_set(self):
        self.nodes = self.keep(Cluster(1, "--min-healthy", "0s", real=True))
        self.node = self.nodes[0]
        self.node.cli("image", "import", busybox_image(self.node.directory / "base.tar", "base:1"))
        self.compare(Up, API, WebUI, Git, FromHub)
