# SPDX-License-Identifier: Apache-2.0
"""One commit on its way from a preview to production, on three real nodes."""

import shutil

from git_servers import Repository
from nodes import NodeTest, eventually
from page.support import IsolatedPageTest, in_row

COMPOSE = """name: shop
services:
  web:
    build: .
    restart: always
    stop_grace_period: 0s
    environment: {WORD: "${WORD}"}
    x-hivemind: {routes: [{domain: shop, port: 8080}]}
"""
# Each build gives another image, so equal digests show that nothing was built again.
DOCKERFILE = """FROM scratch
COPY busybox /busybox
COPY index.html /site/
RUN ["/busybox", "cp", "/proc/sys/kernel/random/uuid", "/site/build"]
CMD ["/busybox", "httpd", "-f", "-p", "8080", "-h", "/site"]
"""


class Promotion(NodeTest):
    def test_production_runs_the_digest_that_staging_tested(self):
        nodes = self.real_cluster(3, "--min-healthy", "1s")
        one, repository = nodes[0], self.keep(Repository(nodes.network.gateway))
        one.cli("cluster", "set", "--domain", "apps.test")

        def ci(*flags):
            made = one.json("auth", "token", "create", "--role", "operator", *flags)
            env = {"HIVEMIND_SOCKET": "", "HIVEMIND_SERVER": f"{nodes[1].address}:{nodes[1].api_port}"}
            env |= {"HIVEMIND_TOKEN": made["token"], "HIVEMIND_CA_DIGEST": made["authority_digest"]}
            compose = repository.work / "compose.yaml"
            return lambda *words, **options: one.cli(
                "up", "-f", compose, *words, env=env | {"GITHUB_SHA": commit}, timeout=300, **options
            )

        def page(host, path=""):
            flags = ["-skf", "--noproxy", "*", "--resolve", f"{host}.apps.test:443:{nodes[2].address}"]
            return one.run("curl", *flags, f"https://{host}.apps.test/{path}", code=None).stdout

        def service(namespace):
            return one.api("GET", f"/v1/apps/shop?namespace={namespace}")["services"][0]

        shutil.copy(shutil.which("busybox"), repository.work)
        files = {"compose.yaml": COMPOSE, "Dockerfile": DOCKERFILE, "index.html": "old"}
        files |= {".env.staging": "WORD=trial\n", ".env.production": "WORD=live\n"}
        repository.push(files | {"compose.production.yaml": "services: {web: {deploy: {replicas: 3}}}"})
        source = ["app", "source", "set", "shop", "--environment", "staging"]
        one.cli(*source, "--git", repository.url, "--every", "1s", "--previews", "--preview-env", "WORD=x", timeout=300)
        commit = repository.push({"index.html": "new"}, branch="cart")

        def preview():
            found = one.api("GET", "/v1/apps/shop/source?namespace=staging")["previews"]
            assert page("shop-staging-cart") == "new", (found, one.cli("route", "ls").stdout)
            return True

        eventually(preview, "the preview")
        self.assertEqual(page("shop-staging"), "old")
        one.cli("app", "source", "rm", "shop", "--namespace", "staging", "--yes")

        ci("--namespace", "staging")("--environment", "staging", "--yes")
        eventually(lambda: page("shop-staging") == "new", "staging")
        promote = ["--environment", "production", "--images-from", "staging"]
        self.assertIn("cannot take the images", ci("--namespace", "production")(*promote, code=5).stderr)
        (repository.work / "index.html").write_text("untested")
        ci()(*promote)
        self.assertEqual(service("production")["image_digest"], service("staging")["image_digest"])
        self.assertEqual(service("production")["spec"]["environment"], {"WORD": "live"})
        eventually(lambda: page("shop") == "new", "production")
        self.assertEqual(page("shop", "build"), page("shop-staging", "build"))
        history = one.cli("app", "history", "shop", "--namespace", "production").stdout
        self.assertRegex(history, rf"{commit[:12]}.*images from staging")

        one.cli("app", "rm", "shop", "--namespace", "staging", "--yes")
        one.cli("image", "prune", "--all", "--yes")
        one.cli("scale", "shop", "5", "--namespace", "production")
        self.assertEqual(page("shop"), "new")


class WebUI(IsolatedPageTest):
    def test_an_app_is_listed_once_and_promoted(self):
        compose = self.one.directory / "compose.yaml"
        for name, tag in (("production", 1), ("staging", 2)):
            compose.write_text(f"name: shop\nservices: {{web: {{image: 'web:{tag}', environment: [WORD={name}]}}}}")
            self.one.cli("up", "--environment", name, env={"GITHUB_SHA": f"{tag}" * 40})
        self.page.go("apps")
        self.page.until(lambda: len(self.page.texts("main [data-row]")) == 1, "one row")
        self.page.go("apps/staging/shop")
        self.page.shows("environments", "staging", "production", "1111111", "2222222")
        self.page.inspect("environments")
        self.page.press(in_row("staging", "promote-images"))
        self.page.shows("css dialog", "web:2")
        self.page.press("confirm")
        self.page.shows("environments", "Images from staging")
        spec = self.one.api("GET", "/v1/apps/shop?namespace=production")["services"][0]["spec"]
        self.assertEqual((spec["image"].partition("@")[0], spec["environment"]), ("web:2", {"WORD": "production"}))
