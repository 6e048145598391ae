# SPDX-License-Identifier: Apache-2.0
"""`auto_update` with real registries. A schedule fires at most once a minute, so the cases share their waits."""

import json

from assembled_images import busybox_image
from git_servers import Repository
from nodes import Cluster, eventually

from apps.image_updates import PLATFORMS, SERVE, UpdateTest


class Updates(UpdateTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "2s", real=True))
        cls.private, cls.mirror = cls.new_registry(has_login=True), cls.new_registry()
        flags = ["--insecure-registry", cls.private.address, "--insecure-registry", cls.mirror.address]
        cls.start(cls.nodes, *flags, "--registry-mirror", f"http://{cls.mirror.address}")

    def checked(self, name):
        """Waits for the next scheduled check of a repository, and returns the requests that it has caused."""
        seen = len(self.registry.requests(name))
        eventually(lambda: self.registry.requests(name)[seen:], f"a check of {name}")
        self.one.settled()
        return set(self.registry.requests(name)[seen:])

    def alerts(self, rule):
        return [alert["name"] for alert in self.one.api("GET", "/v1/alerts")["items"] if alert["rule"] == rule]

    def test_a_good_image_stays_and_a_bad_one_is_not_tried_again(self):
        first = {name: self.registry.publish(name, "1") for name in ("web", "api", "postgres")}
        services = {name: self.service(name) for name in first} | {"worker": self.service("web", None)}
        self.assertIn("because it is a database", self.up("shop", services).stderr)
        good = self.registry.publish("web", "2", platforms=PLATFORMS)
        bad = self.registry.publish("api", "2", "exit 1")
        self.registry.publish("postgres", "2")
        # One release for each image, in the order of the services.
        eventually(lambda: self.digests("shop")["web"] == good, "the update", within=240)
        eventually(lambda: self.app("shop")["rollout"]["state"] != "running" and self.app("shop")["release"] == 3)
        wanted = first | {"web": good, "worker": good}
        self.assertEqual(self.digests("shop"), wanted)
        self.assertIn("auto_update", self.one.json("app", "history", "shop")["items"][0]["author"])
        holds = {name: item["hold"] for name, item in self.outdated("shop").items()}
        self.assertEqual(holds, {"api": "rolled_back", "postgres": "database"})
        eventually(lambda: "shop" in self.alerts("update_failed"), "the alert")
        self.assertEqual(self.one.api("GET", "/v1/apps/shop/project")["drift"], [])

        self.assertIn("was rolled back", self.up("shop", services).stderr)
        self.assertEqual(self.digests("shop"), wanted)
        # The rollback must outlast the history.
        for number in range(11):
            self.one.cli("app", "update", "shop", "--service", "worker", "--label", f"n={number}")
        release = self.app("shop")["release"]
        self.assertEqual(self.checked("api"), {"HEAD"})
        self.assertEqual((self.app("shop")["release"], self.outdated("shop")["api"]["latest_digest"]), (release, bad))
        self.assertNotIn("shop", self.alerts("update_failed"))

        fixed = self.registry.publish("api", "3")
        self.released("shop", release + 1)
        self.assertEqual(self.digests("shop")["api"], fixed)
        self.one.cli("app", "rollback", "shop")
        self.checked("api")
        self.assertEqual((self.app("shop")["release"], self.digests("shop")), (release + 2, wanted))
        self.up("shop", services, "--pull", "always")
        self.assertEqual(self.digests("shop")["api"], fixed)
        self.one.cli("app", "delete", "shop", "--yes")

    def test_an_update_that_breaks_a_route_is_rolled_back(self):
        commands = {"moved": SERVE.replace("8080", "81"), "busy": "nc -ll -p 8080 -e echo 'HTTP/1.0 503 Busy\n'"}
        for app, command in (commands | {"fine": SERVE}).items():
            self.registry.publish(app, "1")
            self.up(app, {"web": self.service(app)})
            self.one.cli("route", "create", f"{app}.test", "--app", app, "--port", "8080")
            self.registry.publish(app, "2", command)
        self.released("fine", 2)
        for app in commands:
            self.released(app, 2, "rolled_back")
            self.assertIn(f"`{app}.test` stopped working", self.app(app)["rollout"]["reason"]["message"])
        self.one.cli("app", "delete", "fine", *commands, "--yes")

    def test_only_running_apps_with_images_from_a_registry_are_updated(self):
        for name in ("stopped", "imported", "fromgit"):
            self.registry.publish(name, "1")
        self.mirror.publish("library/hub", "1")
        for name in ("imported", "pushed"):
            archive = busybox_image(self.one.directory / "i.tar", self.registry.image(name), Cmd=["sleep", "inf"])
            self.one.cli("image", "import", archive)
        self.one.cli("image", "push", self.registry.image("pushed"))
        for name in ("stopped", "imported", "pushed"):
            self.up(name, {"web": self.service(name)})
        self.up("mirrored", {"web": self.service("", image="hub")})
        self.one.cli("app", "stop", "stopped")
        repository = self.keep(Repository(self.nodes.network.gateway))
        files = {"compose.yaml": json.dumps({"services": {"web": self.service("fromgit")}})}
        repository.push(files)
        self.one.cli("app", "source", "set", "fromgit", "--git", repository.url, "--every", "1h")
        self.assertEqual([self.outdated(app) for app in ("imported", "pushed", "mirrored")], [{}, {}, {}])

        latest = {name: self.registry.publish(name, "2") for name in ("stopped", "imported", "pushed", "fromgit")}
        latest["mirrored"] = self.mirror.publish("library/hub", "2")
        for app in ("pushed", "fromgit", "mirrored"):
            self.released(app, 2)
            self.assertEqual(self.digests(app)["web"], latest[app])
        self.assertEqual([self.app(app)["release"] for app in ("stopped", "imported")], [1, 1])
        self.assertEqual((self.outdated("stopped")["web"]["hold"], self.outdated("imported")), ("stopped", {}))
        self.assertEqual(self.one.json("app", "source", "info", "fromgit")["state"], "synced")
        repository.push(files | {"README": "new"})
        self.one.cli("app", "source", "sync", "fromgit")
        self.up("pushed", {"web": self.service("pushed")})
        self.assertEqual([self.app(app)["release"] for app in ("fromgit", "pushed")], [2, 2])
        self.one.cli("app", "source", "rm", "fromgit", "--yes")
        self.one.cli("app", "delete", "stopped", "imported", "pushed", "mirrored", "fromgit", "--yes")

    def test_a_team_updates_with_its_own_login_while_its_token_lasts(self):
        made = self.one.json("auth", "token", "create", "--role", "operator", "--namespace", "team", "--name", "ci")
        env = {"HIVEMIND_SOCKET": "", "HIVEMIND_SERVER": f"{self.one.address}:{self.one.api_port}"}
        env |= {"HIVEMIND_TOKEN": made["token"], "HIVEMIND_CA_DIGEST": made["authority_digest"]}
        env["HIVEMIND_NAMESPACE"] = "team"
        self.private.publish("own", "1")
        self.registry.publish("other", "1")
        self.one.cli(
            "registry", "login", self.private.address, "-u", "ada", "--password-stdin", stdin="secret", env=env
        )
        self.up("site", {"web": self.service("", image=self.private.image("own"))}, env=env)
        self.up("other", {"web": self.service("other", None)})
        self.registry.publish("other", "2")
        self.assertEqual(self.one.json("image", "outdated", env=env | {"HIVEMIND_NAMESPACE": ""})["items"], [])

        second = self.private.publish("own", "2")
        self.private.stop()
        report = self.one.json("image", "outdated")
        self.assertEqual([item["app"] for item in report["unchecked"]], ["site"])
        self.assertIn("other", [item["app"] for item in report["items"]])
        self.assertIn("cannot check service `web`", self.one.cli("image", "outdated", env=env).stderr)
        query = "SELECT value FROM feature_records WHERE kind = 'auto_update' AND namespace = 'team'"
        eventually(
            lambda: "failing_since" in json.dumps(self.one.api("POST", "/v1/query", {"sql": query})), "a failure"
        )
        self.private.start()
        self.released("site", 2, namespace="team")
        self.assertEqual(self.digests("site", namespace="team")["web"], second)

        self.one.cli("auth", "token", "revoke", made["id"])
        self.private.publish("own", "3")
        self.assertEqual(self.outdated("site")["web"]["hold"], "grant_ended")
        eventually(lambda: "update/site" in self.alerts("grant_ended"), "the alert")
        self.one.cli("auth", "grant", "take", "update/site", "--namespace", "team")
        self.released("site", 3, namespace="team")


class Failover(UpdateTest):
    @classmethod
    def setUpClass(cls):
        cls.start(cls.enterClassContext(Cluster(3, "--min-healthy", "2s", real=True)))

    def test_a_new_leader_updates_and_knows_what_was_rolled_back(self):
        first = {name: self.registry.publish(name, "1") for name in ("web", "api")}
        for name in first:
            self.up(name, {name: self.service(name)})
        self.registry.publish("api", "2", "exit 1")
        self.released("api", 2, "rolled_back")
        former = self.nodes.leader()
        former.kill()
        second = self.registry.publish("web", "2")
        self.released("web", 2)
        self.assertEqual(self.digests("web") | self.digests("api"), {"web": second, "api": first["api"]})
        self.assertEqual(self.app("api")["release"], 2)
