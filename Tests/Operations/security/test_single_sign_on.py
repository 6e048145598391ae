# SPDX-License-Identifier: Apache-2.0
"""Single sign-on: logins through glewlwyd, and CI tokens and bad tokens from a mock issuer."""

import base64
import contextlib
import http.client
import json
import ssl
import subprocess
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from issuers import CLIENT_SECRET, PASSWORD, Glewlwyd, Key, MockIssuer, encode
from nodes import Cluster, NodeTest, eventually
from page.support import Page

GROUPS = ["--group", "platform=admin", "--group", "shop=operator:shop", "--group", "staff=viewer"]
REMOTE = {"HIVEMIND_SOCKET": ""}
P256_ORDER = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551


def https(node, method, path, body=None, token=None, headers=None):
    """A request to the node's TCP port. Returns the status and the decoded body."""
    headers = (headers or {}) | ({"Authorization": f"Bearer {token}"} if token else {})
    context = ssl._create_unverified_context()
    with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", node.api_port, context=context)) as connection:
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        reply = connection.getresponse()
        return reply.status, json.loads(reply.read() or "null")


def exchange(node, token, **more):
    return https(node, "POST", "/v1/oidc/exchange", {"token": token, **more})


def trust(node, issuer, *flags, name="ci", **options):
    flags = flags or ["--subject", "repo:acme/shop:*", "--role", "operator", "--namespace", "shop"]
    words = ["auth", "oidc", "trust", "set", name, "--issuer", issuer.url, "--audience", "hivemind"]
    return node.cli(*words, *flags, **options)


def set_provider(node, issuer, *flags, client="hivemind", **options):
    return node.cli("auth", "oidc", "set", "--issuer", issuer.url, "--client-id", client, *GROUPS, *flags, **options)


def poll(node, issuer, token):
    """The last step of a device flow in which the mock returns this ID token."""
    issuer.reply = {"id_token": token, "access_token": "access"}
    return https(node, "POST", "/v1/oidc/device/token", {"device_code": "flow.code"})


class SignOnTest(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(1))
        cls.first = cls.nodes[0]
        digest = cls.first.json("auth", "token", "create")["authority_digest"]
        cls.access = ["--address", f"127.0.0.1:{cls.first.api_port}", "--ca-digest", digest]

    def tearDown(self):
        self.first.http("DELETE", "/v1/oidc/provider")
        for rule in self.first.api("GET", "/v1/oidc/trust-rules")["items"]:
            self.first.api("DELETE", f"/v1/oidc/trust-rules/{rule['name']}")

    def remote(self, *words, **options):
        return self.first.cli(*words, env=REMOTE, **options)

    def audit(self):
        return {(row.get("actor"), row["what"]) for row in self.first.json("audit", "ls")["items"]}

    def sessions(self):
        return [row["name"] for row in self.first.api("GET", "/v1/tokens")["items"] if "session" in row]

    def rejected(self, reply, text, status=401):
        self.assertEqual(reply[0], status, reply)
        self.assertIn(text, reply[1]["detail"])


