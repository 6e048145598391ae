# SPDX-License-Identifier: Apache-2.0
"""The quick cases of slow_values.py."""

import pandas as pd

from client.slow_client import ClientTest


class ValuesTest(ClientTest):
    def test_a_null_changes_no_integer_of_its_column(self):
        rows = [{"id": "10115", "device": 1234567890123456789}, {"id": "7", "device": None}]
        group = self.group("g", rows)
        group.insert(group.read())
        view = self.fs.create_feature_view("v", group.select("device"))
        found = view.get_batch_data(spine=pd.DataFrame({"id": [10115, None]}), with_spine=True, dataframe_type="arrow")
        self.assertEqual(found.to_pylist(), [rows[0], {"id": None, "device": None}])
        self.assertEqual(view.get_feature_vector({"id": 10115.0}), [1234567890123456789])
