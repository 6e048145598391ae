# SPDX-License-Identifier: Apache-2.0
"""Statistics and vector search agree with numpy. Lineage shows the sources and users of a group."""

import datetime

import numpy as np
from support import HopsTest, through_server


class Statistics(HopsTest):
    def stats(self, *arguments):
        return {
            item["featureName"]: item
            for item in self.json("fg", "stats", "g", *arguments)["featureDescriptiveStatistics"]
        }

    def create(self, features):
        self.hops("fg", "create", "g", "--primary-key", "id", "--features", features)

    def test_measures_agree_with_numpy(self):
        generator = np.random.default_rng(1)
        x, s = generator.normal(5, 3, 300), generator.integers(0, 14, 300).astype(str)
        self.create("id:int,x:double,s")
        self.insert("g", [{"id": key, "x": 1e9} for key in range(50)])
        rows = [{"id": key, "x": x[key], "s": s[key]} for key in range(300)]
        self.insert("g", [*rows, {"id": 300}, {"id": 301, "x": "NaN"}])
        stats = self.stats()
        expected = {"count": 302, "numNullValues": 2, "numNonNullValues": 300, "completeness": 300 / 302}
        expected |= {"min": x.min(), "max": x.max(), "sum": x.sum(), "mean": x.mean(), "stddev": x.std(ddof=1)}
        for key, value in expected.items():
            self.assertAlmostEqual(stats["x"][key], value, 9, key)
        np.testing.assert_allclose(stats["x"]["percentiles"], np.percentile(x, range(1, 101)))
        for name, values in [("x", x), ("id", range(302))]:
            self.assertEqual([bar["count"] for bar in stats[name]["histogram"]], list(np.histogram(values)[0]))
        counts = np.unique(s, return_counts=True)[1]
        self.assertEqual((stats["s"]["exactNumDistinctValues"], stats["s"]["approxNumDistinctValues"]), (14, 14))
        self.assertAlmostEqual(stats["s"]["entropy"], -(counts / 300 * np.log(counts / 300)).sum())
        self.assertEqual(
            (stats["s"]["distinctness"], stats["s"]["uniqueness"], stats["x"]["uniqueness"]), (14 / 300, 0, 1)
        )
        top = sorted(counts, reverse=True)
        self.assertEqual([bar["count"] for bar in stats["s"]["histogram"]], [*top[:10], sum(top[10:])])

    def test_every_type_and_extreme_values(self):
        self.create(
            "id:bigint,x:double,f:float,m:decimal(38,0),c:decimal(4,2),b:boolean,y:binary,d:date,t:timestamp,a:array<int>,n:int"
        )
        self.assertEqual({item["count"] for item in self.stats().values()}, {0})
        common = {"m": 10**38 - 1, "c": 0.25, "b": True, "y": "\\xFF", "a": [1], "f": "Infinity"}
        first = {"id": 2**63 - 1, "x": 1.7e308, "d": "2024-01-01", "t": "0001-01-01"}
        self.insert(
            "g", [common | first, common | {"id": 2**63 - 2, "x": -1e308, "d": "2024-01-03", "t": "9999-01-01"}]
        )
        stats = self.stats()
        self.assertEqual((stats["id"]["max"], stats["id"]["sum"], stats["c"]["sum"]), (2**63 - 1, 2**64 - 3, 0.5))
        self.assertAlmostEqual(stats["x"]["mean"] / 3.5e307, 1)
        self.assertEqual([bar["count"] for bar in stats["x"]["histogram"]], [1, *[0] * 8, 1])
        self.assertEqual(
            [(bar["value"][-2:], bar["count"]) for bar in stats["d"]["histogram"]], [("01", 1), ("02", 0), ("03", 1)]
        )
        self.assertEqual((stats["f"]["numNonNullValues"], stats["n"]["completeness"]), (2, 0))
        self.assertNotIn("mean", stats["f"])
        self.assertIn("9999-01-01 00:00:00", self.hops("fg", "stats", "g"))

    @through_server
    def test_the_table_follows_inserts(self):
        self.create("id:int,s")
        self.insert("g", [{"id": 1, "s": "a\x1b"}, {"id": 2}])
        lines = self.hops("fg", "stats", "g").splitlines()
        self.assertEqual(
            lines[0].split(), ["FEATURE", "TYPE", "COUNT", "MEAN", "MIN", "MAX", "STDDEV", "NULLS", "COMPLETENESS"]
        )
        self.assertEqual(lines[2].split(), ["id", "int", "2", "1.5", "1", "2", "0.707107", "0", "100.0%"])
        self.assertEqual(lines[-2:], ["Histogram of s", "  a\\u{1b}  1  " + "█" * 30])
        saved = self.json("fg", "stats", "g")
        self.assertEqual(self.json("fg", "stats", "g", env={"HOPS_DUCKDB": "/bin/false"}), saved)
        self.assertGreater(self.json("fg", "stats", "g", "--compute")["computationTime"], saved["computationTime"])
        self.assertEqual(self.json("job", "status", "g_1_compute_stats")["finalStatus"], "SUCCEEDED")
        self.insert("g", {"id": 3})
        self.assertEqual({name: item["count"] for name, item in self.stats("--features", "S").items()}, {"s": 3})
        self.assertIn("`x`", self.fails("fg", "stats", "g", "--features", "x", code=2))

    @through_server
    def test_lineage_and_the_refusal_to_delete_a_source(self):
        self.create("id:int,x:int")
        self.hops("fg", "create", "h", "--primary-key", "id", "--features", "id:int,y:int")
        self.hops("fg", "derive", "both", "--base", "g", "--join", "h LEFT id", "--primary-key", "id")
        self.hops("fv", "create", "view", "--feature-group", "both")
        tree = "feature group g:1\n└── used by feature group both:1\n    └── used by feature view view:1\n"
        self.assertEqual(self.hops("fg", "lineage", "g"), tree)
        self.assertIn(tree, self.hops("fg", "stats", "g"))
        graph = self.json("fg", "lineage", "both")
        names = {node["id"]: node["name"] for node in graph["nodes"]}
        edges = {(names[edge["parent"]], names[edge["child"]]) for edge in graph["edges"]}
        self.assertEqual((names[graph["root"]], edges), ("both", {("g", "both"), ("h", "both"), ("both", "view")}))
        self.assertIn("`both`", self.fails("fg", "delete", "g", code=7))
        self.assertIn("`view`", self.fails("fg", "delete", "both", code=7))
        for noun, name in [("fv", "view"), ("fg", "both"), ("fg", "g")]:
            self.hops(noun, "delete", name)
        self.assertEqual(self.hops("fg", "lineage", "h"), "feature group h:1\n")


