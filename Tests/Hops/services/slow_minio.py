# SPDX-License-Identifier: Apache-2.0
"""`hops minio` against the real server."""

from urllib.parse import quote

from data_servers import MinIO
from stand_in import ServiceTest


class MinIOTest(ServiceTest):
    def test_buckets_pages_unusual_names_and_errors(self):
        server = self.enterContext(MinIO())
        self.env |= {"HOPS_MINIO_URL": server.url, "HOPS_MINIO_USER": server.USER}
        self.env["HOPS_MINIO_PASSWORD"] = server.PASSWORD
        self.assertEqual(self.json("minio", "ls"), [])
        for bucket in ("empty", "lake"):
            server.put(bucket)
        names = ["a b+c/100%.csv", "a&b=<c>'\"", "r\u00e4ksm\u00f6rg\u00e5s/\U0001f600"]
        for name in names:
            server.put(f"lake/{quote(name)}", "abc")
        # A page has 1,000 objects.
        server.put("lake/many/[1000-2049]")

        def keys(path):
            return [item["key"] for item in self.json("minio", "ls", path, "--timeout", "2m")]

        self.assertEqual(self.json("minio", "ls"), ["empty", "lake"])
        self.assertEqual(keys("empty"), [])
        self.assertEqual(keys("lake"), sorted([*names, *(f"many/{n}" for n in range(1000, 2050))]))
        for name in names:
            self.assertEqual(self.json("minio", "ls", f"lake/{name[:-1]}"), [{"key": name, "bytes": 3}])
        self.assertIn("absent", self.fails("minio", "ls", "absent", code=6))
        for settings in ({"HOPS_MINIO_PASSWORD": "wrong-secret"}, {"HOPS_MINIO_USER": "bob"}):
            error = self.fails("minio", "ls", "lake", env=settings)
            self.assertIn("HOPS_MINIO_USER", error)
            self.assertNotIn("wrong-secret", error)
