# SPDX-License-Identifier: Apache-2.0
"""The web UI's Models, Weights and Library views and its cluster selector, in Chromium against a mock hub.

Set HIVEMIND_SCREENSHOTS=DIR to save a picture of each view.
"""

import threading
from pathlib import Path
from unittest import mock

from hubs import ControlPlane, connect
from nodes import Cluster, NodeTest, eventually
from page import support
from page.support import MARKUP, selector

from models.model_hub import CHAT, EMBEDDING, GATED, GGUF, IMAGE, TOKEN, ModelHub, model

# A reply has no `check` if the node misses its deadline.
LATE_ANSWERS = """(real => {
  const checks = [undefined, { is_over: false, checked_bytes: 0, damaged: [] }, undefined, undefined];
  window.fetch = async (address, options) => {
    const answer = await real(address, options);
    if (!address.startsWith('/v1/weights/late?') || !checks.length) return answer;
    const weights = await answer.json();
    weights.volumes[0].check = checks.shift();
    return new Response(JSON.stringify(weights), { headers: answer.headers });
  };
})(window.fetch)"""


class Page(support.Page):
    def cards(self):
        return self.text("css [data-test=library-card] b").split()

    def requests(self):
        return self.run("performance.getEntriesByType('resource').map(e => e.name).filter(n => n.includes('/v1/'))")


