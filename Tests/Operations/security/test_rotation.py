# SPDX-License-Identifier: Apache-2.0
"""API tokens that rotate, and secrets that are refreshed from an external store."""

import concurrent.futures
import contextlib
import http.client
import json
import secrets
import ssl

from nodes import Cluster, Node, NodeTest, eventually, run
from secret_store import SecretStore


def call(node, token, method="GET", path="/v1/apps", body=None):
    """The status, body and headers of a request over TLS."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with contextlib.closing(http.client.HTTPSConnection(node.address, node.api_port, context=context)) as connection:
        connection.request(method, path, body and json.dumps(body), {"Authorization": f"Bearer {token}"})
        reply = connection.getresponse()
        return reply.status, json.loads(reply.read() or "null"), reply.headers


def audit(node, kind, name):
    rows = node.api("GET", "/v1/audit?limit=1000")["items"]
    return json.dumps([row for row in rows if row["kind"] == kind and row["name"] == name])


class Tokens(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Node(tls=True))

    def setUp(self):
        self.directory = self.one.directory / self.id()
        self.env = {"HIVEMIND_CONFIG_DIR": str(self.directory), "HIVEMIND_SOCKET": ""}

    def create(self, *flags):
        return self.one.json("auth", "token", "create", *flags)

    def remote(self, *words, **options):
        return self.one.cli(*words, env=self.env, **options)

    def add_context(self, made, name="far"):
        flags = ["--address", made["addresses"][0], "--ca-digest", made["authority_digest"]]
        self.remote("context", "create", name, *flags, "--token", made["token"])

    def saved(self):
        return json.loads((self.directory / "contexts.json").read_text())

    def status(self, token):
        return call(self.one, token)[0]

    def renew(self, token, secret, **more):
        return call(self.one, token, "POST", "/v1/whoami/renew", {"secret": secret, **more})[0]

    def wait_for(self, token, standing):
        def look():
            return call(self.one, token, path="/v1/whoami")[2]["Hivemind-Token-Renew"] in (standing, "overdue")

        eventually(look, f"a secret that is {standing}")

    def test_an_admin_rotates_with_a_grace_period_and_revoking_ends_every_secret(self):
        made = self.create("--role", "operator", "--namespace", "shop", "--without", "exec")
        lost, new = (self.one.json("auth", "token", "rotate", made["id"]) for _ in range(2))
        for field in ("id", "role", "namespace", "without", "expires_at"):
            self.assertEqual(new[field], made[field])
        self.assertEqual([self.status(each["token"]) for each in (made, lost, new)], [200] * 3)
        self.assertEqual(call(self.one, new["token"], path="/v1/apps?namespace=other")[0], 403)
        self.assertEqual(call(self.one, new["token"], "POST", f"/v1/tokens/{made['id']}/rotate")[0], 403)
        self.assertEqual(self.renew(new["token"], secrets.token_hex(16)), 403)
        short = self.one.json("auth", "token", "rotate", made["id"], "--grace", "500ms")
        eventually(lambda: self.status(made["token"]) == self.status(new["token"]) == 401)
        self.assertIn("was rotated", call(self.one, new["token"])[1]["detail"])
        cut = self.one.json("auth", "token", "rotate", made["id"], "--grace", "0s")
        self.assertEqual([self.status(short["token"]), self.status(cut["token"])], [401, 200])
        last = self.one.json("auth", "token", "rotate", made["id"])
        self.one.cli("auth", "token", "revoke", made["id"])
        self.assertEqual([self.status(cut["token"]), self.status(last["token"])], [401, 401])
        self.assertIn("rotate", audit(self.one, "token", made["id"]))
        self.assertNotIn(made["id"], self.one.cli("query", "SELECT name FROM feature_records").stdout)
        self.assertNotIn(last["token"].split("_")[2], self.one.log)

    def test_a_context_renews_its_token_without_a_word_also_in_concurrent_commands(self):
        made = self.create("--rotate", "2s")
        self.add_context(made)
        self.add_context(made, "twin")
        self.wait_for(made["token"], "due")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            results = list(pool.map(lambda _: self.remote("app", "ls", "-o", "json"), range(4)))
        self.assertEqual([result.stderr for result in results], [""] * 4)
        (token,) = {context["token"] for context in self.saved()["contexts"]}
        self.assertNotEqual(token, made["token"])
        self.assertIn("renew", audit(self.one, "token", made["id"]))
        # A client that was idle for two periods can do nothing but renew, which it does before it opens a stream.
        self.wait_for(token, "overdue")
        self.assertEqual([self.status(made["token"]), self.status(token)], [401, 401])
        self.remote("logs", "--all")
        self.remote("app", "ls", "--context", "twin")
        self.assertNotEqual(self.saved()["contexts"][0]["token"], token)
        self.remote("app", "ls", "--server", made["addresses"][0], "--token", made["token"], code=4)

    def test_a_session_stays_with_its_token_when_the_secret_changes(self):
        self.one.cli("app", "deploy", "shell", "--image", "nginx", "--no-wait")
        eventually(lambda: self.one.api("GET", "/v1/apps/shell")["replicas"]["ready"] == 1)
        task = self.one.api("GET", "/v1/tasks?app=shell")["items"][0]["id"]
        made, other = (self.create("--role", "operator") for _ in range(2))
        purpose = {"run": {"command": ["cat"], "terminal": {"rows": 24, "columns": 80}}}
        opened = call(self.one, made["token"], "POST", "/v1/sessions", {"task": task, "purpose": purpose})
        self.assertEqual(opened[0], 201, opened[1])
        new = self.one.api("POST", f"/v1/tokens/{made['id']}/rotate")
        resize = ("POST", f"/v1/sessions/{opened[1]['id']}/resize", {"rows": 24, "columns": 80})
        self.assertEqual([call(self.one, each["token"], *resize)[0] for each in (made, new, other)], [204, 204, 404])

    def test_a_lost_reply_does_not_lock_a_context_out(self):
        made = self.create("--rotate", "1h")
        self.add_context(made)
        for is_applied in (True, False):
            saved, secret = self.saved(), secrets.token_hex(16)
            context = saved["contexts"][0]
            context["next_token"] = f"hm_{made['id']}_{secret}"
            (self.directory / "contexts.json").write_text(json.dumps(saved))
            if is_applied:
                self.assertEqual(self.renew(context["token"], secret, grace="0s"), 200)
            self.remote("app", "ls")
            self.assertEqual(self.saved()["contexts"][0]["token"], context["next_token"])
            self.assertNotIn("next_token", self.saved()["contexts"][0])

    def test_a_previous_secret_cannot_take_the_token_back(self):
        made, secret = self.create("--rotate", "1h"), secrets.token_hex(16)
        self.assertEqual(self.renew(made["token"], "short"), 400)
        self.assertEqual(self.renew(made["token"], secret, grace="2h"), 400)
        self.assertEqual([self.renew(made["token"], secret) for _ in range(2)], [200, 200])
        self.assertEqual(self.renew(made["token"], secrets.token_hex(16)), 409)
        self.assertEqual(self.status(f"hm_{made['id']}_{secret}"), 200)

    def test_an_admin_rotates_the_token_of_the_context(self):
        made = self.create("--role", "admin")
        self.add_context(made)
        self.assertIn("saved in context `far`", self.remote("auth", "token", "rotate", "--grace", "0s").stdout)
        self.remote("auth", "token", "rotate", made["id"], "--grace", "0s")
        self.assertEqual(self.status(made["token"]), 401)
        self.assertIn(made["id"], self.remote("auth", "token", "ls").stdout)

    def test_bad_input_changes_nothing(self):
        made = self.create("--ttl", "1s")
        for flags in (["--rotate", "soon"], ["--rotate", "0s"], ["--rotate", "2d", "--ttl", "1d"]):
            self.one.cli("auth", "token", "create", *flags, code=2)
        for words, code in [([], 2), (["nonsense"], 6), ([made["id"], "--grace", "31d"], 2)]:
            self.one.cli("auth", "token", "rotate", *words, code=code)
        eventually(lambda: self.status(made["token"]) == 401)
        self.assertIn("does not extend", self.one.cli("auth", "token", "rotate", made["id"], code=7).stderr)


class Secrets(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(2))
        cls.one, cls.other = cls.nodes.leader(), cls.nodes.followers()[0]

    def setUp(self):
        self.store = self.enterContext(SecretStore())

    def link(self, name, *flags, **options):
        self.addCleanup(self.one.http, "DELETE", f"/v1/secrets/{name}/source")
        return self.other.cli("secret", "link", name, *flags, **options)

    def info(self, name):
        return self.one.api("GET", f"/v1/secrets/{name}")

    def link_vault(self, name, *flags):
        flags = ["--field", "pw", "--store-address", self.store.url, "--credentials-file", "-", *flags]
        self.link(name, "--vault", f"kv/{name}", *flags, stdin="hvs.sesame\n")

    def assert_value(self, name, value):
        """No route returns a value, but setting the same one is reported as unchanged. That also ends the link."""
        self.assertTrue(self.one.api("PUT", f"/v1/secrets/{name}", {"data": value}).get("unchanged"))
        self.assertNotIn("source", self.info(name))

    def test_every_request_to_vault_names_the_namespace(self):
        self.store.put_vault("hcp", pw="first")
        self.link_vault("hcp", "--vault-namespace", "admin/shop")
        self.assertEqual({request["headers"]["X-Vault-Namespace"] for request in self.store.requests}, {"admin/shop"})
        self.assertGreater(self.store.count("/v1/auth/token/renew-self"), 0)
        self.link("hcp", "--url", self.store.url, "--vault-namespace", "admin", code=2)

    def test_a_refresh_gives_apps_a_new_value_and_ignores_the_same_one(self):
        self.store.token = "hvs.sesame"
        self.store.put_vault("db", pw="first", user="anna")
        self.link_vault("db")
        self.one.cli("app", "deploy", "web", "--image", "nginx", "--secret", "db", "--no-wait")
        index = self.info("db")["version"]
        self.assertTrue(self.other.json("secret", "refresh", "db")["unchanged"])
        self.store.put_vault("db", pw="second")
        self.assertIn("updated", self.other.cli("secret", "refresh", "db", "--no-wait").stdout)
        newest = self.info("db")["versions"][0]
        self.assertEqual((newest["version"] > index, newest["used_by"]), (True, ["web"]))
        self.assertGreater(self.store.count("/v1/auth/token/renew-self"), 0)
        shown = self.one.cli("query", "SELECT * FROM feature_records").stdout + audit(self.one, "secret", "db")
        self.assertNotIn("sesame", shown + self.one.log + self.other.log + self.one.cli("secret", "info", "db").stdout)
        self.assert_value("db", "second")
        self.other.cli("secret", "refresh", "db", code=7)

    def test_a_link_pauses_when_its_token_is_revoked(self):
        made = self.one.api("POST", "/v1/tokens", {"role": "operator"})
        self.store.replies["/left"] = b"first"
        body = {"kind": "url", "url": f"{self.store.url}/left"}
        self.addCleanup(self.one.http, "DELETE", "/v1/secrets/left/source")
        self.assertEqual(call(self.one, made["token"], "PUT", "/v1/secrets/left/source", body)[0], 201)
        self.one.api("DELETE", f"/v1/tokens/{made['id']}")
        self.store.replies["/left"] = b"second"
        self.assertIn("auth grant take link/left", self.other.cli("secret", "refresh", "left", code=5).stderr)
        self.assertEqual(self.store.count("/left"), 1)
        self.one.cli("auth", "grant", "take", "link/left")
        self.other.cli("secret", "refresh", "left")
        self.assert_value("left", "second")

    def test_a_store_that_is_down_keeps_the_value_and_alerts_until_the_schedule_succeeds(self):
        self.store.put_vault("key", pw="first")
        self.link_vault("key", "--every", "5s")
        version, self.store.status = self.info("key")["version"], 503
        self.assertIn("keeps its value", self.other.cli("secret", "refresh", "key", code=1).stderr)
        self.assertIn("HTTP status 503", self.one.cli("secret", "info", "key").stdout)
        self.assertIn("vault (failing)", self.one.cli("secret", "ls").stdout)
        eventually(lambda: "secret_stale" in json.dumps(self.one.api("GET", "/v1/alerts")), "the alert")
        self.assertEqual(self.info("key")["version"], version)
        self.store.put_vault("key", pw="second")
        self.store.status = None
        eventually(lambda: self.info("key")["version"] > version, "the new value")
        self.assertNotIn("error", self.info("key")["source"])
        self.assertIn("secret store", audit(self.one, "secret", "key"))
        self.assert_value("key", "second")

    def test_a_url_and_aws_give_a_whole_value_or_a_field(self):
        self.store.replies = {"/a?key=hidden": b"whole\n", "/b": {"db": {"port": 5432}}}
        self.store.replies["/"] = {"SecretString": '{"pw": "from aws"}'}
        self.link("a", "--url", f"{self.store.url}/a?key=hidden")
        self.assertEqual(self.info("a")["source"]["url"], f"{self.store.url}/a")
        self.link("b", "--url", f"{self.store.url}/b", "--field", "db.port")
        flags = ["--region", "eu-west-1", "--store-address", self.store.url, "--credentials-file", "-", "--field", "pw"]
        self.link("c", "--aws", "prod/db", *flags, stdin="AKIDEXAMPLE\nsecretkey\n")
        self.assertIn("/eu-west-1/secretsmanager/", self.store.requests[-1]["headers"]["Authorization"])
        self.one.cli("secret", "link", "--off", "b")
        self.assertNotIn("source", self.info("b"))
        for name, value in [("a", "whole\n"), ("b", "5432"), ("c", "from aws")]:
            self.assert_value(name, value)

    def test_a_value_that_a_user_sets_wins_over_a_refresh_in_progress(self):
        self.store.replies["/slow"] = b"first"
        self.link("slow", "--url", f"{self.store.url}/slow")
        self.store.replies["/slow"] = b"second"
        self.store.open.clear()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            refresh = pool.submit(self.one.http, "POST", "/v1/secrets/slow/refresh")
            eventually(lambda: self.store.count("/slow") == 2)
            self.one.api("PUT", "/v1/secrets/slow", {"data": "mine"})
            self.store.open.set()
            self.assertEqual(refresh.result()[0], 409)
        self.assert_value("slow", "mine")

    def test_a_source_that_does_not_work_creates_nothing(self):
        url = self.store.url
        self.store.replies = {"/empty": b"", "/big": b"x" * 3_000_000, "/text": b"plain", "/json": {"a": 1}}
        self.store.replies |= {"/moved": (302, {"Location": f"{url}/text"}), "/denied": (403, {})}
        cases = [
            (["--url", f"{url}/empty"], "empty value"),
            (["--url", f"{url}/big"], "more than"),
            (["--url", f"{url}/text", "--field", "a"], "did not return JSON"),
            (["--url", f"{url}/json", "--field", "b"], "no field"),
            (["--url", f"{url}/moved"], "redirect"),
            (["--url", f"{url}/denied"], "denied access"),
            (["--url", f"{url}/none"], "does not have"),
            (["--url", f"{url}/text", "--every", "1s"], "from 5s"),
            (["--url", f"file://{self.one.config}"], "http or https"),
            (["--url", url.replace("//", "//anna:pw@")], "user name"),
            (["--vault", "kv/db"], "--store-address"),
            ([], "one store"),
        ]
        for flags, text in cases:
            self.assertIn(text, self.link("bad", *flags, code=2).stderr)
        body = {"kind": "url", "url": f"{url}/text", "credentials": "a\r\nX-Other: b"}
        self.assertEqual(self.one.http("PUT", "/v1/secrets/bad/source", body)[0], 400)
        self.assertEqual(self.one.http("GET", "/v1/secrets/bad")[0], 404)

    def test_a_limited_token_cannot_make_the_node_call_its_own_addresses(self):
        pem = self.one.directory / "store.pem"
        names = ["-subj", "/CN=store", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", pem, "-out", pem]
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", *names)
        secure = self.enterContext(SecretStore(pem))
        secure.replies["/a"] = b"value"
        ca = run("openssl", "x509", "-in", pem).stdout
        tenant = self.one.api("POST", "/v1/tokens", {"role": "operator", "namespace": "shop"})["token"]
        viewer = self.one.api("POST", "/v1/tokens", {})["token"]
        cases = [
            (tenant, {"url": f"{self.store.url}/a"}, 403),
            (tenant, {"url": f"{secure.url}/a", "ca": ca}, 403),
            (tenant, {"url": f"{secure.url}/a"}, 400),
            (tenant, {"url": f"{secure.url}/a".replace("127.0.0.1", "localhost")}, 400),
            (viewer, {"url": f"{secure.url}/a"}, 403),
        ]
        for token, body, status in cases:
            reply = call(self.one, token, "PUT", "/v1/secrets/own/source", {"kind": "url", **body})
            self.assertEqual(reply[0], status, reply[1])
        self.assertEqual(self.store.requests + secure.requests, [])
        self.assertIn("TLS", self.link("own", "--url", f"{secure.url}/a", code=2).stderr)
        self.link("own", "--url", f"{secure.url}/a", "--ca-file", "-", stdin=ca)
        self.assertEqual(call(self.one, tenant, "POST", "/v1/secrets/own/refresh?namespace=default")[0], 403)
