# SPDX-License-Identifier: Apache-2.0
"""A join for more than 500,000 labels runs in stages and parts."""

import numpy as np
import pandas as pd
from tables import TableTest, random_history


class LargeJoins(TableTest):
    def test_the_parts_agree_with_merge_asof(self):
        random = np.random.default_rng(1)
        history = random_history(random, 2_200_000, 20_000, 2000, "score").drop_duplicates(["key", "ts"])
        labels = random_history(random, 510_000, 21_000, 2000, "y")
        self.create("history", "key:bigint,ts:timestamp,score:double", "key", "--event-time=ts", "--ttl=9h")
        self.load("history", history)
        expected = pd.merge_asof(
            labels.reset_index().sort_values("ts"),
            history.sort_values("ts"),
            on="ts",
            by="key",
            tolerance=pd.Timedelta("9h"),
        )
        expected = expected.set_index("index").sort_index().reset_index(drop=True)
        self.hops("fv", "create", "v", "--feature-group=history")
        actual = self.table("fv", "read", "v", "--entities", self.save(labels))
        pd.testing.assert_frame_equal(actual[expected.columns], expected, check_exact=True)

        # Keys of different types are joined in one part.
        self.create("labels", "id:int,key:int,ts:timestamp,y:double", "id", "--event-time=ts")
        self.load("labels", labels.reset_index(names="id"))
        self.hops("fv", "create", "inner", "--feature-group=labels", "--join=history INNER key h_")
        inner = self.table("fv", "read", "inner").dropna(subset="h_score")
        self.assertEqual(dict(zip(inner.id, inner.h_score, strict=True)), expected.score.dropna().to_dict())