class ModelViews(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.hub = cls.enterClassContext(ModelHub())
        cls.hub.models["acme/markup"] = model({f"{MARKUP}.safetensors": b"m"}, task=MARKUP, license=MARKUP)
        cls.hub.models["acme/halves"] = model({"a.safetensors": b"a" * 4096, "b.safetensors": b"b" * 4096})
        cls.nodes = cls.enterClassContext(Cluster(1, "--min-healthy", "100ms"))
        cls.first = cls.nodes[0]
        cls.first.api("PUT", "/v1/hub/settings", {"endpoint": cls.hub.url, "sync_interval": "off"})
        cls.page = cls.enterClassContext(Page(cls.first.directory))

    def setUp(self):
        self.page.log_in(self.first)

    def tearDown(self):
        self.hub.status = None
        self.hub.downloads.set()
        problems, self.page.problems = self.page.problems, []
        self.assertEqual(problems, [])

    def install(self, name):
        # Not Q4: one test holds its download, and a file that the cluster has is copied instead.
        self.first.cli("model", "install", GGUF, "--name", name, "--include", "*Q8*")

    def definition(self, name, weights):
        return f"name: {name}\nruntime: llama.cpp\nweights: {weights}\nfile: tiny-Q8_0.gguf\ncontext: 512\n"

    def serve(self, name):
        self.install(f"{name}-files")
        self.first.cli("model", "apply", "--no-wait", "-f", "-", stdin=self.definition(name, f"{name}-files"))
        self.addCleanup(self.first.http, "DELETE", f"/v1/apps/{name}")

    def test_a_model_is_found_installed_verified_and_deployed(self):
        page, asked = self.page, len(self.hub.requests)
        page.keys("gl")
        page.shows("library-card")
        page.inspect("library")
        self.assertEqual(self.hub.requests[asked:], [], "opening the Library must not contact the hub")
        page.key("/", 191)
        page.call("Input.insertText", text="tiny")
        page.settle()
        page.key("Enter", 13)
        page.shows("library", "4 models from the hub")
        page.fill("task", "text-generation")
        self.assertEqual(page.cards(), [CHAT, GGUF])
        page.fill("task", "")
        page.press("css [name=isCompatible]")
        eventually(lambda: IMAGE not in page.cards() and EMBEDDING in page.cards(), "only compatible models")

        page.press("css [data-test=library-card][href$=GGUF]")
        page.shows("drawer", "apache-2.0", "tiny-Q8_0.gguf", "without a GPU")
        page.inspect("library-model")
        page.press("take-model")
        self.assertEqual(page.value("include"), "tiny-Q4_K_M.gguf")
        page.fill("name", "tiny")
        page.inspect("install")
        self.hub.downloads.clear()
        page.press("confirm")
        page.shows("drawer", "Downloading")
        self.hub.downloads.set()
        page.press("verify")
        page.shows("verification", "Verified 1 file")
        page.inspect("weights-details")

        page.press("deploy-weights")
        self.assertIn("runtime: llama.cpp", page.value("definition"))
        page.press("confirm")
        page.shows("report", "fits on node1")
        page.inspect("deploy")
        self.assertEqual(self.first.http("GET", "/v1/apps/tiny")[0], 404, "validation changes nothing")
        self.addCleanup(self.first.http, "DELETE", "/v1/apps/tiny")
        page.press("confirm")
        page.shows("drawer", "1 of 1 replica ready")
        page.inspect("model")
        for tab, name, text in [("config", "model-spec", "tiny-Q4_K_M.gguf"), ("events", "timeline", "was deployed")]:
            page.press(f"tab-{tab}")
            page.shows(name, text)
            page.inspect(f"model-{tab}")
        page.press("tab-logs")
        page.shows("css .lines p")
        page.press("log-clear")
        page.shows("drawer", "Cleared")
        self.assertFalse(page.has("css .lines p"))
        page.inspect("model-logs")
        page.press("validate-served")
        page.shows("validation", "All checks passed", "is ready")

    def test_views_follow_changes_made_elsewhere(self):
        page = self.page
        page.go("models")
        page.shows("css #main", "No models are served")
        self.serve("live")
        row = 'css [data-row="default/live"]'
        page.shows(row, "Running")
        page.inspect("models")
        self.first.cli("model", "deactivate", "live")
        page.shows(row, "Inactive")
        page.press("activate-model")
        page.shows(row, "Running")
        page.go("")
        page.shows("tile-active-model", "live", "running")
        self.first.api("POST", "/v1/hub/refresh", {"top": True})
        page.shows("tile-hub-cache", f"\n{self.first.api('GET', '/v1/hub/cache')['count']}\n", "updated")
        page.inspect("overview")

        page.go("weights")
        page.shows('css [data-row="default/live-files"]', "Ready", "live")
        row, files = 'css [data-row="default/late"]', threading.Semaphore(0)
        with mock.patch.object(self.hub.downloads, "wait", files.acquire):
            self.first.api("POST", "/v1/weights", {"model": "acme/halves", "name": "late"})
            page.shows(row, "Downloading 0 %")
            files.release()
            page.shows(row, "Downloading 50 %")
            page.inspect("weights")
            files.release()
        page.shows(row, "Ready", "never")
        self.first.api("DELETE", "/v1/weights/late")
        eventually(lambda: not page.has(row), "the row to disappear")

        # With the clock a minute ahead, a view that polls would send a request when it is drawn.
        def is_quiet():
            before = page.requests()
            page.run("(now => { Date.now = () => now() + 60000; })(Date.now)")
            for place in ["models", "library", "", "weights"]:
                page.go(place)
            # The overview does poll the age of the backups, which changes without an event.
            return all("/v1/events" in name or "/v1/risks" in name for name in page.requests()[len(before) :])

        eventually(is_quiet, "the views to send no requests", within=30)

    def test_a_verification_shows_its_result_although_the_node_answers_late(self):
        page = self.page
        self.install("late")
        self.addCleanup(self.first.http, "DELETE", "/v1/weights/late")
        page.go("weights")
        page.run(LATE_ANSWERS)
        page.press('css [aria-label="Verify late"]')
        page.shows("verification", "Verified 1 file")

    def test_a_damaged_file_is_reported_and_downloaded_again(self):
        page = self.page
        self.install("damaged")
        volume = self.first.api("GET", "/v1/weights/damaged")["volumes"][0]["volume"]
        file = Path(self.first.api("GET", f"/v1/volumes/{volume}")["path"], "tiny-Q8_0.gguf")
        file.write_bytes(b"x" * 8192)
        page.go("weights")
        page.press('css [aria-label="Verify damaged"]')
        page.shows("drawer", "damaged or missing", "tiny-Q8_0.gguf")
        page.inspect("weights-damaged")
        page.press("retry-weights")
        eventually(lambda: file.read_bytes() == b"8" * 8192, "the file to be repaired")
        page.shows("css aside .title", "Ready")
        self.assertNotIn("damaged or missing", page.text("drawer"))
        page.press("delete")
        page.fill("type-name", "damaged")
        page.press("confirm")
        eventually(lambda: self.first.http("GET", "/v1/weights/damaged")[0] == 404, "the weights to be deleted")

    def test_a_bad_definition_is_not_deployed_and_a_model_is_replaced_only_after_a_warning(self):
        page = self.page
        self.serve("old")
        self.first.cli("deploy", "web", "--image", "example/web:1")
        page.go("models")
        page.press("deploy-model")
        for text, error in [
            ("name: [", "model.yaml"),
            (self.definition("new", "old-files") + f'"{MARKUP}": 1', f"{MARKUP} is not a valid key"),
            (self.definition("new", "absent"), "absent"),
            (self.definition("new", "old-files") + "resources: {gpus: 1}", "GPU"),
            (self.definition("web", "old-files"), "is not a model"),
        ]:
            page.fill("definition", text)
            page.press("confirm")
            page.shows("report", "failed", error)
        self.assertEqual(self.first.http("GET", "/v1/apps/new")[0], 404)
        self.assertEqual(self.first.api("GET", "/v1/apps/web")["release"], 1)
        page.fill("definition", self.definition("old", "old-files").replace("512", "1024"))
        page.press("confirm")
        page.shows("replaces", "already exists")
        self.assertEqual(self.first.api("GET", "/v1/apps/old")["release"], 1)
        page.press("confirm")
        page.shows("drawer", "Version\n2")

    def test_hub_text_stays_text_and_a_hub_error_is_shown(self):
        page = self.page
        page.go("library")
        page.fill("model-words", "markup")
        page.press("search-models")
        page.shows("library-card", "acme/markup")
        page.press("library-card")
        page.shows("drawer", f"{MARKUP}.safetensors")
        self.assertFalse(page.has("css img"))
        page.key("Escape", 27)
        # Closing the drawer moves the focus, which would take the typed text elsewhere.
        page.lacks("drawer")
        page.settle()
        self.hub.status = 503
        page.fill("model-words", "unseen")
        page.press("search-models")
        page.shows("css #main .note.bad", "503")

    def test_a_stored_token_opens_a_gated_model(self):
        page = self.page
        page.go(f"library/{GATED}")
        page.shows("css aside .note.bad", "gated")
        page.go("settings/hub")
        page.press("change-hub")
        page.fill("hub-token", TOKEN)
        page.inspect("hub-form")
        page.press("confirm")
        page.shows("settings-hub", "stored")
        page.inspect("hub-settings")
        self.assertNotIn(TOKEN, page.run("document.body.outerHTML + JSON.stringify(localStorage)"))
        page.go(f"library/{GATED}")
        page.shows("drawer", "llama3")
        page.go("settings/hub")
        page.press("change-hub")
        page.press("css [name=deletesToken]")
        page.press("confirm")
        page.shows("settings-hub", "none", self.hub.url)

    def test_a_viewer_can_only_read_and_validate(self):
        page = self.page
        self.serve("seen")
        token = self.first.api("POST", "/v1/tokens", {"name": "v", "role": "viewer", "namespace": "default"})
        page.run("window.isOld = true")
        page.press("account")
        page.press("confirm")
        # A request that fails after the logout shows the login form before the reload, which would empty it.
        page.until(lambda: page.run("!window.isOld"), "the reload")
        page.fill("token", token["token"])
        page.press("log-in")
        page.shows("tile-active-model", "seen")
        asked = len(self.hub.requests)
        for place, text, allowed in [
            ("models/default/seen", "llama.cpp", {"Validate"}),
            ("weights/default/seen-files", "tiny-Q8_0.gguf", set()),
            (f"library/{GGUF}", "requires the operator role", set()),
            ("settings/hub", self.hub.url, set()),
        ]:
            page.go(place)
            page.shows("css body", text)
            page.lacks("css .wait")
            self.assertEqual(set(page.texts(":is(main, aside) button > span")) - {"Actions"}, allowed, place)
            self.assertFalse(page.has("css .note.bad"), place)
        self.assertEqual(self.hub.requests[asked:], [])
        page.go("models")
        page.press("validate-definition")
        page.fill("definition", self.definition("other", "seen-files"))
        page.press("confirm")
        page.shows("report", "Valid", "requires the operator role")

    def test_the_selector_switches_between_clusters(self):
        page, other = self.page, self.node(name="faraway")
        link, home = other.json("ui", "--no-open")["url"], page.run("location.origin")
        page.press("cluster")
        page.fill("cluster-address", "javascript:alert(1)")
        page.press("confirm")
        page.shows("clusters", "must be an http or https URL")
        page.fill("cluster-name", MARKUP)
        page.fill("cluster-address", link)
        page.press("confirm")
        page.shows("other-cluster", MARKUP)
        page.press("rename-cluster")
        page.fill("cluster-name", "production")
        page.press("confirm")
        page.shows("cluster", "production")
        page.inspect("clusters")

        page.log_in(other)
        page.open(home)
        page.shows("cluster", "production")
        page.press("cluster")
        page.press("other-cluster")
        page.shows("css #place", "faraway")
        page.press("cluster")
        page.press("add-previous")
        page.press("confirm")
        page.shows("other-cluster", "production")
        page.press("other-cluster")
        page.shows("css #place", "node1")
        page.press("cluster")
        page.press("remove-cluster")
        eventually(lambda: not page.has("other-cluster"), "the entry to be removed")

    def test_the_selector_shows_the_fleet_name_and_links_to_the_hub(self):
        page, other, hub = self.page, self.node(), self.enterContext(ControlPlane())
        connect(other, hub.url, hub.TOKEN, name="edge-7")
        page.log_in(other)
        page.shows("cluster", "edge-7")
        page.press("cluster")
        page.shows("fleet-hub")
        self.assertEqual(page.run(f"document.querySelector({selector('fleet-hub')}).href"), f"{hub.url}/")
