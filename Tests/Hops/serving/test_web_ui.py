# SPDX-License-Identifier: Apache-2.0
"""The store's web UI in a real browser. HOPS_SCREENSHOTS names a directory for pictures of the pages."""

import json
import os
import random
from pathlib import Path

from support import HopsTest, wait_until

# isort: split
from browser import Browser

HOSTILE = "<img src=x onerror=window.hit=1><script>window.hit=1</script>"
KEY = "read-key-0123456789"


class WebUITests(HopsTest):
    def fill_store(self):
        generator = random.Random(1)
        features = "id:bigint,city:string,amount:double,fraud:boolean"
        self.hops("fg", "create", "orders", "--primary-key", "id", "--features", features, "--description", HOSTILE)
        cities = ["Oslo", "Lima", "Lima", "Accra", HOSTILE]
        rows = [
            {"id": 2**53 + n, "city": cities[n % 5], "amount": generator.gauss(50, 9), "fraud": n % 9 == 0}
            for n in range(500)
        ]
        self.insert("orders", rows)
        self.hops("fg", "create", "cities", "--primary-key", "city", "--features", "city:string,size:int")
        view = ["--feature-group", "orders", "--join", "cities LEFT city", "--transform", "min_max_scaler:amount"]
        self.hops("fv", "create", "risk", *view, "--labels", "fraud")
        self.hops("td", "compute", "risk", 1, "--split", "train:0.8,test:0.2", "--description", HOSTILE)
        provenance = ["--feature-view", "risk", "--td-version", 1, "--metrics", "auc=0.91"]
        self.hops("model", "register", "scorer", self.write("<b>model.pkl", "x"), *provenance)
        self.fails("fg", "insert", "orders", stdin=json.dumps({"id": HOSTILE}))
        self.hops("fg", "create", "other", "--primary-key", "id", "--project", "second")

    def page(self, heading):
        text = self.browser.wait_for(heading)
        self.assertEqual(self.browser.texts(".error, main img, main script, main b"), [])
        self.assertNotRegex(text, r"undefined|\[object|NaN")
        if directory := os.environ.get("HOPS_SCREENSHOTS"):
            self.browser.screenshot(Path(directory) / f"{heading.replace(' ', '-')}.png")
        return text

    def sign_in(self, key):
        self.browser.call("Input.insertText", text=key)
        self.browser.click("form button")

    def test_every_page_shows_the_store_as_text(self):
        self.fill_store()
        url = self.serve(env={"HOPS_READ_KEY": KEY}).url
        browser = self.browser = self.enterContext(Browser(self.directory))
        browser.open(url)
        self.page("Sign in")
        self.sign_in("wrong")
        wait_until(lambda: browser.texts(".error") == ["The API key is not valid."], "the key is rejected")
        self.sign_in(KEY)
        self.assertIn(HOSTILE, self.page("Feature groups"))

        browser.click("a[href='#/groups/orders/1']")
        self.assertIn(str(2**53 + 1), self.page("orders version 1"))
        self.assertEqual(len(browser.texts("figure svg")), 4)
        counts = [int(title.rsplit(": ", 1)[1]) for title in browser.texts("[aria-label$=amount] .bar title")]
        self.assertEqual(sum(counts), 500)
        self.assertIn(f"{HOSTILE}: 100", browser.texts("[aria-label$=city] .bar title"))

        browser.click(".lineage a[href='#/views/risk/1']")
        self.assertIn("min_max_scaler", self.page("risk version 1"))
        browser.click(".lineage a[href='#/datasets/risk/1/1']")
        self.assertIn("train0.8400", self.page("Training dataset of risk version 1"))
        browser.click(".lineage a[href='#/models/scorer/1']")
        self.assertIn("<b>model.pkl", self.page("scorer version 1"))
        for section, heading, text in [
            ("views", "Feature views", "orders, cities"),
            ("datasets", "Training datasets", HOSTILE),
            ("models", "Models", "auc 0.91"),
            ("jobs", "Jobs", "failed"),
            ("lineage", "Lineage", "scorer"),
        ]:
            browser.click(f"nav a[href='#/{section}']")
            self.assertIn(text, self.page(heading))
        self.assertEqual(browser.texts(".lineage .name"), ["orders", "cities", "risk", "risk_1", "scorer"])
        self.assertIsNone(browser.run("window.hit"))

        # `hops ui` shows a remote store without a key in the browser.
        ui = self.start("ui", "--json", "--host", url, "--api-key", KEY)
        browser.open(json.loads(ui.stdout.readline())["url"] + "/?project=second")
        self.assertIn("other", browser.wait_for("Feature groups"))
        self.assertEqual(browser.texts("option"), ["default", "second"])
        browser.run("location.hash = '#/groups/<b>absent/1'")
        self.assertIn("`<b>absent` not found", browser.wait_for("Error"))
        self.assertEqual(browser.problems, [])
