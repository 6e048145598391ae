# SPDX-License-Identifier: Apache-2.0
"""`hops plan`, `hops apply` and `hops fg update`."""

from support import HopsTest, through_server

FILE = """\
groups:
  - name: users
    primary_key: id
    online: true
    features:
      id: bigint
      age: int
    checks: [age between 0 and 120]
  - name: orders
    primary_key: [order_id]
    event_time: at
    features: [order_id:int, id:bigint, at:timestamp, "amount:decimal(9,2)"]
functions:
  - file: functions.py
views:
  - name: sales
    feature_group: orders
    joins: [users LEFT id]
    labels: [amount]
    transformations: [twice:age]
  - {name: people, feature_group: users}
"""


class Definitions(HopsTest):
    def setUp(self):
        super().setUp()
        self.write("functions.py", "@udf(int, mode='python')\ndef twice(x):\n    return x * 2\n")

    def run_file(self, verb, text):
        reply = self.json(verb, "-f", self.write("features.yaml", text))
        return {change["name"]: change["action"] for change in reply["changes"] if change["action"] != "unchanged"}

    @through_server
    def test_a_file_is_applied_once_and_a_feature_needs_no_new_version(self):
        created = dict.fromkeys(["users", "orders", "twice", "sales", "people"], "create")
        self.assertEqual((self.run_file("plan", FILE), self.json("fg", "list")), (created, []))
        self.assertEqual(self.run_file("apply", FILE), created)
        self.assertEqual(self.hops("apply", "-f", "-", stdin=FILE), "No changes\n")
        self.assertIn("depends on it", self.fails("fg", "delete", "users", code=7))
        self.assertIn("between 0 and 120", self.fails("fg", "insert", "users", stdin="id,age\n1,-1\n", code=2))
        first = self.insert("users", [{"id": 1, "age": 30}, {"id": 2, "age": 40}])["commit"]
        self.hops("td", "create", "people", 1)

        # `orders` has a feature `amount` too, so the view could not be created like this any more.
        wider = FILE.replace("      age: int\n", "      amount: array<int>\n      age: int\n")
        wider += "  - {name: people, version: 2, feature_group: users}\n"
        self.assertEqual(self.run_file("apply", wider), {"users": "update", "people": "create"})
        self.assertEqual(self.run_file("plan", wider), {})
        for key in (2, 3):
            self.insert("users", {"id": key, "age": 41, "amount": [key]})
        for _ in range(2):
            self.assertEqual([row["amount"] for row in self.rows("users")], [None, [2], [3]])
            self.hops("fg", "compact", "users")
        self.assertEqual([row["amount"] for row in self.rows("users", "--commit", first)], [None, None])
        self.assertEqual(self.json("td", "read", "people", 1), [{"id": 1, "age": 30}, {"id": 2, "age": 40}])
        self.assertEqual(self.json("fv", "get", "people", "--entry=id=2"), {"id": 2, "age": 41})
        served = self.json("fv", "get", "people", "--version=2", "--entry=id=1", "--entry=id=2")
        self.assertEqual([row["amount"] for row in served], [None, [2]])

    def test_a_file_removes_only_what_it_has_set_or_clears(self):
        self.run_file("apply", FILE)
        self.hops(
            "fg", "update", "orders", "--ttl=1d", "--check=id > 0", "--online", "--add-features=z", "--description=d"
        )
        self.assertEqual(self.run_file("apply", FILE), {})
        edited = FILE.replace("    checks: [age between 0 and 120]\n", "")
        self.run_file("apply", edited.replace("time: at", "time: at\n    ttl: none\n    checks: []"))
        self.assertNotRegex(self.hops("fg", "list", "--json"), '"(ttlSeconds|checks)"')

    def test_a_faulty_file_changes_nothing(self):
        self.run_file("apply", FILE)
        before = self.json("fg", "list")
        more = FILE.replace("groups:\n", "groups:\n  - {name: first, primary_key: id}\n")
        for old, new, code, cause in [
            ("age: int", "age: smallint", 7, "the feature `age:int`"),
            ("online: true", "online: false", 7, "online"),
            ("labels: [amount]", "labels: [age]", 7, "`label`"),
            ("name: people, feature_group: users", "name: folk, feature_group: user", 6, "did you mean `users`"),
            ("online:", "onlin:", 2, "features.yaml:5: unknown key `onlin`"),
            ("age: int", "age: integr", 2, "features.yaml:8: invalid type"),
            ("[age between", "[agee between", 2, "did you mean `age`"),
            ("name: first", "name: first, name: second", 2, "features.yaml:2"),
            ("functions:", "  - {name: first, primary_key: id}\nfunctions:", 2, "defined twice"),
            (more, "# empty\n", 2, "defines nothing"),
        ]:
            with self.subTest(new):
                file = self.write("features.yaml", more.replace(old, new))
                self.assertIn(cause, self.fails("apply", "-f", file.name, code=code))
        file = self.write("features.yaml", FILE.replace("age: int", "age: smallint").replace("(9,2)", "(9,3)"))
        self.assertRegex(self.fails("plan", "-f", file.name, code=7), "users:1 exists.*orders:1 exists")
        self.assertEqual(self.json("fg", "list"), before)

    def test_update_adds_features_and_turns_on_the_online_store(self):
        self.hops("fg", "create", "g", "--primary-key=id")
        self.insert("g", {"id": "a"})
        self.hops("fg", "update", "g", "--add-features=x:int", "--online", "--check=x not null")
        self.fails("fg", "update", "g", "--add-features=y,x:int", code=7)
        self.fails("fg", "insert", "g", stdin="id\nb\n", code=2)
        self.hops("fg", "update", "g", "--remove-check=x not null")
        self.insert("g", {"id": "b"})
        self.hops("fv", "create", "view", "--feature-group=g")
        self.assertEqual(self.json("fv", "get", "view", "--entry=id=a"), {"id": "a", "x": None})


class Permissions(HopsTest):
    def test_a_read_key_can_plan_but_cannot_change_anything_or_run_code(self):
        self.hops("fg", "create", "g", "--primary-key=id")
        key = "read-key-0123456789"
        server = self.serve("--read-key-file", self.write("key", key))
        self.env = self.env | {"HOPS_STORE": "", "HOPS_HOST": server.url, "HOPS_API_KEY": key}
        groups = "groups: [{name: h, primary_key: id}]\n"
        self.assertIn("1 to create", self.hops("plan", "-f", "-", stdin=groups))
        self.fails("apply", "-f", "-", stdin=groups, code=5)
        self.fails("plan", "-f", "-", stdin=f"functions: [{{file: {self.write('f.py', 'pass')}}}]", code=5)
        self.fails("fg", "update", "g", "--online", code=5)
        self.fails("fg", "delete-rows", "g", "--entry=id=a", "--yes", code=5)
