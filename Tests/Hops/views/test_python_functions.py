# SPDX-License-Identifier: Apache-2.0
"""Transformation functions in Python."""

from pathlib import Path

from support import HopsTest, through_server, wait_until

ROWS = [
    {"id": 1, "x": 1.0, "n": 4, "word": "a", "at": "2024-01-31 08:00:00.5", "vector": [0.1, 2]},
    {"id": 2, "x": 3.0, "n": 0, "word": "it's\n\u00e9", "at": "2024-02-01 00:00:00", "vector": []},
    {"id": 3, "x": None, "n": None, "word": None, "at": None, "vector": None},
]
SOURCE = '''
import datetime, os
import pandas as pd
from hopsworks import udf
from hsfs.hopsworks_udf import udf as same_udf
from hsfs.transformation_statistics import TransformationStatistics

print("loading")

@udf(float, drop=["a"])
def ratio(a, b):
    """Divides a by b."""
    os.system("echo from a child; head -c 200000 /dev/zero >&2")
    return a / b

@same_udf([int, bool], drop="count")
def parity(count):
    return count + 1, count % 2 == 0

@udf(str, mode="python")
def kind(value, context):
    return context["prefix"] + type(value).__name__

@udf([str, datetime.datetime], mode="pandas")
def frame(text: pd.Series, time: pd.Series) -> pd.DataFrame:
    return pd.DataFrame({"a": text.str.upper(), "b": time + pd.Timedelta(days=1)}).sort_values("a", ascending=False)

@udf(float)
def centered(value, statistics=TransformationStatistics("value")):
    return value.fillna(statistics.value.percentiles[49]) - statistics.value.max

@udf(int, mode="python")
def place(value, statistics=TransformationStatistics("value")):
    return None if value is None else statistics.value.unique_values.index(value)

@udf(float, mode="python")
def total(vector):
    return None if vector is None else sum(vector)
'''


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


