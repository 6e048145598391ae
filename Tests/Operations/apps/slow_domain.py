# SPDX-License-Identifier: Apache-2.0
"""Names below the cluster domain in every way to deploy, and what happens to them when the domain changes."""

import json

from app_templates import WIKI
from disasters import restore_command
from git_servers import Repository, compose
from nodes import NodeTest, eventually
from uploads import archive, upload

DOMAIN = "apps.example.com"
DEPLOY = ["deploy", "--image", "web:1", "--port", "8080"]
INGRESS = """apiVersion: apps/v1
kind: Deployment
metadata: {name: grafana}
spec:
  selector: {matchLabels: {app: grafana}}
  template:
    metadata: {labels: {app: grafana}}
    spec: {containers: [{name: grafana, image: "web:1", ports: [{containerPort: 3000}]}]}
---
apiVersion: v1
kind: Service
metadata: {name: grafana}
spec: {selector: {app: grafana}, ports: [{port: 3000}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: grafana}
spec:
  rules:
    - host: grafana
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: grafana, port: {number: 3000}}}}]}
"""


class Names(NodeTest):
    def setUp(self):
        self.one = self.node("--min-healthy", "0s", tls=True)
        self.one.cli("cluster", "set", "--domain", DOMAIN)

    def hosts(self):
        """The namespace of each route, by its domain without the cluster's."""
        routes = self.one.api("GET", "/v1/routes")["items"]
        return {route["domain"].replace(DOMAIN, "*"): route["namespace"] for route in routes}

    def up(self, *flags, routes=None, **options):
        keys = {"expose": [8080]} | ({"x-hivemind": {"routes": routes}} if routes else {})
        (self.one.directory / "compose.yaml").write_text(compose(top={"name": "shop"}, **keys)["compose.yaml"])
        return self.one.cli("up", *flags, **options)

    def tenant(self, namespace):
        token = self.one.json("auth", "token", "create", "--role", "operator", "--namespace", namespace)["token"]
        return {"HIVEMIND_SERVER": f"https://127.0.0.1:{self.one.api_port}", "HIVEMIND_TOKEN": token}

    def test_bad_settings_are_rejected(self):
        for domain in ("https://a.example", "*.a.example", "a.example:443", "10.0.0.1", "apps", "a_b.example", "a..b"):
            self.one.cli("cluster", "set", "--domain", domain, code=2)
            self.assertEqual(self.one.http("PATCH", "/v1/cluster", {"domain": domain})[0], 400, domain)
        self.one.cli("cluster", "set", "--no-domain", "--serve-ui", code=7)
        self.one.cli("deploy", "caddy", "--image", "web:1", "--port", "443:443")
        self.assertIn("publishes port 443", self.one.cli("cluster", "set", "--serve-ui", code=7).stderr)
        self.assertEqual(self.one.json("cluster", "status")["domain"], DOMAIN)

    def test_compose_files_uploads_and_the_api_name_a_host(self):
        self.up()
        self.assertEqual(self.hosts(), {})
        self.up("--route", "--domain", "store")
        self.assertEqual(self.hosts(), {"shop.*": "default", "store.*": "default"})
        self.up(routes=["www", {"domain": "www/api", "strip_path": True}])
        self.assertEqual(self.hosts().keys(), {"shop.*", "store.*", "www.*"})
        self.assertIn(
            "up to date", self.up("--dry-run", routes=["www", {"domain": "www/api", "strip_path": True}]).stdout
        )
        self.assertIn("listed twice", self.up(routes=["www", f"www.{DOMAIN}"], code=2).stderr)
        self.assertIn("reserved", self.up(routes=["hivemind/admin"], code=7).stderr)
        status, reply = upload(self.one, "blog", archive(compose(expose=[8080])), "domain=news")
        self.assertEqual(status, 202, reply)
        self.assertEqual(
            self.one.api("PUT", "/v1/routes/docs", {"app": "shop", "port": 80})["domain"], f"docs.{DOMAIN}"
        )
        self.assertEqual(self.one.api("PUT", "/v1/routes/exact.", {"app": "shop", "port": 80})["domain"], "exact")
        names = {"shop.*", "store.*", "www.*", "news.*", "docs.*", "exact"}
        eventually(lambda: self.hosts().keys() == names, "the routes")

    def test_the_host_of_an_ingress_is_exact(self):
        self.one.cli("import", "kube", "-", stdin=INGRESS)
        self.assertEqual(self.hosts(), {"grafana": "default"})

    def test_equal_app_names_get_different_domains_and_keep_them(self):
        self.one.cli(*DEPLOY, "shop", "--route")
        team = self.tenant("team")
        taken = self.one.cli(*DEPLOY, "shop", "--domain", "shop", "--namespace", "team", env=team, code=7).stderr
        self.assertIn("belongs to another namespace", taken)
        self.one.cli(*DEPLOY, "shop", "--route", "--namespace", "team", env=team)
        self.one.cli(*DEPLOY, "hivemind", "--route")
        self.assertEqual(self.hosts(), {"shop.*": "default", "shop-team.*": "team", "hivemind-default.*": "default"})
        self.one.cli("route", "rm", "shop", "--yes")
        self.one.cli(*DEPLOY, "shop", "--route", "--namespace", "team", env=team)
        self.assertNotIn("shop.*", self.hosts())

    def test_a_limited_token_takes_neither_the_name_of_the_ui_nor_all_names(self):
        team = self.tenant("team")
        self.one.cli(*DEPLOY, "shop", "--namespace", "team", env=team)
        add = ["route", "add", "--app", "shop", "--namespace", "team"]
        for name in ("hivemind", f"HiveMind.{DOMAIN}.", f"hivemind.{DOMAIN}/page", f"hivemind.{DOMAIN}#cookie"):
            self.assertIn("reserved", self.one.cli(*add, name, env=team, code=7).stderr)
        self.one.cli(*DEPLOY, "bank", "--route")
        for name in (DOMAIN, f"*.{DOMAIN}", f"www.bank.{DOMAIN}", f"*.bank.{DOMAIN}"):
            self.one.cli(*add, name, env=team, code=5)
        for name in ("own", f"*.own.{DOMAIN}"):
            self.one.cli(*add, name, env=team)
        self.one.cli("cluster", "set", "--serve-ui", env=team, code=5)
        self.one.cli(*add, "hivemind.other.example", env=team)
        refused = self.one.cli("cluster", "set", "--domain", "other.example", "--serve-ui", code=7).stderr
        self.assertIn("namespace `team` has a route for that name", refused)
        self.assertEqual(self.one.json("cluster", "status")["domain"], DOMAIN)

    def test_a_template_is_public_only_on_request(self):
        folder = self.one.directory / "templates"
        folder.mkdir()
        (folder / "wiki.yaml").write_text(WIKI)
        self.one.cli("template", "source", "add", "team", folder)
        for name, flags in {"private": [], "notes": ["--route"], "wiki": ["--domain", "docs"]}.items():
            self.one.cli("template", "deploy", "wiki", "--name", name, *flags)
        self.one.cli("template", "deploy", "wiki", "--name", "wiki")
        self.assertEqual(self.hosts().keys(), {"notes.*", "docs.*"})
        self.assertIn(f'"ORIGIN": "https://docs.{DOMAIN}"', json.dumps(self.one.api("GET", "/v1/apps/wiki")))

    def test_previews_are_named_after_their_app_and_branch(self):
        repository = self.keep(Repository())
        repository.push(compose(ports=["8080"]))
        repository.push({}, branch="hivemind")
        source = ["app", "source", "set", "shop"]
        self.one.cli("secret", "set", "hook", stdin="open sesame")
        self.one.cli(*source, "--git", repository.url, "--every", "1s", "--webhook-secret", "hook")
        self.assertEqual(self.hosts(), {})
        self.one.cli(*source, "--route", "--previews")
        eventually(lambda: self.hosts().keys() == {"shop.*", "shop-hivemind.*"}, "the preview")
        self.one.cli("cluster", "set", "--serve-ui")
        info = self.one.cli("app", "source", "info", "shop").stdout
        self.assertIn(f"https://hivemind.{DOMAIN}/v1/apps/shop/source/webhook", info)
        self.assertIn("route acme", info)
        self.one.cli(*source, "--preview-domain", "preview")
        eventually(lambda: self.hosts().keys() == {"shop.*", "hivemind.preview.*"}, "the new name")
        self.one.cli(*source, "--no-previews")
        eventually(lambda: self.hosts().keys() == {"shop.*"}, "the preview's removal")

    def test_routes_keep_their_names_until_the_next_deploy(self):
        self.up(routes=["www"])
        self.one.cli("cluster", "set", "--serve-ui")
        done = self.one.cli("cluster", "set", "--domain", "new.example.com")
        self.assertIn("1 route keeps its name", done.stderr)
        self.assertIn("https://hivemind.new.example.com", done.stdout)
        self.assertEqual(self.hosts().keys(), {"www.*"})
        self.up(routes=["www"])
        self.assertEqual(self.hosts().keys(), {"www.new.example.com"})
        self.one.cli("rollback", "shop")
        self.assertEqual(self.hosts().keys(), {"www.*"})
        self.assertNotIn("ui_url", self.one.json("cluster", "set", "--no-domain"))
        self.assertFalse(self.one.json("cluster", "set", "--domain", DOMAIN)["serve_ui"])

    def test_a_restore_brings_the_domain_back_unless_the_new_cluster_has_one(self):
        self.one.cli(*DEPLOY, "shop", "--route")
        self.one.cli("cluster", "set", "--serve-ui")
        link = self.one.json("ui", "--public")
        self.assertIn("route acme", link["warning"]["hint"])
        target = self.one.directory / "target"
        code = self.one.json("cluster", "backup", "--to", target)["recovery_code"]
        self.one.stop()
        for own in (None, "new.example.com"):
            new = self.node("--min-healthy", "0s")
            if own:
                new.cli("cluster", "set", "--domain", own)
            new.cli(*restore_command(new, target, code), "--force")
            cluster = new.json("cluster", "status")
            self.assertEqual((cluster["domain"], cluster["serve_ui"]), (own or DOMAIN, not own))
            self.assertEqual([route["domain"] for route in new.json("route", "ls")["items"]], [f"shop.{DOMAIN}"])
            new.stop()
