# SPDX-License-Identifier: Apache-2.0
"""Custom resources with real containers, in Chromium, and at their limits."""

import glob
import json
from concurrent.futures import ThreadPoolExecutor

from models.test_model_views import MARKUP, Page
from nodes import NodeTest, eventually

from kubernetes import schema_cases
from kubernetes.test_resources import EXAMPLE, watching, website


class SlowResources(NodeTest):
    def defined(self, node):
        node.cli("resource", "kind", "create", "-f", EXAMPLE / "website-crd.yaml")
        return node

    def test_the_example_operator_runs_as_an_app_with_an_identity(self):
        cluster = self.real_cluster(1)
        node, image = self.defined(cluster[0]), cluster.import_image()
        node.cli("config", "set", "website-operator", "--file", EXAMPLE / "website_operator.py")
        # The demo image has no Python, so the container uses this machine's.
        paths = ["/usr", "/lib", *glob.glob("/lib64")]
        python = [word for path in paths for word in ("-v", f"{path}:{path}:ro")]
        script = ["--config", "website-operator:/operator/main.py", "--", "/usr/bin/python3", "/operator/main.py"]
        node.cli("deploy", "website-operator", "--image", image, "--identity", "operator", *python, *script)
        node.cli("resource", "apply", "-f", "-", "--namespace", "other", stdin=json.dumps(website("far", image=image)))
        for generation, replicas in [(1, 1), (2, 2)]:
            node.cli("resource", "apply", "-f", "-", stdin=json.dumps(website("blog", image=image, replicas=replicas)))
            ready = {"phase": "Ready", "observedGeneration": generation}
            eventually(
                lambda ready=ready: node.json("resource", "get", "site/blog").get("status") == ready, "a ready site"
            )
        self.assertEqual(node.api("GET", "/v1/apps/site-blog")["replicas"]["ready"], 2)
        self.assertIn("hello", node.cli("exec", "website-operator", "--", "wget", "-qO-", "site-blog:8080").stdout)
        self.assertNotIn("status", node.api("GET", "/v1/resources/websites/far?namespace=other"))
        node.cli("resource", "delete", "website", "blog", "--cascade", "foreground", "--yes")
        self.assertEqual(
            [node.http("GET", f"/v1/{path}")[0] for path in ("apps/site-blog", "configs/sites/blog")], [404, 404]
        )

    def test_a_new_leader_finishes_a_deletion(self):
        cluster = self.cluster()
        node = self.defined(cluster.followers()[0])
        node.api("PUT", "/v1/resources/websites/n0", website("n0", image="x"))
        for n in range(1, 60):
            site = website(f"n{n}", image="x")
            site["metadata"]["ownerReferences"] = [{"kind": "Website", "name": f"n{n - 1}"}]
            node.api("PUT", f"/v1/resources/websites/n{n}", site)
        leader = cluster.leader()
        node.api("DELETE", "/v1/resources/websites/n0")
        leader.kill()
        eventually(lambda: node.api("GET", "/v1/resources/websites")["items"] == [], "the chain to go")

    def test_a_watch_that_is_too_far_behind_must_list_again(self):
        node = self.defined(self.node())
        first = node.api("PUT", "/v1/resources/websites/a", website("a", image="x"))["metadata"]["resourceVersion"]
        with ThreadPoolExecutor(4) as pool:
            list(
                pool.map(
                    lambda n: node.api("PUT", f"/v1/resources/websites/s{n}", {"spec": {"image": "x"}}), range(1000)
                )
            )
        with watching(node, f"/v1/resources/websites?watch=true&after={first}") as events:
            self.assertEqual(len({next(events)["object"]["metadata"]["name"] for _ in range(1000)}), 1000)
        node.api("DELETE", "/v1/resources/websites/a")
        self.assertIn(
            "list the resources again", node.cli("resource", "watch", "websites", "--after", first, code=1).stderr
        )

    def test_the_history_keeps_fewer_large_changes(self):
        node = self.defined(self.node())
        written = [
            node.api("PUT", "/v1/resources/websites/b", {"spec": {"image": "x" * n}}) for n in range(13_000, 13_066)
        ]
        versions = [site["metadata"]["resourceVersion"] for site in written]
        with watching(node, f"/v1/resources/websites?watch=true&after={versions[1]}") as events:
            self.assertEqual([next(events)["object"] for _ in range(64)], written[2:])
        self.assertEqual(node.http("GET", f"/v1/resources/websites?watch=true&after={versions[0]}")[0], 410)

    def test_the_validator_agrees_with_jsonschema_and_ends_in_time(self):
        node = self.defined(self.node())
        self.assertEqual(schema_cases.compare(node, range(100, 200), 12)[0][:3], [])
        node.api("PUT", "/v1/resource-definitions/texts", {"kind": "Text", "schema": {"pattern": "(a?){3000}b"}})
        self.assertIn("takes too long", node.http("PUT", "/v1/resources/texts/t", {"spec": "a" * 200_000})[1]["detail"])

    def test_the_web_ui_shows_and_deletes_resources(self):
        node = self.defined(self.cluster(1)[0])
        page = self.enterContext(Page(node.directory))
        page.log_in(node)
        page.go("resources")
        page.shows("css #main", "No resources of Website yet")
        node.api(
            "PUT", "/v1/resources/websites/blog", {"metadata": {"labels": {"tier": "web"}}, "spec": {"image": MARKUP}}
        )
        node.api("PUT", "/v1/resources/websites/blog/status", {"status": {"phase": "Ready"}})
        node.cli("deploy", "site-blog", "--image", "nginx", "--no-wait")
        node.cli("resource", "own", "website/blog", "--app", "site-blog")
        page.shows("css #main", "blog", "Website", "Ready", "tier=web")
        page.inspect("resources")
        page.go("resources/websites.example.com/default/blog")
        page.shows("drawer", "site-blog", "example.com/v1", MARKUP)
        page.inspect("resource")
        page.press("delete")
        page.fill("css dialog input", "blog")
        page.press("css dialog [type=submit]")
        eventually(lambda: node.http("GET", "/v1/apps/site-blog")[0] == 404, "the owned app to go")
        self.assertEqual(page.problems, [])