class PythonFunctionTest(HopsTest):
    def create_group(self):
        features = "id:int,x:double,n:int,word,at:timestamp,vector:array<float>"
        self.hops("fg", "create", "g", "--primary-key", "id", "--features", features, "--online")
        self.insert("g", ROWS)

    def create_view(self, name, body, decorator='float, mode="python"'):
        code = f"import os, sys, time\n@udf({decorator})\ndef {name}(x):\n    {body}"
        self.hops("tf", "create", "--code", code)
        self.hops("fv", "create", name, "--feature-group", "g", "--transform", f"{name}:id")

    def test_the_transformations_of_a_view_have_a_size_limit(self):
        names = [f"f{number}" for number in range(140)]
        features = ",".join(f"{name}:double" for name in names)
        self.hops("fg", "create", "g", "--primary-key", "id", "--features", f"id:int,{features}")
        code = "#" * 250_000 + '\n@udf(float, mode="python")\ndef large(x):\n    return x\n'
        self.hops("tf", "create", "--file", self.write("large.py", code))
        create = ["fv", "create", "v", "--feature-group=g"]
        halves = [f"--transform=large:{','.join(half)}" for half in (names[:70], names[70:])]
        self.assertIn("larger than 32 MiB", self.fails(*create, *halves))
        self.hops(*create, "--transform=large:f0,f1")

    def test_all_modes_give_the_same_values_offline_and_online(self):
        self.create_group()
        created = self.json("transformation", "create", "--file", self.write("functions.py", "\ufeff" + SOURCE))
        self.assertEqual((created[0]["name"], created[0]["description"]), ("ratio", "Divides a by b."))
        transforms = ["ratio:x,n", "parity:n", "kind(prefix=a_):at", "frame:word,at", "centered:x", "place:word"]
        transforms += ["total:vector", "min_max_scaler:centered_x_"]
        self.hops("fv", "create", "v", "--feature-group", "g", *(f"--transform={text}" for text in transforms))
        self.hops("td", "compute", "v", 1)
        offline = sorted(self.json("td", "read", "v", 1, "--td-version", 1), key=lambda row: row["id"])
        self.assertEqual(self.json("fv", "get", "v", "--entry", "id=1", "--entry", "id=2", "--entry", "id=3"), offline)
        expected = {
            "ratio_x_n_": [0.25, "Infinity", None],
            "parity_n_0": [5, 1, None],
            "parity_n_1": [True, True, False],
            "kind_at_": ["a_datetime", "a_datetime", "a_NoneType"],
            "frame_word_at_0": ["A", "IT'S\n\u00c9", None],
            "frame_word_at_1": ["2024-02-01 08:00:00.5", "2024-02-02 00:00:00", None],
            "place_word_": [0, 1, None],
            "total_vector_": [2.100000001490116, 0, None],
            "min_max_scaler_centered_x__": [0, 1, 0.5],
        }
        self.assertEqual(list(offline[0]), ["id", "word", "at", "vector", *expected])
        self.assertEqual({name: [row[name] for row in offline] for name in expected}, expected)

    def test_a_function_that_needs_columns_runs_once_for_an_online_request(self):
        self.create_group()
        self.create_view("size", "return x * 0 + len(x)", decorator="int")
        self.assertEqual(
            [row["size_id_"] for row in self.json("fv", "get", "size", "--entry=id=1", "--entry=id=2")], [2, 2]
        )

    @through_server
    def test_a_view_keeps_its_version_of_a_function(self):
        self.create_group()
        self.create_view("scaled", "return x * 2")
        code = '@udf(float, mode="python")\ndef scaled(x): return x * 3'
        self.assertIn("already exists", self.fails("tf", "create", "--code", code, code=7))
        self.hops("tf", "create", "--code", code, "--version", 2)
        self.hops("fv", "create", "newest", "--feature-group", "g", "--transform", "scaled:id")
        self.hops("fv", "create", "pinned", "--feature-group", "g", "--transform", "scaled:1:id")
        for view, value in {"scaled": 2, "newest": 3, "pinned": 2}.items():
            self.assertEqual(self.json("fv", "read", view)[0]["scaled_id_"], value)
        table = [line.split() for line in self.hops("tf", "list").splitlines()]
        self.assertEqual(table[0], ["NAME", "VERSION", "INPUTS", "OUTPUT", "MODE"])
        self.assertEqual(table[2][0], "min_max_scaler")
        self.assertEqual(table[-1], ["scaled", "2", "x", "double", "python"])
        self.assertIn("return x * 3", self.hops("tf", "info", "scaled"))
        self.assertIn("several versions", self.fails("tf", "delete", "scaled"))
        self.assertIn("newest", self.fails("tf", "delete", "scaled", "--version", 2, code=7))
        self.hops("fv", "delete", "newest")
        self.hops("tf", "delete", "scaled", "--version", 2)
        self.assertEqual(self.json("tf", "info", "scaled")["version"], 1)

    def test_source_code_arrives_unchanged_or_is_rejected(self):
        source = '@udf(str, mode="python")\ndef city(x): return "Köln"'
        self.assertIn("not UTF-8", self.fails("tf", "create", "--file", self.write("f.py", source.encode("cp1252"))))
        self.assertEqual(
            self.json("tf", "create", "--file", self.write("f.py", source.encode("utf-8-sig")))["sourceCode"], source
        )
        self.assertEqual(
            self.json("tf", "create", "--code", source.replace("\n", "\\n"), "--version=2")["sourceCode"], source
        )
        self.assertEqual((self.directory / ".hops/transformations/city.py").read_text(), source)

    def test_invalid_source_code_registers_nothing(self):
        before = self.json("tf", "list")
        for code, message in {
            "def f(x): return x": "no function with the decorator @udf",
            "@udf(float)\ndef f(x) return x": "(line 2)",
            "@udf(list)\ndef f(x): return x": "invalid return type",
            "@udf(float, drop=['y'])\ndef f(x): return x": "no argument `y`",
            "@udf(float, mode='fast')\ndef f(x): return x": "invalid mode",
            "@udf(float)\ndef f(*x): return x": "one named argument",
            "import not_installed": "HOPS_PYTHON",
            "@udf(float)\ndef f(x): return x\n@udf(float)\ndef winsorize(x): return x": "built-in",
            "@udf(float)\ndef f(x): return x\n@udf(float)\ndef F(x): return x": "already exists",
        }.items():
            self.assertIn(message, self.fails("tf", "create", "--code", code))
        self.assertIn("--file or --code", self.fails("tf", "create", code=2))
        self.assertIn("HOPS_PYTHON", self.fails("tf", "create", "--code", "1", env={"HOPS_PYTHON": "/missing"}))
        self.assertEqual(self.json("tf", "list"), before)

    def test_a_failing_function_is_named_and_leaves_no_dataset(self):
        self.create_group()
        for name, body, message in [
            ("raises", "return 1 / (x - 2)", "ZeroDivisionError: division by zero (line 4)"),
            ("wrong_type", "return 'text'", "'text', which is not a double"),
            ("too_many", "return x, x", "2 outputs"),
            ("exits", "sys.exit(0)", "SystemExit"),
            ("crashes", "print('last words'); os._exit(3)", "exited with code 3; its last output was: last words"),
        ]:
            self.create_view(name, body)
            for command in (["td", "compute", name, 1], ["fv", "get", name, "--entry", "id=2"]):
                error = self.fails(*command)
                self.assertIn(f"transformation `{name}:id`", error)
                self.assertIn(message, error)
            self.assertEqual(self.json("td", "list", name, 1), [])
        # The function fails for the nulls of an unknown key, which must not hide that the key is unknown.
        self.hops("fv", "create", "known", "--feature-group=g", "--features=id,x", "--transform=raises:x")
        self.assertEqual(
            self.json("fv", "get", "known", "--entry=id=9", "--entry=id=2"),
            [{"id": 9, "x": None, "raises_x_": None}, {"id": 2, "x": 3, "raises_x_": 1}],
        )
        self.create_view("short", "return x[:1]", decorator="float")
        self.assertIn("1 values for 3 rows", self.fails("fv", "read", "short"))
        self.assertEqual([*(self.store / "datasets").iterdir(), *(self.store / "scratch").iterdir()], [])

    def test_a_hanging_function_ends_at_the_deadline_or_with_hops(self):
        self.create_group()
        self.create_view("hangs", "os.symlink(str(os.getpid()), 'pid')\n    while True: print('x'); time.sleep(0.01)")
        error = self.fails("td", "compute", "hangs", 1, env={"HOPS_UDF_TIMEOUT": "1s"}, code=10)
        self.assertIn("transformation `hangs:id` did not return", error)
        link = self.directory / "pid"
        link.unlink(missing_ok=True)
        process = self.start("td", "compute", "hangs", 1, env={"HOPS_UDF_TIMEOUT": "10m"})
        wait_until(link.is_symlink, "the function runs")
        process.kill()
        wait_until(lambda: not is_running(link.readlink()), "Python has ended")
        self.assertEqual(self.json("td", "list", "hangs", 1), [])

    def test_a_server_keeps_python_running_and_replaces_it_after_a_crash(self):
        self.create_group()
        self.create_view("process", "return os._exit(1) if x == 3 else os.getpid()")
        read = ["fv", "get", "process", "--host", self.serve().url, "--entry"]
        first, second = (self.json(*read, entry) for entry in ("id=1", "id=2"))
        self.assertEqual(first["process_id_"], second["process_id_"])
        self.assertIn("exited with code 1", self.fails(*read, "id=3"))
        self.assertNotEqual(self.json(*read, "id=1")["process_id_"], first["process_id_"])
