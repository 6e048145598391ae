# SPDX-License-Identifier: Apache-2.0
"""A group with a view, for the tests that change a group without a new version."""

import time

from support import HopsTest


class ChangeTest(HopsTest):
    def setUp(self):
        super().setUp()
        self.at = int(time.time()) - 7200
        features = "--features=id:int,at:bigint,n:int,x:float,price:decimal(4,1),tags:array<int>"
        self.hops("fg", "create", "g", "--primary-key=id", "--event-time=at", features, "--online")
        self.insert("g", [self.row(1), self.row(2)])
        self.hops("fv", "create", "v", "--feature-group=g", "--window=g id 1d max:n,sum:x,last:price")

    def row(self, key, **values):
        return {"id": key, "at": self.at, "n": 7, "x": 0.1, "price": 1.5, "tags": [1]} | values
