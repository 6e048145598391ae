# SPDX-License-Identifier: Apache-2.0
"""Values and models pass through the Python client unchanged, or it says what to change."""

import datetime as dt
import itertools
import math
import os
import random
import subprocess
import sys
from decimal import Decimal
from unittest import mock

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
from pyarrow import parquet
from support import CHECKOUT, free_port

from client.slow_client import ClientTest, HopsWarning


def samples(rng):
    """Arrow types, each with its extreme values and a random one."""
    for name in "int8 int16 int32 int64 uint8 uint16 uint32 uint64".split():
        ends = np.iinfo(name)
        yield pa.type_for_alias(name), [ends.min, ends.max, rng.randint(ends.min, ends.max)]
    for name in ("float16", "float32", "float64"):
        ends = np.finfo(name)
        values = [ends.min, ends.smallest_subnormal, math.inf, rng.random()]
        yield pa.type_for_alias(name), np.array(values, name).tolist()
    yield pa.bool_(), [True, False]
    for kind in (pa.string(), pa.large_string(), pa.dictionary(pa.int32(), pa.string())):
        yield kind, ["", "NA", " 1.0 ", '\0å"\\x41\n%20', chr(rng.randrange(0x10000, 0x10FFFF))]
    yield pa.binary(), [b"", b"\\x41", rng.randbytes(9)]
    for kind in (pa.date32(), pa.date64()):
        yield kind, [dt.date.min, dt.date.max, dt.date.fromordinal(rng.randrange(1, 10**6))]
    for unit, zone in itertools.product(("s", "ms", "us"), (None, "Asia/Tokyo")):
        scale = 1000 ** ("s", "ms", "us").index(unit)
        yield pa.timestamp(unit, zone), [-62135510400 * scale, 253402214400 * scale - 1, rng.randrange(10**9 * scale)]
    yield pa.timestamp("ns", "CET"), [-(2**63 // 1000) * 1000, rng.randrange(10**15) * 1000]
    for kind in (pa.decimal128(38, 0), pa.decimal128(38, 37), pa.decimal128(5, 2), pa.decimal256(50, 10)):
        limit = 10 ** min(kind.precision, 38) - 1
        yield kind, [Decimal(f"{digits}e-{kind.scale}") for digits in (limit, -limit, 1, rng.randrange(limit))]
    yield pa.list_(pa.int64()), [[], [2**63 - 1, None], [rng.getrandbits(62)]]
    yield pa.list_(pa.float32(), 2), [[0.5, None], [-math.inf, 2.0**100]]
    yield pa.struct({"a": pa.int64(), "b": pa.list_(pa.date32())}), [{"a": 2**53 + 1, "b": [dt.date.max]}, {"b": []}]


def comparable(table):
    """Times return in UTC without a zone."""
    fields = [f.with_type(pa.timestamp("us")) if pa.types.is_timestamp(f.type) else f for f in table.schema]
    return table.cast(pa.schema(fields)).to_pydict()


class ValuesTest(ClientTest):
    def test_each_type_of_each_library_returns_equal(self):
        rng, columns = random.Random(1), {"id": pa.array(range(8))}
        for index, (kind, values) in enumerate(samples(rng)):
            columns[f"c{index}"] = pa.array(rng.sample([*values, *[None] * 8][:8], 8), kind)
        table = pa.table(columns)
        # Polars has no decimals of 256 bits, and reads date64 as a time.
        narrow = table.select([f.name for f in table.schema if not str(f.type).startswith(("decimal256", "date64"))])
        for name, given, rows in [
            ("arrow", table, table),
            ("polars", narrow, pl.from_arrow(narrow)),
            ("pandas", table, table.to_pandas(types_mapper=pd.ArrowDtype)),
        ]:
            expected, group = comparable(given), self.group(name, rows)
            view = self.fs.create_feature_view(name, group.select_all())
            keys = self.fs.create_feature_view(f"{name}_keys", group.select("id"))
            results = {"online": view.get_feature_vectors(given.select(["id"]), return_type="arrow")}
            results["labels"] = keys.get_batch_data(spine=rows, with_spine=True, dataframe_type="arrow")
            for library in ("arrow", "polars", "pandas"):
                results[f"before {library}"] = group.read(dataframe_type="arrow")
                group.insert(group.read(dataframe_type=library))
            results["last"] = group.read(dataframe_type="arrow")
            for (step, result), column in itertools.product(results.items(), expected):
                with self.subTest(name, step=step, type=given[column].type):
                    self.assertEqual(result[column].to_pylist(), expected[column])

    def test_values_that_would_change_are_rejected_everywhere(self):
        moment, hour = pd.Timestamp("2024-01-01 00:00:00.000000001", tz="UTC"), dt.timedelta(hours=1)
        cases = [
            ("bigint", pd.Series([hour]), "total_seconds"),
            ("bigint", [np.timedelta64(1, "ns")], "total_seconds"),
            ("array<bigint>", [[hour]], "total_seconds"),
            ("bigint", pd.period_range("2024-01", periods=1, freq="M"), "to_timestamp"),
            ("string", pd.cut([1], [0, 2]), "astype"),
            ("binary", pl.Series([object()]), "pl.String"),
            ("bigint", [2.0**53], "Int64"),
            ("string", np.array([2**24], "float32"), "Int64"),
            ("struct<a:array<bigint>>", [{"a": [1e18]}], "Int64"),
            ("string", [b"\xff"], "decode"),
            ("timestamp", pd.Series([moment]), "000000001"),
            ("timestamp", [moment], "000000001"),
            ("timestamp", [np.datetime64(1, "ns")], "000000001"),
            ("date", [dt.date(2024, 1, 1), dt.datetime(2024, 1, 1, 12)], "to_datetime|valid date"),
            ("decimal(38,0)", [Decimal(10**40)], "38 digits|valid decimal"),
            ("bigint", [2**64], "Decimal|valid bigint"),
            ("float", [1e300], "out of range"),
            ("float", [2**24 + 1], "would become"),
            ("double", [2**53 + 1], "would become"),
            ("double", [Decimal("12345678901234567891")], "would become"),
            ("array<double>", [[2**53 + 1]], "would become|valid array"),
            ("double", [1.5, True], "booleans|valid double"),
            ("array<double>", [[1.5, True]], "booleans|valid array"),
        ]
        keys = self.group("keys", [{"id": 1}]).select_all()
        for index, (kind, values, hint) in enumerate(cases):
            group = self.fs.create_feature_group(f"g{index}", primary_key="id", features={"id": "int", "x": kind})
            view = self.fs.create_feature_view(f"v{index}", keys, request_values=f"x:{kind}")
            table = {"id": range(len(values)), "x": values}
            calls = [(group.insert, {"features": table}), (view.get_batch_data, {"spine": table})]
            calls.append((view.get_feature_vectors, {"entry": table}))
            if isinstance(values, list):
                calls.append((view.get_feature_vector, {"entry": {"id": 1, "x": values[-1]}}))
            for call, arguments in calls:
                with self.subTest(call.__name__, kind=kind, values=values):
                    if kind == "timestamp" and "entry" in arguments:
                        self.assertWarnsRegex(HopsWarning, "`x`.*nanoseconds.*floor", call, **arguments)
                        continue
                    self.raises("invalid", f"(?s)(?=.*`x`).*({hint})", call, **arguments)

    def test_floats_and_bytes_become_the_text_that_they_stand_for(self):
        types = {"id": "string", "tags": "array<string>", "name": "string"}
        group = self.fs.create_feature_group("g", primary_key="id", features=types)
        rows = {"ID": [1.0, 1.5], "tags": [None, [2.0, None]], "name": ["å".encode(), None], "wait": dt.timedelta(1)}
        group.insert(pd.DataFrame(rows), {"ignore_unknown_columns": True})
        group.delete_rows([{"id": 1.5}, {"id": 3.0}])
        group.insert(pd.DataFrame(rows)[1:].drop(columns="wait").assign(ID=2.5))
        expected = {"id": ["1", "2.5"], "tags": [None, ["2", None]], "name": ["å", None]}
        self.assertEqual(group.read(dataframe_type="arrow").to_pydict(), expected)
        query = self.group("shops", [{"id": 1, "area": "1"}]).select("area")
        view = self.fs.create_feature_view("v", query.join(group.select("name"), left_on="area", prefix="a_"))
        self.assertEqual(view.get_batch_data(spine={"area": [1.0, None]}).a_name[0], "å")
        with self.assertWarnsRegex(HopsWarning, "`at`.*text"):
            view.get_batch_data(spine={"id": [1], "at": [dt.time(1)]})

    def test_a_parquet_file_is_converted_like_a_table(self):
        types = {"id": "string", "x": "bigint"}
        group, path = self.fs.create_feature_group("g", primary_key="id", features=types), self.directory / "t.parquet"
        for values, hint in [([dt.timedelta(hours=1)], "total_seconds"), ([2.0**53], "Int64")]:
            pd.DataFrame({"id": ["a"], "x": values}).to_parquet(path)
            self.raises("invalid", f"(?s)`x`.*{hint}", group.insert, path)
        pd.DataFrame({"id": [10115.0, 1.5], "x": [None, 2]}, index=[7, 3]).to_parquet(path)
        group.insert(path)
        self.hops("fg", "insert", "g", "--file", path)
        self.assertEqual(group.read(dataframe_type="arrow").to_pydict(), {"id": ["1.5", "10115"], "x": [2, None]})
        self.raises("invalid", "not a valid Parquet", group.insert, self.write("cut.parquet", path.read_bytes()[:-9]))

    def test_the_command_rejects_parquet_columns_that_the_engine_would_misread(self):
        hour, wide = dt.timedelta(hours=1), pa.array([Decimal("12345678901234567.891")], pa.decimal256(50, 3))
        cases = [
            ("decimal(38,3)", pa.table({"x": wide}), "38 digits"),
            ("array<double>", pa.table({"x": pa.ListArray.from_arrays([0, 1], wide)}), "38 digits"),
            ("bigint", pa.table({"x": [hour]}), "durations"),
            ("double", pl.DataFrame({"x": [hour]}), "durations"),
            ("struct<a:array<bigint>>", pa.table({"x": [{"a": [hour]}]}), "durations"),
            ("string", pa.table(pd.DataFrame({"x": pd.period_range("2024-01", periods=1, freq="M")})), "periods"),
            ("string", pl.DataFrame({"x": pl.Series([65], dtype=pl.Int128)}), "128 bits"),
            ("string", pa.table({"x": [b"\xff"]}), "UTF-8"),
            ("array<string>", pa.table({"x": [[b"\xff"]]}), "UTF-8"),
            ("double", pa.table({"x": [Decimal("12345678901234567891.00")]}), "would become"),
            ("bigint", pa.table({"x": [2.0**53]}), "lost digits"),
        ]
        keys, path = self.group("keys", [{"id": 1}]).select_all(), self.directory / "t.parquet"
        for index, (kind, table, cause) in enumerate(cases):
            group = self.fs.create_feature_group(f"g{index}", primary_key="id", features={"id": "int", "x": kind})
            self.fs.create_feature_view(f"v{index}", keys, request_values=f"x:{kind}")
            if isinstance(table, pl.DataFrame):
                table.with_columns(id=1).write_parquet(path)
            else:
                parquet.write_table(table.add_column(0, "id", [[1]]), path)
            with self.subTest(kind, cause=cause):
                self.assertRegex(self.fails("fg", "insert", f"g{index}", "--file", path, code=2), f"`x`.*{cause}")
                self.assertRegex(self.fails("fv", "read", f"v{index}", "--entities", path, code=2), f"`x`.*{cause}")
                if cause != "38 digits":
                    self.raises("invalid", "`x`", group.insert, path)
        # The client reads wide decimals exactly, so it needs no rejection.
        parquet.write_table(pa.table({"id": [1], "x": wide}), path)
        (group := self.fs.get_feature_group("g0", 1)).insert(path)
        self.assertEqual(group.read(dataframe_type="arrow")["x"].to_pylist(), wide.to_pylist())

    def test_the_command_converts_parquet_columns_as_the_client_does(self):
        types = {"id": "int", "text": "string", "texts": "struct<a:array<string>>", "small": "decimal(38,20)"}
        rows = {"id": [1], "text": ["å\\".encode()], "texts": [{"a": ["å".encode(), None]}], "wait": [dt.timedelta(1)]}
        expected = {"id": 1, "text": "å\\", "texts": {"a": ["å", None]}, "small": Decimal("0.1")}
        for name, kind in [("a", pa.float32()), ("b", pa.float64())]:
            for features in (types, {"id": "int", "text": "string", "small": "decimal(38,20)"}):
                group = self.fs.create_feature_group(f"{name}{len(features)}", primary_key="id", features=features)
                parquet.write_table(pa.table(rows | {"small": pa.array([0.1], kind)}), self.directory / "t.parquet")
                self.hops("fg", "insert", group.name, "--file=t.parquet", "--ignore-unknown-columns")
                self.assertEqual(group.read(dataframe_type="arrow").to_pylist(), [{n: expected[n] for n in features}])
        self.hops("connector", "create", "file", "here", "--path", self.directory)
        external = ["--connector=here", "--table=t.parquet", "--primary-key=id", "--features=id:int,wait:bigint"]
        self.assertRegex(self.fails("fg", "create-external", "outside", *external, code=2), "`wait`.*durations")
        for columns in ("wait AS w", "* RENAME (wait AS w)", "#1 AS a, #2 AS b", "COLUMNS('wait') AS w"):
            self.assertIn(
                "no feature can", self.fails("connector", "preview", "here", f"--query=SELECT {columns} FROM t")
            )
        self.hops("connector", "preview", "here", "--query=SELECT wait / 1e6 AS wait FROM t")
        nested = pa.table({"id": [1], "trip": [{"wait": dt.timedelta(seconds=1)}]})
        parquet.write_table(nested, self.directory / "trips.parquet")
        self.assertIn("durations", self.fails("connector", "preview", "here", "--query=SELECT trip.wait FROM trips"))

    def test_a_first_insert_names_a_column_of_intervals(self):
        group = self.fs.create_feature_group("g", primary_key="id")
        self.raises("invalid", "(?s)`x`.*astype", group.insert, pd.DataFrame({"id": [1], "x": pd.cut([1], [0, 2])}))

    def test_a_view_and_a_deployment_in_use_follow_wider_types(self):
        types = {"id": "int", "a": "int", "b": "int", "c": "int", "f": "float"}
        group = self.fs.create_feature_group("g", primary_key="id", features=types, online_enabled=True)
        group.insert([{"id": 1, "a": 1, "b": 1, "c": 1, "f": 0.5}])
        view = self.fs.create_feature_view("v", group.select_except("id"))
        (self.directory / "model").mkdir()
        self.write("model/mine.py", "class Show:\n    def predict(self, rows): return [repr(row) for row in rows]")
        self.write("model/model.pkl", "cmine\nShow\n(tR.")
        deployment = self.registry.python.create_model("m", feature_view=view).save(self.directory / "model").deploy()
        self.addCleanup(deployment.delete)
        self.assertEqual(view.get_feature_vector({"id": 1}), [1, 1, 1, 0.5])
        group.widen_features({"a": "double", "b": "decimal(12,2)", "c": "bigint", "f": "double"})
        row = {"a": 1.5, "b": Decimal("2.75"), "c": 2**40, "f": 0.123456789012}
        group.insert([row | {"id": 2}])
        self.assertEqual(view.get_feature_vector(pd.DataFrame({"id": [2]}), return_type="dict"), row)
        self.assertEqual(view.get_feature_vector({"id": 2}, return_type="arrow").to_pylist(), [row])
        self.assertEqual(deployment.predict(inputs=[{"id": 2}])["predictions"], [repr([*row.values()])])

    def test_a_directory_and_a_server_need_a_choice(self):
        both = {"HOPS_HOST": f"http://127.0.0.1:{free_port()}"}
        self.group("g", [{"id": 1}])
        self.assertIn("HOPS_STORE and HOPS_HOST", self.fails("fg", "list", env=both, code=2))
        self.assertIn('"g"', self.hops("fg", "list", "--json", "--store", self.store, env=both))
        with mock.patch.dict(os.environ, both):
            self.raises("invalid", "HOPS_STORE and HOPS_HOST", self.login)

    def test_a_deployment_finds_a_string_key_by_a_float(self):
        view = self.fs.create_feature_view("v", self.group("g", [{"id": "10115", "x": 21}]).select("x"))
        (self.directory / "model").mkdir()
        self.write("model/mine.py", "class Double:\n    def predict(self, rows): return [2 * row[0] for row in rows]")
        self.write("model/model.pkl", "cmine\nDouble\n(tR.")
        deployment = self.registry.python.create_model("m", feature_view=view).save(self.directory / "model").deploy()
        self.addCleanup(deployment.delete)
        for inputs in (pd.DataFrame({"id": [10115.0]}), [{"id": 10115.0}]):
            self.assertEqual(deployment.predict(inputs=inputs)["predictions"], [42])
        self.raises("invalid", "lost digits", deployment.predict, inputs=[{"id": 2.0**53}])

    def test_a_group_changes_without_a_new_version(self):
        row = {"id": 1, "at": dt.datetime(2024, 1, 1)}
        group = self.group("g", [row], event_time="at")
        group.append_features({"x": "int"})
        group.widen_features({"x": "bigint"})
        group.fill(pd.DataFrame([row | {"x": 2**40}]))
        for ttl, seconds in [("2h", 7200), (None, None)]:
            group.set_ttl(ttl)
            self.assertEqual(group.info.get("ttlSeconds"), seconds)
        group.insert([row | {"id": 2, "x": 5}], online_only=True)
        group.materialize()
        self.assertEqual(group.read().x.tolist(), [2**40, 5])

    def test_the_first_decimals_leave_room_for_later_ones(self):
        for index, first in enumerate(["9.99", "5", "0.00", "1E+3", "-0.001"]):
            group = self.group(f"g{index}", [{"id": 1, "x": Decimal(first), "xs": [Decimal(first)]}])
            group.insert([{"id": 2, "x": Decimal("123456.7891"), "xs": [Decimal("12.5")]}])
            self.assertEqual(group.read().x.tolist(), [Decimal(first), Decimal("123456.7891")])
        declared = pa.table({"id": [1], "x": pa.array([Decimal("9.99")], pa.decimal128(10, 2))})
        self.assertEqual(self.group("declared", declared).features["x"], "decimal(10,2)")


NOTEBOOK = """
import pickle, warnings, joblib, numpy, hivemind_hops, mine
from sklearn.preprocessing import FunctionTransformer
def twice(x): return x * 2
new = hivemind_hops.login().get_model_registry().python.create_model("m")
step = [numpy.ones(9), FunctionTransformer(twice)]
joblib.dump(step, "a.joblib"); joblib.dump(step, "b.joblib", compress=3)
open("c.pkl", "wb").write(pickle.dumps(step, 2))
for model in (step, "a.joblib", "b.joblib", "c.pkl", mine.Double()):
    with warnings.catch_warnings(record=True) as seen:
        warnings.simplefilter("always")
        new.save(model)
    print(*(str(warning.message).split(",")[0].split(" needs ")[1] for warning in seen))
warnings.simplefilter("error", hivemind_hops.HopsWarning)
new.save(FunctionTransformer(numpy.log))
joblib.dump(mine.Double(), "model/model.pkl")
new.save("model")
"""


class ModelCodeTest(ClientTest):
    def test_save_names_the_code_that_a_deployment_lacks_and_its_advice_works(self):
        (self.directory / "model").mkdir()
        self.write("model/mine.py", "class Double:\n    def predict(self, rows): return [2 * row[0] for row in rows]")
        script = f"import sys; sys.path += ['model', {str(CHECKOUT / 'Sources/Python')!r}]\n{NOTEBOOK}"
        output = subprocess.check_output([sys.executable, "-B", "-c", script], cwd=self.directory, text=True)
        self.assertEqual(output.splitlines(), ["`twice` from `__main__`"] * 4 + ["`Double` from `mine`"])
        deployment = self.registry.get_model("m").deploy()
        self.addCleanup(deployment.delete)
        self.assertEqual(deployment.predict(inputs=[[21]])["predictions"], [42])
        self.raises("invalid", "(?s)lambda.*module", self.registry.python.create_model("m").save, lambda: 1)
