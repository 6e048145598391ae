# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls, disable-error-code="import-not-found"
"""The work of `Benchmarks/run long-run`: apps that stay, and exercises that create, use and delete objects.

Each exercise uses a new name, so that anything that a node keeps by name shows up as growth.
"""

import contextlib
import http.server
import json
import os
import shutil
import threading
from collections.abc import Callable
from typing import Any

from app_templates import WIKI
from databases import DatabaseCluster
from docker_clients import Engine, docker_node
from git_servers import Repository, compose
from models.model_hub import CHAT, ModelHub
from nodes import CHECKOUT, eventually
from noise import Team
from projects import Project

DEADLINE = 300
DOMAIN = "shop.localhost"


class Receiver(http.server.BaseHTTPRequestHandler):
    """Accepts alerts and logs, and keeps nothing."""

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.wfile.write(b"HTTP/1.0 204 No Content\r\n\r\n")


class Site(DatabaseCluster):  # type: ignore[misc]
    """Three nodes with a database, and with a shop that has a route, a schedule, backups and a standby."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        super().__init__(3)
        stack.push(self)
        self.images = [self.import_image("hello", tag) for tag in ("1.0", "1.1")]
        self.repository = Repository(self.network.gateway)
        stack.callback(self.repository.remove)
        self.hub = stack.enter_context(ModelHub(address=self.network.gateway))
        receiver = stack.enter_context(http.server.ThreadingHTTPServer((self.network.gateway, 0), Receiver))
        threading.Thread(target=receiver.serve_forever, daemon=True).start()
        stack.callback(receiver.shutdown)
        node, url = self[0], f"http://{self.network.gateway}:{receiver.server_port}"
        node.cli("notify", "add", "webhook", url, "--name", "hook", "--events", "alerts,jobs")
        node.cli("log-target", "create", "loki", "--to", f"loki+{url}")
        node.cli("resource", "kind", "create", "-f", CHECKOUT / "examples/website-operator/website-crd.yaml")
        (templates := node.directory / "templates").mkdir()
        (templates / "wiki.yaml").write_text(WIKI)
        node.cli("template", "source", "add", "team", templates)
        self.create()
        self.shop = self.project(node, "shop")
        self.shop.file["volumes"]["data"]["x-hivemind"] = {
            "backup": {"schedule": "*/5 * * * *", "keep": 2, "to": self.shop.directory("backups")},
            "standby": {"every": "1m"},
        }
        # Runs are kept for an hour, so the rows grow until then.
        self.shop.extra["schedules"] = {"tick": {"schedule": "*/2 * * * *", "command": "echo tick"}}
        self.shop.file["services"]["front"] = {
            "image": self.images[0],
            "restart": "always",
            "x-hivemind": {"autoscale": {"min": 2, "max": 4, "requests": 2}, "health_tcp": 8080},
        }
        self.shop.up(timeout=DEADLINE)
        node.cli("route", "add", DOMAIN, "--app", "shop", "--service", "front", "--port", "8080")

    def new_node(self, **options: Any) -> Any:
        return docker_node(super().new_node(**options))

    def project(self, node: Any, name: str) -> Any:
        """A Compose project with a volume, a secret and a config."""
        project = Project(node, name, self.images[0], restart="always", volumes=["data:/data"])
        project.web |= {"secrets": ["key"], "configs": ["settings"]}
        project.file |= {"secrets": {"key": {"file": "./key"}}, "configs": {"settings": {"file": "./settings"}}}
        rewrite_files(project)
        return project


def rewrite_files(project: Any) -> None:
    for name in ("key", "settings"):
        project.path.with_name(name).write_text(os.urandom(16).hex())


class Turn(contextlib.ExitStack):
    """One exercise on one node. It deletes its objects at the end, also after a failure."""

    def __init__(self, site: Site, node: Any, name: str) -> None:
        super().__init__()
        self.site, self.node, self.name, self.image = site, node, name, site.images[0]

    def cli(self, *words: object, stdin: str = "") -> str:
        return str(self.node.cli(*words, stdin=stdin, timeout=DEADLINE).stdout)

    def delete_later(self, *words: str) -> None:
        self.callback(lambda: self.node.discard(*words, "--yes"))

    def fetch(self, domain: str, count: int = 1) -> str:
        flags = ["-fsSk", "--max-time", "20", "--resolve", f"{domain}:443:127.0.0.1"]
        return str(self.node.run("curl", *flags, f"https://{domain}/?[1-{count}]").stdout)


def app(turn: Turn) -> None:
    name, domain = turn.name, f"{turn.name}.localhost"
    turn.delete_later("app", "delete", name)
    turn.cli("deploy", name, "--image", turn.image, "--replicas", "2")
    turn.delete_later("route", "delete", domain)
    turn.cli("route", "add", domain, "--app", name, "--port", "8080")
    turn.delete_later("network", "policy", "delete", name)
    turn.cli("network", "policy", "create", name, "--to", name, "--from", "shop")
    eventually(lambda: "hello 1.0" in turn.fetch(domain), "the first release")
    turn.cli("app", "update", name, "--image", turn.site.images[1])
    eventually(lambda: "hello 1.1" in turn.fetch(domain), "the second release")
    assert "listens" in turn.cli("logs", name)


def project(turn: Turn) -> None:
    files = turn.site.project(turn.node, turn.name)
    turn.callback(lambda: shutil.rmtree(files.path.parent))
    turn.callback(files.cli, "down", "--volumes", "--yes", timeout=DEADLINE)
    files.up(timeout=DEADLINE)
    assert turn.cli("exec", turn.name, "--", "cat", "/run/secrets/key") == files.path.with_name("key").read_text()
    volume, archive = f"{turn.name}-data", files.path.with_name("data.tar")
    turn.cli("volume", "standby", volume, "--every", "1m")
    turn.cli("volume", "backup", volume, archive)
    turn.delete_later("volume", "delete", turn.name)
    turn.cli("volume", "restore", turn.name, archive, "--yes")


def update(turn: Turn) -> None:
    rewrite_files(turn.site.shop)
    turn.site.shop.web["environment"] = {"RELEASE": turn.name}
    turn.site.shop.up(timeout=DEADLINE)
    turn.cli("exec", "shop/web", "--", "dd", "if=/dev/urandom", "of=/data/file", "bs=64k", "count=4")


def traffic(turn: Turn) -> None:
    assert turn.fetch(DOMAIN, 100).count("hello") == 100
    turn.cli("route", "logs", DOMAIN)


def job(turn: Turn) -> None:
    turn.cli("job", "run", turn.name, "--image", turn.image, "--", "echo", "::result 3")
    turn.delete_later("cron", "delete", turn.name)
    turn.cli("cron", "create", turn.name, "--schedule", "@yearly", "--image", turn.image, "--", "true")
    turn.cli("job", "delete", turn.name, "--yes")


def database(turn: Turn) -> None:
    statements = "CREATE TABLE IF NOT EXISTS t (n int); TRUNCATE t; INSERT INTO t SELECT generate_series(1, 1000)"
    turn.site.sql(statements)
    assert turn.site.sql("SELECT count(*) FROM t") == "1000"
    turn.site.wait()


def source(turn: Turn) -> None:
    repository, name = turn.site.repository, turn.name
    turn.delete_later("app", "delete", name)
    turn.callback(turn.node.discard, "app", "source", "delete", name, "--yes")
    repository.push(compose(turn.image))
    turn.cli("app", "source", "set", name, "--git", repository.url, "--every", "5s")
    commit = repository.push(compose(turn.site.images[1]))

    def is_deployed() -> bool:
        view = turn.node.api("GET", f"/v1/apps/{name}/source")
        return (view["state"], view.get("commit")) == ("synced", commit)

    eventually(is_deployed, "the second commit", DEADLINE)


def resource(turn: Turn) -> None:
    turn.delete_later("resource", "delete", "website", turn.name)
    for replicas in (1, 2):
        document = {"apiVersion": "example.com/v1", "kind": "Website", "metadata": {"name": turn.name}}
        document["spec"] = {"image": turn.image, "replicas": replicas}
        turn.cli("resource", "apply", "-f", "-", stdin=json.dumps(document))


def docker(turn: Turn) -> None:
    engine, path = Engine(turn.node.docker_socket), f"/containers/{turn.name}"
    turn.callback(engine.http, "DELETE", f"{path}?force=1&v=1")
    body = {"Image": turn.image, "Cmd": ["echo", "hello"]}
    with engine.events():
        created = engine.http("POST", f"/containers/create?name={turn.name}", body)
        assert created[0] == 201, created
        assert (started := engine.http("POST", f"{path}/start"))[0] == 204, started
        assert (ended := engine.http("POST", f"{path}/wait"))[1]["StatusCode"] == 0, ended
    assert b"hello" in engine.get(f"{path}/logs?stdout=1")
    assert turn.name in engine.names("all=1")


def token(turn: Turn) -> None:
    created = turn.node.api("POST", "/v1/tokens", {"name": turn.name, "role": "viewer"})
    turn.callback(turn.cli, "auth", "token", "revoke", created["id"])
    for path in ("/v1/apps", "/v1/tasks", "/v1/nodes"):
        Team(turn.node, created["token"]).call("GET", path)


def template(turn: Turn) -> None:
    for name in ("PASSWORD_DB", "USER_DB"):
        turn.delete_later("secret", "delete", f"{turn.name}_{name}")
    # Without a Compose file, `down` keeps the configs. They can be deleted only after it.
    configs = turn.enter_context(contextlib.ExitStack())
    turn.callback(turn.node.discard, "down", turn.name, "--volumes", "--yes")
    flags = ["--name", turn.name, "--domain", f"{turn.name}.localhost", "-e", f"IMAGE={turn.image}"]
    turn.cli("template", "deploy", "wiki", *flags)
    for config in turn.node.api("GET", "/v1/configs")["items"]:
        if config["name"].startswith(f"{turn.name}."):
            configs.callback(turn.node.discard, "config", "delete", config["name"], "--yes")


def model(turn: Turn) -> None:
    name, definition = turn.name, (CHECKOUT / "Tests/Verbs/model.yaml").read_text()
    for old, new in {"name: chat": f"name: {name}", "@IMAGE@": turn.image, "tiny-0-1b": f"{name}-files"}.items():
        definition = definition.replace(old, new)
    turn.delete_later("model", "uninstall", f"{name}-files")
    turn.cli("model", "install", CHAT, "--name", f"{name}-files", "--endpoint", turn.site.hub.url)
    turn.delete_later("model", "undeploy", name)
    turn.cli("model", "apply", "-f", "-", stdin=definition)
    assert "one" in turn.cli("model", "call", name, "Hello")


def monitoring(turn: Turn) -> None:
    for node in turn.site.nodes:
        node.api("GET", "/metrics")
    for words in ("ps", "metrics shop", "stats --no-stream", "alert ls", "timeline", "audit ls", "notify test hook"):
        turn.cli(*words.split())
    turn.cli("query", "select count(*) from tasks")


def backup(turn: Turn) -> None:
    turn.cli("admin", "backup", "cluster.backup", "--force")
    turn.cli("volume", "backup", "shop-data", "--to", turn.site.shop.path.with_name("backups"))


EXERCISES: list[Callable[[Turn], None]] = [app, traffic, project, job, update, database, backup, source]
EXERCISES += [resource, docker, token, template, model, monitoring]