class RealProvider(SignOnTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.origin = f"https://127.0.0.1:{cls.first.api_port}"
        users = {"anna": ["shop", "staff"], "bert": ["platform"], "carl": ["guests"]}
        cls.provider = cls.enterClassContext(Glewlwyd(users, [f"{cls.origin}/oidc/callback"]))

    def device_login(self, user, *words):
        command = [self.first.programs / "hivemind", *words, "--sso"]
        with subprocess.Popen(command, env=self.first.env | REMOTE, stderr=-1, stdout=-1, text=True) as login:
            try:
                self.assertIn(self.provider.url, login.stderr.readline())
                self.provider.approve(user, "hivemind", login.stderr.readline().split()[-1])
                return login.wait(120), login.stdout.read() + login.stderr.read()
            finally:
                login.kill()

    def browser_login(self, page, user):
        """Opens the settings, and completes whichever login page is shown until they appear."""
        # One script fills in the form and submits it. A form that appeared between two scripts would be sent empty.
        script = """(values => {
            const button = document.querySelector(
                "[data-test=sso-login], #loginbut, button[title='Continue to client application']");
            if (!button || button.used) return;
            for (const [name, text] of button.id === 'loginbut' ? Object.entries(values) : []) {
                const field = document.getElementById(name);
                Object.getOwnPropertyDescriptor(HTMLInputElement.prototype, 'value').set.call(field, text);
                field.dispatchEvent(new Event('input', {bubbles: true}));
            }
            button.used = true;
            button.click();
        })"""

        def step():
            page.run(f"{script}({json.dumps({'username': user, 'password': PASSWORD})})")
            assert page.has("sessions"), (page.run("location.href"), page.text("css body"), page.problems)
            return True

        page.open("about:blank")
        page.open(f"{self.origin}/#/settings/sso")
        eventually(step, "the settings", within=240)

    def test_the_cli_logs_in_with_the_device_flow(self):
        set_provider(self.first, self.provider, "--client-secret-stdin", stdin=CLIENT_SECRET + "\n")
        code, text = self.device_login("anna", "login", *self.access)
        self.assertEqual(code, 0, text)
        self.assertIn("as operator `oidc:anna@example.com`", text)
        self.remote("secret", "set", "key", stdin="value")
        self.remote("secret", "ls", "--namespace", "default", code=5)
        self.assertLessEqual({("oidc:anna@example.com", "login"), ("oidc:anna@example.com", "put")}, self.audit())

        self.assertIn("stored", set_provider(self.first, self.provider).stdout)
        self.remote("auth", "logout")
        self.assertIn("hivemind login --name default --sso", self.remote("app", "ls", code=4).stderr)
        code, text = self.device_login("carl", "login")
        self.assertEqual((code, "is in no group" in text), (5, True), text)

        shown = self.first.cli("auth", "oidc", "info", "-o", "json").stdout + self.first.log
        stored = b"".join(path.read_bytes() for path in self.first.data.rglob("*") if path.is_file())
        self.assertNotIn(CLIENT_SECRET.encode(), shown.encode() + stored)

    def test_the_web_ui_logs_in_with_pkce_and_shows_the_settings(self):
        page = self.enterContext(Page(self.first.directory))
        page.open("about:blank")
        page.call("Security.setIgnoreCertificateErrors", ignore=True)
        page.log_in(self.first)
        page.go("settings/sso")
        page.press("edit-oidc")
        page.fill_in({"issuer": self.provider.url, "client-id": "public"})
        page.fill_in({"mappings.0.group": "platform", "mappings.0.role": "admin"})
        page.press("css dialog [type=submit]")
        page.shows("oidc-provider", self.provider.url, "platform")
        page.press("add-trust")
        page.fill_in({"name": "ci", "issuer": self.provider.url, "audience": "a", "subject": "<b>job</b>"})
        page.press("css dialog [type=submit]")
        page.shows("trust-rules", "sub=<b>job</b>")

        page.open(f"{self.origin}/oidc/callback?code=forged&state=forged")
        page.shows("sso-login")
        page.shows("login", "not started in this browser tab")
        page.inspect("sso-login")
        self.provider.log_in("bert")("PUT", "/api/auth/grant/public", {"scope": "openid"})
        self.browser_login(page, "bert")
        page.shows("sessions", "oidc:bert@example.com", "admin")
        page.inspect("sso-settings")
        self.assertFalse(page.has("edit-oidc"))

        page.press("css #account")
        page.press("css dialog [type=submit]")
        page.shows("sso-login")
        self.assertEqual(self.sessions(), [])


class MockProvider(SignOnTest):
    def setUp(self):
        self.issuer = self.enterContext(MockIssuer())

    def test_a_ci_job_exchanges_its_token_once(self):
        trust(self.first, self.issuer)
        token = self.issuer.token()
        self.first.cli("login", *self.access, "--oidc-token-env", "ID", env={"ID": token})
        self.remote("secret", "set", "key", stdin="value")
        self.remote("secret", "ls", "--namespace", "default", code=5)
        self.assertIn(("ci:repo:acme/shop:main", "put"), self.audit())
        self.assertIn("already been used", self.remote("login", "--oidc-token-stdin", stdin=token, code=4).stderr)
        self.remote("login", "--oidc-token-env", "UNSET", code=2)

        trust(self.first, self.issuer)
        self.remote("app", "ls")
        self.first.cli("auth", "oidc", "trust", "rm", "ci")
        self.assertIn("has ended", self.remote("app", "ls", code=4).stderr)
        trust(self.first, self.issuer, "--claim", "ref=main", "--claim", "job.protected=true")
        self.rejected(exchange(self.first, self.issuer.token(ref="main", job={"protected": False})), "no trust", 403)
        (self.first.directory / "jwt").write_text(self.issuer.token(ref="main", job={"protected": True}))
        self.remote("context", "create", "job", *self.access, "--oidc-token-file", "jwt")
        self.remote("app", "ls", "--context", "job")
        trust(self.first, self.issuer, "--subject", "repo:acme/*", "--ttl", "1s")
        short = exchange(self.first, self.issuer.token())[1]["token"]
        eventually(lambda: https(self.first, "GET", "/v1/apps", token=short)[0] == 401, "the expiry")
        self.assertEqual(self.sessions(), [])
        self.assertNotIn(token.split(".")[2], self.first.log + self.first.cli("audit", "ls", "-o", "json").stdout)

    def test_bad_tokens_are_rejected_and_create_nothing(self):
        trust(self.first, self.issuer)
        set_provider(self.first, self.issuer)
        stranger, now = Key(self.issuer.directory), int(time.time())

        def token(**changes):
            return self.issuer.token(groups=["staff"], **changes)

        header, _, signature = token().split(".")
        for text, bad in [
            ("expired at", token(exp=now - 1)),
            ("not valid before", token(nbf=now + 500)),
            ("24 hours ago", token(iat=now - 90_000)),
            ("needs valid claims", token(exp=None)),
            ("needs valid claims", token(exp=1e300)),
            ("is unsigned", token(header={"alg": "none"})),
            ("algorithm `HS256`", token(header={"alg": "HS256"})),
            ("wrong audience `other`", token(aud="other")),
            ("issuer `https://other.test`", token(iss="https://other.test")),
            ("invalid signature", token(key=stranger, header={"kid": self.issuer.keys[0].id, "jwk": stranger.jwk})),
            ("invalid signature", f"{header}.{token().split('.')[1]}.{signature}"),
            ("malformed", "a.b.c"),
            ("malformed", f"{header}.{encode(b'[' * 20_000)}.{signature}"),
        ]:
            with self.subTest(text):
                self.rejected(exchange(self.first, bad), text)
                self.rejected(poll(self.first, self.issuer, bad), text)
        self.rejected(exchange(self.first, token(sub="repo:acme/shopping:main")), "no trust rule matches", 403)
        for party in ["other", ["other"]]:
            self.rejected(poll(self.first, self.issuer, token(azp=party)), "another client")
        self.rejected(poll(self.first, self.issuer, token(aud=["hivemind", "other"])), "wrong audience")
        self.assertEqual(self.sessions(), [])
        eventually(lambda: ("unknown", "refused") in self.audit(), "the rejections in the audit log")

        self.assertEqual(poll(self.first, self.issuer, good := token(aud=["hivemind", "b"], azp="hivemind"))[0], 201)
        self.rejected(poll(self.first, self.issuer, good), "already been used")
        self.issuer.user = {"sub": "another", "groups": ["platform"]}
        self.rejected(poll(self.first, self.issuer, self.issuer.token()), "in no group", 403)
        self.assertEqual(poll(self.first, self.issuer, self.issuer.token(sub="another"))[1]["session"]["role"], "admin")

    def test_the_name_may_come_from_userinfo(self):
        set_provider(self.first, self.issuer)

        def log_in(**claims):
            return poll(self.first, self.issuer, self.issuer.token(sub="7", **claims))

        self.issuer.user = {"sub": "7", "preferred_username": "anna"}
        self.assertEqual(log_in(groups="staff")[1]["session"]["name"], "oidc:anna")
        self.issuer.user = {"status": 503}
        self.assertEqual(log_in(groups="staff")[1]["session"]["name"], "oidc:7")
        self.rejected(log_in(), "HTTP status 503", 502)

    def test_a_request_names_the_client_once(self):
        self.issuer.discovery["token_endpoint_auth_methods_supported"] = ["client_secret_basic", "client_secret_post"]
        set_provider(self.first, self.issuer, "--client-secret-stdin", stdin="sesame")
        self.issuer.reply = {"error": "invalid_client"}
        self.rejected(https(self.first, "POST", "/v1/oidc/device/token", {"device_code": "a.b"}), "invalid_client")
        sent = [request for request in self.issuer.requests if request[0] == "/token_endpoint"]
        self.assertEqual(
            [(form.get("client_id"), form.get("client_secret"), header) for _, form, header in sent],
            [(None, None, "Basic " + base64.b64encode(b"hivemind:sesame").decode()), ("hivemind", "sesame", None)],
        )

    def test_the_device_flow_can_have_its_own_client(self):
        def sent_client():
            self.assertEqual(
                poll(self.first, self.issuer, self.issuer.token(aud="tv", groups="staff", name="a"))[0], 201
            )
            _, form, header = [request for request in self.issuer.requests if request[0] == "/token_endpoint"][-1]
            return form.get("client_id"), header and base64.b64decode(header.split()[1])

        set_provider(self.first, self.issuer, "--client-secret-stdin", "--device-client-id", "tv", stdin="web-secret")
        self.assertEqual(sent_client(), ("tv", None))
        self.rejected(poll(self.first, self.issuer, self.issuer.token(groups="staff")), "wrong audience")
        (file := self.issuer.directory / "secret").write_text("tv-secret\n")
        set_provider(self.first, self.issuer, "--device-client-id", "tv", "--device-client-secret-file", file)
        set_provider(self.first, self.issuer, "--device-client-id", "tv", "--ttl", "1h")
        self.assertEqual(sent_client(), (None, b"tv:tv-secret"))
        shown = self.first.json("auth", "oidc", "info")
        self.assertEqual((shown["has_secret"], shown["has_device_secret"]), (True, True))
        self.assertNotIn("-secret", json.dumps(shown))

    def test_roles_may_come_from_the_users_access_token(self):
        set_provider(self.first, self.issuer, "--groups-claim", "realm_access.roles")

        def log_in(**changes):
            claims = {"aud": "account", "azp": "hivemind", "realm_access": {"roles": ["staff"]}} | changes
            self.issuer.reply = {"id_token": self.issuer.token(), "access_token": self.issuer.token(**claims)}
            return https(self.first, "POST", "/v1/oidc/device/token", {"device_code": "flow.code"})

        self.assertEqual(log_in()[1]["session"]["role"], "viewer")
        for changes in [{"sub": "another"}, {"azp": "another"}, {"key": Key(self.issuer.directory, "ES256")}]:
            self.rejected(log_in(**changes), "in no group", 403)

    def test_a_browser_login_needs_its_state_and_nonce(self):
        set_provider(self.first, self.issuer)

        def post(path, **body):
            body["origin"] = "https://node.test"
            return https(self.first, "POST", path, body, headers={"X-Hivemind-Page": "1"})

        def finish(state, nonce):
            self.issuer.reply = {"id_token": self.issuer.token(groups="staff", nonce=nonce)}
            return post("/oidc/finish", flow=started["flow"], state=state, code="code")

        started = post("/oidc/start")[1]
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(started["url"]).query))
        self.rejected(finish("other", query["nonce"]), "not started in this browser tab")
        self.rejected(finish(query["state"], None), "wrong nonce")
        self.assertEqual(finish(query["state"], query["nonce"])[0], 204)
        self.rejected(finish(query["state"], query["nonce"]), "already been used")

    def test_a_session_cannot_outlast_itself(self):
        set_provider(self.first, self.issuer)
        session = poll(self.first, self.issuer, self.issuer.token(groups=["platform"]))[1]["session"]
        for method, path in [
            ("POST", "/v1/tokens"),
            ("POST", f"/v1/tokens/{session['id']}/rotate"),
            ("POST", "/v1/whoami/renew"),
            ("POST", "/v1/cluster/tokens"),
            ("PUT", "/v1/oidc/provider"),
            ("PUT", "/v1/oidc/trust-rules/mine"),
        ]:
            self.rejected(https(self.first, method, path, {}, session["token"]), "single sign-on session", 403)
        self.first.cli("auth", "token", "rotate", session["id"], code=7)
        self.first.cli("auth", "oidc", "set", "--off")
        set_provider(self.first, self.issuer)
        self.assertEqual(https(self.first, "GET", "/v1/apps", token=session["token"])[0], 401)

    def test_new_keys_of_the_issuer_work_immediately(self):
        trust(self.first, self.issuer)
        old, self.issuer.keys = self.issuer.keys[0], [Key(self.issuer.directory, "ES256")]
        self.assertEqual(exchange(self.first, token := self.issuer.token(jti=None))[0], 201)
        signed, signature = token.rsplit(".", 1)
        raw = base64.urlsafe_b64decode(signature + "==")
        mirrored = raw[:32] + (P256_ORDER - int.from_bytes(raw[32:])).to_bytes(32)
        for same in [signature, signature + "==", encode(mirrored)]:
            self.rejected(exchange(self.first, f"{signed}.{same}"), "already been used")
        self.rejected(exchange(self.first, self.issuer.token()[:-40]), "invalid signature")
        self.rejected(exchange(self.first, self.issuer.token(key=old)), "invalid signature")

    def test_a_narrowed_rule_narrows_the_git_sources_of_its_sessions(self):
        rule = ["--subject", "repo:acme/shop:*", "--role", "operator"]
        trust(self.first, self.issuer, *rule)
        session = exchange(self.first, self.issuer.token())[1]["token"]
        path, settings = "/v1/apps/site/source?namespace=shop", {"git": f"{self.issuer.url}/none.git"}
        self.addCleanup(self.first.http, "DELETE", path)
        self.assertEqual(https(self.first, "PUT", path, settings, session)[0], 201)
        # A namespace token may not use plain HTTP.
        trust(self.first, self.issuer, *rule, "--namespace", "shop")
        self.first.api("POST", "/v1/apps/site/source/sync?namespace=shop")
        eventually(lambda: "is paused" in json.dumps(self.first.api("GET", path).get("error")), "the paused source")

    def test_a_rule_of_any_issuer_must_name_an_owner(self):
        for flags in [
            "--subject repo:*:ref:refs/heads/main",
            "--subject repo:acme*",
            "--subject project_path:*/shop:*",
            "--claim ref=main --claim ref_protected=true",
            "--subject * --claim aud=hivemind --claim environment=prod",
        ]:
            self.assertIn("not name an organization", trust(self.first, self.issuer, *flags.split(), code=2).stderr)
        for flags in ["--subject repo:*:ref:main --claim repository_owner=acme", "--subject system:serviceaccount:a:*"]:
            trust(self.first, self.issuer, *flags.split())

    def test_the_audit_log_names_rules_and_only_verified_identities(self):
        trust(self.first, self.issuer)
        set_provider(self.first, self.issuer)
        self.rejected(poll(self.first, self.issuer, self.issuer.token(sub="forged")[:-40]), "invalid signature")
        self.rejected(poll(self.first, self.issuer, self.issuer.token(name="carl", groups="guests")), "no group", 403)
        self.rejected(exchange(self.first, self.issuer.token(sub="other")), "no trust rule", 403)
        wanted = {("unknown", "refused"), ("oidc:carl", "refused"), ("ci:other", "refused")}
        eventually(lambda: wanted <= self.audit(), "the rejections in the audit log")
        self.assertNotIn(("oidc:forged", "refused"), self.audit())
        self.assertIn("trust:ci", [row["name"] for row in self.first.json("audit", "ls")["items"]])

    def test_bad_settings_store_nothing(self):
        for flags in [["--role", "admin"], ["--subject", "*"], ["--subject", "repo:*/*"], ["--claim", "aud=hivemind"]]:
            self.assertIn("no condition", trust(self.first, self.issuer, *flags, code=2).stderr)
        for flags in [["--group", "a=admin:shop"], ["--group", "a=king"], ["--group", "a"], ["--ttl", "30d"]]:
            set_provider(self.first, self.issuer, *flags, code=2)
        self.issuer.discovery["issuer"] = "https://other.test"
        self.assertIn("another issuer", set_provider(self.first, self.issuer, code=1).stderr)
        private = self.enterContext(MockIssuer(tls=True))
        self.assertIn("--ca", set_provider(self.first, private, code=1).stderr)
        self.first.cli("auth", "oidc", "info", code=6)
        self.assertEqual(self.first.json("auth", "oidc", "trust", "ls")["items"], [])
        set_provider(self.first, private, "--ca-file", private.ca)

    def test_tokens_and_the_socket_work_while_the_provider_hangs_or_is_down(self):
        set_provider(self.first, self.issuer)
        session = poll(self.first, self.issuer, self.issuer.token(groups=["staff"]))[1]["session"]["token"]
        token = self.first.api("POST", "/v1/tokens", {})["token"]
        self.issuer.gate.clear()
        self.issuer.requests.clear()
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(https, self.first, "POST", "/v1/oidc/device")
            eventually(lambda: self.issuer.requests, "the request to the provider")
            self.assertEqual([https(self.first, "GET", "/v1/apps", token=t)[0] for t in (session, token)], [200, 200])
            self.issuer.__exit__()
            waiting.result()
        self.assertIn("is unreachable", self.remote("login", *self.access, "--sso", code=1).stderr)
        self.first.cli("auth", "oidc", "set", "--off")
