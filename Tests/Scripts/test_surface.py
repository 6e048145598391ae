# SPDX-License-Identifier: Apache-2.0
import pathlib
import runpy
import unittest

missing = runpy.run_path(str(pathlib.Path(__file__).parents[1] / "Released" / "surface"))["missing"]


class Surface(unittest.TestCase):
    def test_prose_may_be_reworded(self):
        old = {"detail": "old", "changes": ["first release"]}
        self.assertEqual(missing(old, {"detail": "new", "changes": ["created"]}, "step"), [])

    def test_prose_must_not_disappear(self):
        for new in [{}, {"hint": ""}, {"hint": None}, {"hint": 1}]:
            self.assertEqual(len(missing({"hint": "old"}, new, "step")), 1, new)
        self.assertEqual(len(missing({"changes": ["old"]}, {"changes": []}, "step")), 1)

    def test_other_values_must_stay(self):
        for key in ["code", "title", "about", "data", "schedule"]:
            self.assertEqual(len(missing({key: "a b"}, {key: "a c"}, "step")), 1, key)
        self.assertEqual(len(missing({"changes": [{"field": "a"}]}, {"changes": [{"field": "b"}]}, "step")), 1)

    def test_only_the_app_url_of_a_database_may_be_a_new_secret(self):
        def differences(old, new):
            old, new = ([{"name": name} for name in names] for names in (old, new))
            return missing(old, new, "1 secret ls -o json/out/items")

        self.assertEqual(differences(["pg.url"], ["pg.app-url", "pg.url"]), [])
        self.assertEqual(len(differences(["pg.url"], ["pg.url", "spare.app-url"])), 1)
        self.assertEqual(len(differences(["pg.app-url", "pg.url"], ["pg.url"])), 1)
