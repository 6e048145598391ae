# SPDX-License-Identifier: Apache-2.0
"""A script that defines groups and views can run again. slow_client.py has further cases."""

import os
import sys
from unittest import mock

from support import CHECKOUT, HOPS, HopsTest

sys.path.append(str(CHECKOUT / "Sources/Python"))
from hivemind_hops import HopsError, HopsWarning, login


class Scripts(HopsTest):
    def test_a_corrected_script_runs_and_reports_its_changed_view(self):
        self.enterContext(mock.patch.dict(os.environ, self.env | {"HOPS_PROGRAM": str(HOPS)}, clear=True))
        fs = self.enterContext(login()).get_feature_store()
        with self.assertRaisesRegex(HopsError, "age >= 0"):
            fs.create_feature_group("g", primary_key="id", checks="age >= 0").insert([{"id": 1, "age": -1}])
        group = fs.create_feature_group("g", primary_key="id", checks="age >= 0")
        group.insert([{"id": 1, "age": 1}])
        group.insert([{"id": 1}, {"id": 2, "\ufeffAge": 2}])
        self.assertEqual(group.read().age.tolist(), [1, 2])
        view = fs.get_or_create_feature_view("v", group.select("age").join(group.select("id"), prefix="other_"))
        self.assertEqual([feature["name"] for feature in view.info["features"]], ["age"])
        with self.assertWarnsRegex(HopsWarning, "differs"):
            fs.get_or_create_feature_view("v", group.select("id"))
