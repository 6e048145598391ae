# SPDX-License-Identifier: Apache-2.0
"""One Compose project, and the front ends through which it can be deployed."""

import json
import shutil

from git_servers import Repository
from hubs import Hub, connect
from nodes import NodeTest, eventually
from projects import RARELY
from uploads import archive, upload

APP = "shop"
PATH = f"/v1/apps/{APP}"


def project(word, backups, real=None):
    """The files of a project in which `word` reaches every setting. `real` is the image of its database."""
    schedule = {"schedule": RARELY, "command": ["echo", word]}
    web = {
        "image": "base:1",
        "command": ["httpd", "-f", "-p", "80", "-h", "/etc"],
        "restart": "always",
        "stop_grace_period": "1s",
        "environment": {"FROM_DOT_ENV": "${WORD}"},
        "env_file": "web.env",
        "secrets": ["key"],
        "configs": [{"source": "settings", "target": "/etc/settings"}],
        "post_start": [{"command": ["sh", "-c", f"echo {word} >/tmp/started"]}],
        "pre_stop": [{"command": ["echo", word]}],
        "x-hivemind": {
            "routes": [{"domain": f"{word}.test", "port": 80, "https": "off"}],
            "schedules": {word: schedule},
            "autoscale": {"min": 1, "max": len(word), "cpu": 100},
        },
    }
    store = {"image": "base:1", "command": ["sleep", "3600"], "restart": "always", "stop_grace_period": "0s"}
    data = {"backup": {"schedule": RARELY, "to": str(backups), "keep": len(word)}}
    document = {
        "name": APP,
        "services": {"web": web, "store": store | {"volumes": ["data:/data"]}},
        "volumes": {"data": {"x-hivemind": data}},
        "secrets": {"key": {"file": "key.txt"}},
        "configs": {"settings": {"file": "settings.txt"}},
    }
    files = {".env": f"WORD={word}\n", "web.env": f"FROM_ENV_FILE={word}\n", "key.txt": word, "settings.txt": word}
    if real:
        del web["image"]
        web |= {"build": "web", "volumes": ["./site:/site:ro"]}
        data["standby"] = {"every": f"{len(word)}m"}
        document["volumes"]["rows"] = {}
        document["services"]["db"] = {
            "image": real,
            "environment": {"POSTGRES_PASSWORD": "s3cret"},
            "volumes": ["rows:/var/lib/postgresql/data"],
            "x-hivemind": {"database": {"engine": "postgres", "replicas": 1}},
        }
        files |= {"site/page": word, "web/Dockerfile": f"FROM base:1\nRUN printf {word} >/built\n"}
    return files | {"compose.yaml": document}


def texts(files):
    return {name: text if isinstance(text, str) else json.dumps(text, indent=1) for name, text in files.items()}


def put(node, files, query=""):
    return upload(node, APP, archive(texts(files)), query)


def finish(node):
    """Waits for the operation of the app's newest release, which must succeed."""
    path = f"/v1/operations/{node.api('GET', PATH)['rollout']['id']}"
    view = eventually(lambda: (now := node.api("GET", path))["rollout"]["state"] != "running" and now, within=300)
    assert view["rollout"]["state"] == "succeeded" and not view.get("failures"), view


def without(value, keys):
    if isinstance(value, dict):
        return {key: without(member, keys) for key, member in value.items() if key not in keys}
    return [without(item, keys) for item in value] if isinstance(value, list) else value


def state(node):
    """What the cluster stores for the project, without versions, times and the names that builds choose."""

    def items(path):
        return node.api("GET", f"{path}?consistency=linearizable")["items"]

    specs = {service["name"]: service["spec"] for service in node.api("GET", PATH)["services"]}
    volume = f"/v1/volumes/{APP}-data"
    found = {
        "services": specs,
        "routes": {route["domain"]: route for route in items("/v1/routes")},
        "schedules": {cron["name"]: cron for cron in items("/v1/crons")},
        "autoscaling": items(f"{PATH}/autoscale"),
        "backups": [item["rule"] for item in node.http("GET", f"{volume}/backups")[1].get("schedules", [])],
        "standby": node.http("GET", f"{volume}/standby")[1].get("rule"),
        "databases": [item["name"] for item in items("/v1/databases")],
    }
    return without(found, {"version", "created_at", "state", "reason", "image", "image_digest"})


def flat(done):
    return " ".join((done.stderr + done.stdout).split())


class Up:
    """`plan`, `deploy` and `refusal` return what the user reads, on one line."""

    def __init__(self, test, node):
        self.node, self.folder = node, node.directory / "project"

    def write(self, files):
        shutil.rmtree(self.folder, ignore_errors=True)
        for name, text in texts(files).items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)

    def run(self, files, *flags, **options):
        self.write(files)
        return self.node.cli("up", self.folder, "-p", APP, *flags, timeout=400, **options)

    def attempt(self, files):
        """Returns whether the deploy has succeeded, and its text."""
        done = self.run(files, code=None)
        return done.returncode == 0, flat(done)

    def plan(self, files):
        return flat(self.run(files, "--dry-run"))

    def deploy(self, files):
        has_succeeded, text = self.attempt(files)
        assert has_succeeded, text
        return text

    def refusal(self, files):
        has_succeeded, text = self.attempt(files)
        assert not has_succeeded, text
        return text

    def roll_back(self):
        self.node.cli("rollback", APP, timeout=400)

    def close(self):
        pass