class Search(HopsTest):
    def test_three_metrics_agree_with_numpy(self):
        generator = np.random.default_rng(2)
        vectors, query = generator.normal(size=(200, 8)).astype("float32"), -abs(generator.normal(size=8))
        embeddings = ["--embedding", "a:8", "--embedding", "b:8:cosine", "--embedding", "c:8:dot_product"]
        self.hops("fg", "create", "g", "--primary-key", "id", "--features", "id:int", *embeddings)
        self.insert(
            "g", [{"id": key} | dict.fromkeys("abc", row.tolist()) for key, row in enumerate(vectors)] + [{"id": 200}]
        )
        distances = {
            "a": np.linalg.norm(vectors - query, axis=1),
            "b": 1 - vectors @ query / np.linalg.norm(vectors, axis=1) / np.linalg.norm(query),
            "c": -(vectors @ query),
        }
        for column, expected in distances.items():
            rows = self.json("fg", "search", "g", "--col", column, "--vector", ",".join(map(str, query)), "--k", 500)
            self.assertEqual([row["id"] for row in rows], list(np.argsort(expected)))
            np.testing.assert_allclose([row["_score"] for row in rows], np.sort(expected), atol=1e-5)
        lines = self.hops("fg", "search", "g", "--col", "a", "--vector", vectors[7].tolist()).splitlines()
        self.assertEqual(
            (lines[0].split(), lines[2].split()[:2], len(lines)), (["_score", "id", *"abc"], ["0.0", "7"], 12)
        )
        for arguments, text in [
            (["--vector", "1"], "--col"),
            (["--col", "id", "--vector", "1"], "no embedding"),
            (["--col", "a", "--vector", "1,2"], "dimension 8"),
            (["--col", "a", "--vector", "1,nan"], "element 2"),
            (["--col", "b", "--vector", [0] * 8], "zeros"),
            (["--col", "a", "--vector", [0] * 8, "--k", 0], "at least 1"),
        ]:
            self.assertIn(text, self.fails("fg", "search", "g", *arguments, code=2))
        self.assertIn("row 2, column `a`", self.fails("fg", "insert", "g", stdin='id,a\n1,"[1,2]"\n', code=2))

    @through_server
    def test_it_finds_the_rows_that_the_online_store_serves(self):
        options = ["--features", "id:int,t:timestamp", "--event-time", "t", "--ttl", "1d", "--embedding", "e:2:cosine"]
        self.hops("fg", "create", "g", "--primary-key", "id", *options)
        now = datetime.datetime.now(datetime.UTC)

        def row(key, hours, vector):
            return {"id": key, "t": str(now - datetime.timedelta(hours=hours)), "e": vector}

        def scores():
            return [(row["id"], row["_score"]) for row in self.json("fg", "search", "g", "--vector", "1,0")]

        self.assertEqual(scores(), [])
        self.insert("g", [row(1, 2, [1, 0]), row(1, 1, [-1, 0]), row(2, 25, [1, 0]), row(3, 1, [0, 0])])
        self.assertEqual(scores(), [(3, 1), (1, 2)])
        self.insert("g", [row(1, 1, [2, 0]), row(4, 1, [0, 1])], "--online-only")
        self.assertEqual(scores(), [(1, 0), (3, 1), (4, 1)])
        self.insert("g", row(1, 1, [-1, 0]))
        self.assertEqual(scores(), [(3, 1), (4, 1), (1, 2)])
