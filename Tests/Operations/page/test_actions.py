# SPDX-License-Identifier: Apache-2.0
"""What every action of the web UI has in common, shown with quotas."""

from page.support import PageTest, in_row


class Actions(PageTest):
    def limits(self, namespace):
        return self.one.api("GET", f"/v1/quotas/{namespace}").get("limits")

    def test_a_form_by_keyboard_keeps_its_input_after_an_error(self):
        page = self.page
        page.keyboard_only = True
        page.go("settings/quotas")
        page.press("new-quota")
        page.fill_in({"namespace": "shop", "cpu_millis": "1.5", "memory_bytes": "lots"})
        page.press("confirm")
        page.shows("field-error", "Enter a size")
        self.assertEqual(page.run("document.activeElement.name"), "memory_bytes")
        page.inspect("form-error")
        page.fill("memory_bytes", "2 GiB")
        self.assertEqual(page.command(), "hivemind quota set shop --cpus 1.5 --memory 2Gi")
        page.press("confirm")
        page.lacks("quota-form")
        self.assertEqual(self.limits("shop"), {"cpu_millis": 1500, "memory_bytes": 2 << 30})
        page.act(in_row("shop", "edit-quota"), {"cpu_millis": ""})
        self.assertEqual(self.limits("shop"), {"memory_bytes": 2 << 30})
        page.act(in_row("shop", "delete-quota"))
        self.assertIsNone(self.limits("shop"))