class API(Up):
    @staticmethod
    def losses(view):
        return " ".join(loss["message"] for loss in view.get("losses", []))

    def plan(self, files):
        status, plan = put(self.node, files, "dry_run=true")
        assert status == 200, plan
        return self.losses(plan)

    def send(self, files):
        return put(self.node, files)

    def attempt(self, files):
        status, reply = self.send(files)
        assert status < 500, reply
        if status >= 400:
            return False, " ".join(reply["detail"].split())
        finish(self.node)
        return True, self.losses(reply)

    def roll_back(self):
        self.node.api("POST", f"{PATH}/rollback")
        finish(self.node)


class WebUI(API):
    """The web UI shows a plan, and then deploys exactly that plan."""

    def send(self, files):
        status, plan = put(self.node, files, "dry_run=true")
        return put(self.node, files, f"plan={plan['id']}") if status == 200 else (status, plan)


class Git(Up):
    def __init__(self, test, node):
        super().__init__(test, node)
        self.repo = test.keep(Repository(test.nodes.network.gateway if node.netns else "127.0.0.1"))

    def run(self, files, *flags, **options):
        self.repo.git("rm", "-r", "--ignore-unmatch", ".")
        self.repo.push(texts(files))
        source = ["--git", self.repo.url, "--every", "1h"]
        return self.node.cli("app", "source", "set", APP, *source, *flags, timeout=400, **options)

    def plan(self, files):
        """A source deploys each commit, so it has no dry run."""

    def close(self):
        self.node.http("DELETE", f"{PATH}/source")


class FromHub(Up):
    def __init__(self, test, node):
        super().__init__(test, node)
        # Only the leader calls the hub, which listens on loopback.
        leader = test.nodes.leader()
        self.hub = test.enterContext(Hub(leader.enter))
        connect(leader, self.hub.url, self.hub.token(), "--role", "operator")

    def run(self, files, *flags, **options):
        self.write(files)
        return self.hub.cli("deploy", APP, "--file", self.folder, "--cluster", "prod", *flags, timeout=400, **options)

    def roll_back(self):
        self.hub.cli("rollback", APP, "--cluster", "prod", timeout=400)

    def close(self):
        self.node.http("DELETE", "/v1/fleet")


class FrontsTest(NodeTest):
    """Compares front ends on the cluster `self.nodes`."""

    maxDiff, database_image = None, None

    def project(self, word):
        (backups := self.nodes[0].directory / "backups").mkdir(exist_ok=True)
        return project(word, backups, self.database_image)

    def check_running(self, word):
        """A test with real containers looks inside them."""

    def remove_project(self):
        node = self.nodes.leader()
        node.discard("down", APP, "--volumes", "--yes")
        eventually(lambda: node.http("GET", PATH)[0] == 404 and not node.api("GET", "/v1/routes")["items"])

    def compare(self, *fronts):
        results = {}
        for kind in fronts:
            with self.subTest(kind.__name__):
                front = kind(self, self.nodes[-1])
                try:
                    results[kind] = self.walk(front)
                finally:
                    front.close()
                    self.remove_project()
                self.assertEqual(results[kind], next(iter(results.values())))

    def walk(self, front):
        """Deploys the project, two bad ones and a smaller one, and rolls back. Returns the two states."""
        node = front.node
        front.deploy(self.project("first"))
        whole = state(node)
        self.check_running("first")
        for part in ("routes", "schedules", "autoscaling", "backups"):
            self.assertTrue(whole[part], part)

        bad = self.project("bad")
        del bad["web.env"]
        self.assertIn("web.env", front.refusal(bad))
        bad = self.project("bad")
        bad["compose.yaml"]["volumes"]["data"]["x-hivemind"]["backup"] |= {"to": "s3://b/p", "credentials": "absent"}
        self.assertIn(API(self, node).refusal(bad), front.refusal(bad))
        self.assertEqual(state(node), whole)

        smaller = self.project("smaller")
        document = smaller["compose.yaml"]
        document["services"] = {"web": document["services"]["web"]}
        del document["volumes"]
        losses = put(node, smaller, "dry_run=true")[1]["losses"]
        self.assertLessEqual({"service", "volume", "backup", "schedule", "route"}, {loss["kind"] for loss in losses})
        plan = front.plan(smaller)
        self.assertEqual(state(node), whole)
        for text in (text for text in (plan, front.deploy(smaller)) if text is not None):
            places = [text.find(loss["message"]) for loss in losses]
            self.assertTrue(-1 not in places and places == sorted(places), (losses, text))
            self.assertNotIn("FROM_ENV_FILE", text[: places[-1]], "a change comes before the losses")
        eventually(lambda: state(node)["services"].keys() == {"web"}, "the removal of the other services")
        small = state(node)
        self.assertEqual((list(small["routes"]), small["backups"]), (["smaller.test"], []))
        self.check_running("smaller")

        front.roll_back()
        self.assertEqual(state(node), whole)
        self.check_running("first")
        return whole, small
