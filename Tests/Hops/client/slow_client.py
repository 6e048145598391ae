# SPDX-License-Identifier: Apache-2.0
"""The Python client, on a local store and through a server."""

import datetime as dt
import decimal
import math
import multiprocessing
import os
import subprocess
import sys
import uuid
import warnings
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
from support import CHECKOUT, HOPS, HopsTest, free_port, wait_until

sys.path.append(str(CHECKOUT / "Sources/Python"))
import hivemind_hops
from hivemind_hops import HopsError, HopsWarning

DAY = dt.timedelta(days=1)
START = dt.datetime(2024, 1, 1)
KEYS = {"HOPS_WRITE_KEY": "write-0123456789abcdef", "HOPS_READ_KEY": "read-0123456789abcdef"}
EVERY_TYPE = pa.table(
    {
        "id": [2**62 + 1, 2, 3],
        "small": pa.array([-128, None, 1], pa.int8()),
        "single": pa.array([0.1, None, 3e38], pa.float32()),
        "real": [0.1 + 0.2, None, -math.inf],
        "flag": [True, None, False],
        "text": ['å "\n\\', None, ""],
        "data": [b"\x00\\x41\xff'", None, b""],
        "day": [dt.date(1969, 12, 31), None, dt.date(2024, 2, 29)],
        "moment": [dt.datetime(2024, 1, 1, 1, 2, 3, 450), None, dt.datetime(1960, 1, 1, 0, 0, 0, 500000)],
        "price": pa.array([decimal.Decimal("12345678901234567890.12"), None, 0], pa.decimal128(30, 2)),
        "list": pa.array([[0.1, None], None, []], pa.list_(pa.float32())),
        "pair": [{"a": 1, "b": [dt.date(2024, 1, 1)]}, None, {"a": None, "b": []}],
    }
).sort_by("id")


class ClientTest(HopsTest):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, self.env | {"HOPS_PROGRAM": str(HOPS)}, clear=True))
        self.project = self.enterContext(self.login())
        self.fs, self.registry = self.project.get_feature_store(), self.project.get_model_registry()

    def login(self):
        return hivemind_hops.login()

    def raises(self, code, text, call, *arguments, **options):
        with self.assertRaisesRegex(HopsError, text) as caught:
            call(*arguments, **options)
        self.assertEqual(caught.exception.code, code)

    def group(self, name, rows, **options):
        group = self.fs.create_feature_group(name, **{"primary_key": "id", "online_enabled": True} | options)
        group.insert(rows)
        return group

    def users(self, **options):
        rows = [{"id": n % 50, "seen": START + n * DAY, "age": n, "city": "ab"[n % 2]} for n in range(200)]
        return self.group("users", rows, event_time="seen", **options)


class Cases:
    """A local store is also behind HTTP. These cases cover the differences: compression, the sandbox and transfers."""

    def test_every_type_keeps_its_value_offline_and_online(self):
        for name, rows in [("arrow", EVERY_TYPE), ("polars", pl.from_arrow(EVERY_TYPE).lazy())]:
            group = self.group(name, rows)
            self.assertEqual(group.read(dataframe_type="arrow").to_pylist(), EVERY_TYPE.to_pylist())
        view = self.fs.create_feature_view("v", group.select_all())
        keys = EVERY_TYPE.select(["id"])
        self.assertEqual(view.get_feature_vectors(keys, return_type="dict"), EVERY_TYPE.to_pylist())
        online = view.get_feature_vectors(keys.to_pandas(), return_type="pandas")
        # pandas cannot compare nested values.
        pd.testing.assert_frame_equal(online.iloc[:, :-2], view.get_batch_data().iloc[:, :-2], check_exact=True)
        self.assertTrue(
            view.get_feature_vectors(keys, return_type="polars").equals(group.read(dataframe_type="polars"))
        )

    def test_training_inputs_are_the_columns_of_an_online_vector(self):
        users = self.users()
        rows = [
            {"order": n, "user": n % 50, "at": START + (n + 50) * DAY, "sum": n * 1.5, "y": n % 2} for n in range(100)
        ]
        orders = self.group("orders", rows, primary_key="order", event_time="at")
        query = orders.select(["sum", "y"]).join(users.select(["city", "age"]), left_on="user", prefix="u_")
        self.fs.create_transformation_functions("from hopsworks import udf\n@udf(float)\ndef twice(x): return x * 2.0")
        steps = ["one_hot_encoder:u_city", "twice:u_age", "standard_scaler:sum"]
        view = self.fs.create_feature_view("v", query, labels="y", request_values="sum", transformation_functions=steps)
        spine = pl.DataFrame(rows).select("y", "sum", "at", "order", note=pl.lit("x"))
        for options in [{"test_size": 0.3}, {"test_start": START + 120 * DAY, "spine": spine}]:
            x_train, x_test, y_train, y_test = view.train_test_split(**options)
            self.assertEqual([len(x_train), len(x_test), *y_train, len(y_test)], [70, 30, "y", 30])
            view.init_serving(view.get_last_accessed_training_dataset())
            vector = view.get_feature_vector({"order": 1}, request_parameters={"sum": 3}, return_type="pandas")
            self.assertEqual(list(vector.dtypes.items()), list(x_train.dtypes.items()))
        self.assertEqual(x_train.u_age.tolist(), list(range(50, 120)))
        self.assertTrue(view.verify()["ok"])
        self.assertTrue(view.drift(features=["u_age"], start_time=START + 120 * DAY)["drifted"])

        model = self.registry.python.create_model("m", feature_view=view).save({})
        self.assertEqual(model.get_feature_view().get_feature_vectors([{"order": 1, "sum": 3}]), vector.values.tolist())

    def test_models_keep_their_files_and_aliases(self):
        (self.directory / "m/a b").mkdir(parents=True)
        self.write("m/a b/ü&.bin", b"\0" * 3_000_000)
        self.write("m/empty", "")
        first = self.registry.python.create_model("m", metrics={"auc": np.float32(0.5)}).save(self.directory / "m")
        self.registry.sklearn.create_model("m").save({"weights": [1]}).set_alias("production")
        self.assertEqual(self.registry.get_model("m@production").load(), {"weights": [1]})
        first.set_alias("production")
        model = self.registry.get_model("m@production")
        copy = Path(model.download(self.directory / "copy"))
        self.assertEqual((model.training_metrics, (copy / "a b/ü&.bin").stat().st_size), ({"auc": 0.5}, 3_000_000))
        self.raises("conflict", "not an empty directory", model.download, copy)
        self.raises("conflict", "production", model.delete)
        next(self.store.rglob("empty")).write_text("changed")
        self.raises("failed", "digest", model.download, self.directory / "bad")
        self.assertFalse((self.directory / "bad").exists())
        model.delete_alias("production")
        model.delete()
        (self.directory / "m/link").symlink_to(self.write("outside", "x"))
        self.raises("invalid", "link", self.registry.python.create_model("m").save, self.directory / "m")
        self.assertEqual([model.version for model in self.registry.get_models("m")], [2])

    def test_definitions_and_other_writers_are_visible(self):
        text = "groups: [{name: g, primary_key: id, online: true, features: {id: int, x: int}}]\n"
        file = self.write("f.yaml", text + "views: [{name: v, feature_group: g}]")
        self.assertEqual([change["action"] for change in self.fs.plan(file)["changes"]], ["create"] * 2)
        self.fs.apply(file)
        view = self.fs.get_feature_view("v")
        for x in (1, 2):
            self.insert("g", [{"id": 1, "x": x}])
            self.assertEqual(view.get_feature_vector({"id": 1}), [1, x])
        self.raises("invalid", "colour", self.fs.apply, self.write("bad.yaml", "colour: red"))

    def test_threads_forks_and_large_batches_get_their_own_vectors(self):
        view = self.fs.create_feature_view("v", self.group("g", {"id": range(12000), "x": range(12000)}).select("x"))
        self.assertEqual(view.get_feature_vectors({"id": range(12000)}), [[n] for n in range(12000)])

        def read(start):
            for n in range(start, start + 100):
                self.assertEqual(view.get_feature_vector({"id": n}), [n])

        child = multiprocessing.get_context("fork").Process(target=lambda: (read(5000), self.project.close()))
        child.start()
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(read, range(0, 400, 100)))
        child.join(120)
        self.assertEqual(child.exitcode, 0)
        read(0)


class LocalTest(Cases, ClientTest):
    def test_keys_and_request_values_can_have_any_scalar_type(self):
        keys = ["small", "flag", "text", "data", "day", "moment", "price"]
        rows = EVERY_TYPE.slice(1)
        view = self.fs.create_feature_view("v", self.group("g", rows, primary_key=keys).select(["id"]))
        self.assertEqual(view.get_feature_vectors(rows.select(keys)), [[3], [2**62 + 1]])
        entry = rows.select(keys).to_pylist()[1]
        for moment in [np.datetime64(entry["moment"], "ns"), pd.Timestamp(entry["moment"], tz="UTC").tz_convert("CET")]:
            self.assertEqual(view.get_feature_vector(entry | {"small": np.int8(-128), "moment": moment}), [2**62 + 1])

    def test_pandas_tables_keep_their_index_categories_nulls_and_time_zones(self):
        times = pd.to_datetime(["2024-01-01 12:00", "2024-07-01 12:00"]).as_unit("ns").tz_localize("CET")
        columns = {
            "Kind": pd.Categorical(["a", None]),
            "n": pd.array([2**60 + 1, None]),
            "x": [math.nan, 1],
            "at": times,
        }
        group = self.group("g", pd.DataFrame(columns, index=pd.RangeIndex(2, name="id")))
        self.assertEqual(
            group.read(dataframe_type="arrow").to_pylist(),
            [
                {"id": 0, "kind": "a", "n": 2**60 + 1, "x": None, "at": dt.datetime(2024, 1, 1, 11)},
                {"id": 1, "kind": None, "n": None, "x": 1, "at": dt.datetime(2024, 7, 1, 10)},
            ],
        )
        fine = pd.DataFrame({"id": [5], "kind": "b", "n": 1, "x": 1, "at": pd.Timestamp(1)}, index=[7])
        self.raises("invalid", r'add `write_options\["truncate_times"\]`', group.insert, fine)
        self.assertEqual(group.insert(fine, {"truncate_times": True})["rows"], 1)
        self.assertEqual(group.insert(self.write("more.csv", "id,kind,n,x,at\n9,c,1,1,2024-01-01\n"))["rows"], 1)
        self.assertEqual(len(group.read()), 4)

    def test_empty_tables_uuids_and_nan_are_read_alike_offline_and_online(self):
        key = uuid.UUID(int=7)
        group = self.group("g", pd.DataFrame({"ID": [key], "My Value": [1], "x": [2]}))
        self.assertEqual([group.insert(rows)["rows"] for rows in ([], pd.DataFrame(), group.read()[:0])], [0, 0, 0])
        view = self.fs.create_feature_view("v", group.select_except(["My Value"]), request_values="r:double")
        entries = [{"id": str(key), "r": math.nan}]
        for rows, value in [(entries, "None"), (pd.DataFrame(entries), "None"), (pl.DataFrame(entries), "nan")]:
            (offline,) = view.get_batch_data(spine=rows, dataframe_type="arrow").to_pylist()
            self.assertEqual(repr(view.get_feature_vectors(rows, return_type="dict")), repr([offline]))
            self.assertEqual((offline["x"], repr(offline["r"])), (2, value))

    def test_bad_input_changes_nothing(self):
        group = self.fs.get_or_create_feature_group("g", primary_key=["id"])
        self.raises("invalid", "column `x` has the type null", group.insert, [{"id": 1, "x": None}])
        self.raises("invalid", "as a table", group.insert, pd.DataFrame({"id": [1, "a"]}))
        self.raises("invalid", "as a table", group.insert, 7)
        self.raises("invalid", "unknown option `unit`", group.insert, [{"id": 1}], {"unit": "s"})
        self.raises("notFound", "not created yet", group.read)
        self.raises("notFound", "nothing", self.fs.get_feature_view, "nothing")
        self.assertEqual(self.fs.get_feature_groups(), [])

    def test_a_rejected_first_insert_creates_nothing(self):
        group = self.fs.create_feature_group("g", primary_key="id", event_time="at", checks="age >= 0")
        row = {"id": 1, "at": 1_700_000_000, "age": 1}
        self.raises("invalid", "age >= 0", group.insert, [row | {"age": -1}])
        self.raises("invalid", "must not be null", group.insert, [row, row | {"id": None}])
        self.raises("invalid", "ambiguous", group.insert, [row | {"at": 20240101}])
        self.raises("invalid", "not online", group.insert, [row], online_only=True)
        self.assertEqual(self.fs.get_feature_groups(), [])
        self.assertEqual(group.insert([row], {"time_unit": "s"})["commit"], 1)
        self.assertEqual((group.info["timeUnit"], len(group.read())), ("s", 1))
        self.raises("conflict", "already exists", self.group, "g", [row])
        self.assertEqual(self.group("empty", pa.table({"id": [1]})[:0]).commit_details(), [])
        online = self.fs.create_feature_group("Online", primary_key="id", online_enabled=True)
        online.insert([row], online_only=True)
        self.assertEqual(self.fs.create_feature_view("v", online.select("age")).get_feature_vector({"id": 1}), [1])

    def test_loaders_that_race_all_store_their_rows(self):
        def load(n):
            group = groups[n]
            group.insert([{"id": n, "x": n}])
            self.fs.get_or_create_feature_group("typed", primary_key="id", features={"id": "int"}).insert([{"id": n}])
            return self.fs.get_or_create_feature_view("v", group.select("x")).info["id"]

        groups = [self.fs.get_or_create_feature_group("g", primary_key="id") for _ in range(6)]
        with ThreadPoolExecutor(6) as pool:
            self.assertEqual(len(set(pool.map(load, range(6)))), 1)
        self.assertEqual([len(group.read()) for group in self.fs.get_feature_groups()], [6, 6])

    def test_get_or_create_warns_about_each_difference(self):
        features = {"id": "int", "at": "timestamp", "x": "int", "y": "int"}
        same = {"primary_key": "ID", "event_time": "at", "ttl": "1d", "checks": "x > 0", "online_enabled": True}
        options = {"labels": "y", "windows": "g id 1d count", "transformation_functions": "log_transform:x"}
        with warnings.catch_warnings(action="error"):
            for given in (features, features, None):
                group = self.fs.get_or_create_feature_group("g", features=given, **same)
                view = self.fs.get_or_create_feature_view("v", group.select(["x", "y"]), **options)
            self.assertEqual(self.fs.get_or_create_feature_group("g").info, group.info)
            self.fs.get_or_create_feature_group("g", primary_key="id", event_time="at")
        for change, text in [
            ({"ttl": np.int64(7200)}, "the TTL to 7200 "),
            ({"event_time": "when"}, "no feature `when`"),
            ({"partition_key": "y"}, "the partition key"),
            ({"online_enabled": False}, "online"),
            ({"checks": "x > 1"}, "add the check `x > 1`"),
            ({"features": features | {"x": "double"}}, "widen the feature x from int to double"),
            ({"features": features | {"z": "int"}}, "add the feature z"),
        ]:
            with self.assertWarnsRegex(HopsWarning, text):
                self.assertEqual(self.fs.get_or_create_feature_group("g", **same | change).info, group.info)
        for selected, change in [(["x", "id"], {}), *((["x", "y"], {name: None}) for name in options)]:
            with self.assertWarnsRegex(HopsWarning, "view `v` is used, although its definition differs"):
                found = self.fs.get_or_create_feature_view("v", group.select(selected), **options | change)
            self.assertEqual(found.info, view.info)

    def test_rows_are_erased_by_any_column(self):
        users = self.users()
        self.raises("invalid", "either `keys` or `where`", users.delete_rows)
        self.raises("invalid", "use `where`", users.delete_rows, [{"city": "a"}])
        self.assertEqual(users.delete_rows(where={"city": "a"}, erase=True)["rows"], 100)
        self.assertEqual(users.delete_rows(where={"age": [np.int8(1), 3]})["rows"], 2)
        self.assertEqual(users.delete_rows(where=pd.DataFrame({"seen": [START + 5 * DAY]}))["rows"], 1)
        with self.assertWarnsRegex(HopsWarning, "no row"):
            self.assertEqual(users.delete_rows(where=[], erase=True)["rows"], 0)

    def test_checks_new_features_and_deletions(self):
        users = self.users(checks=["age >= 0"], warn="city not null")
        row = {"id": 99, "seen": START, "age": 1, "city": None}
        self.raises("invalid", "age >= 0", users.insert, [row | {"age": -1}])
        with self.assertWarnsRegex(HopsWarning, "city not null") as caught:
            users.insert([row])
        self.assertEqual(caught.filename, __file__)
        users.remove_checks("age >= 0")
        users.add_checks(["age < 500"])
        users.append_features({"score": "double"})
        self.raises("invalid", "age < 500", users.insert, [row | {"age": 500, "score": 1}])
        view = self.fs.create_feature_view("v", users.select_all())
        dataset = view.create_training_data()
        self.assertEqual(users.delete_rows(pd.DataFrame({"id": [1, 2]}))["rows"], 8)
        self.assertEqual([item["version"] for item in users.delete_rows([{"id": 3}], erase=True)["datasets"]], [1])
        self.raises("notFound", "'id': 1", view.get_feature_vectors, [{"id": 4}, {"id": 1}], allow_missing=False)
        self.assertEqual((len(users.read()), len(dataset.read())), (189, 201))
        self.assertEqual(len(users.read(commit=users.commit_details()[0]["id"]).query("id == 3")), 0)
        self.assertEqual(users.get_statistics()["rowCount"], 189)

    def homes(self, steps, labels):
        rows = [{"id": n, "rooms": n + 1, "price": 100.0 * (n + 1), "kind": "ab"[n % 2]} for n in range(8)]
        query = self.group("homes", rows).select(["rooms", "price", "kind"])
        functions = [
            "from hopsworks import udf",
            "@udf(float)\ndef twice(x): return x * 2.0",
            "@udf(float, drop=['x', 'y'])\ndef ratio(x, y): return x / y",
        ]
        self.fs.create_transformation_functions("\n".join(functions))
        return self.fs.create_feature_view("v", query, labels=labels, transformation_functions=steps)

    def check_columns(self, view, inputs, targets):
        x_train, x_test, y_train, y_test = view.train_test_split(0.25)
        self.assertEqual([[*x_train], [*x_test], [*y_train], [*y_test]], [inputs, inputs, targets, targets])
        spine = pd.DataFrame({"id": [1, 2], "price": [5.0, 6.0], "note": "x"})
        self.assertEqual([[*part] for part in view.training_data(spine=spine)], [inputs, targets])
        view.init_serving(1)
        self.assertEqual([*view.get_feature_vector({"id": 1}, return_type="dict")], inputs)
        self.assertEqual([*view.get_batch_data()], inputs)
        self.assertEqual([*view.get_batch_data(spine=spine)], inputs)
        self.assertEqual([*view.get_batch_data(spine=spine, with_labels=True)], inputs + targets)
        self.assertEqual([*view.get_batch_data(spine=spine, with_spine=True)], [*spine, *inputs])

    def test_the_outputs_of_labels_are_not_inputs(self):
        steps = ["log_transform:price", "min_max_scaler:log_transform_price_", "one_hot_encoder:kind", "twice:rooms"]
        targets = ["min_max_scaler_log_transform_price__", "one_hot_encoder_kind_0", "one_hot_encoder_kind_1"]
        self.check_columns(self.homes(steps, ["price", "kind"]), ["rooms", "twice_rooms_"], targets)

    def test_a_function_of_a_label_and_a_feature_takes_no_input_away(self):
        view = self.homes(["ratio:price,rooms", "twice:price"], "price")
        self.check_columns(view, ["rooms", "kind"], ["ratio_price_rooms_", "twice_price_"])
        x, y = view.get_training_data(1, labels="twice_price_")
        self.assertEqual(([*x], [*y]), (["rooms", "kind"], ["twice_price_"]))

    def test_the_outputs_of_a_datasets_labels_are_not_inputs(self):
        view = self.homes(["log_transform:price", "twice:rooms"], None)
        x, y = view.training_data(labels="price")
        self.assertEqual(([*x], [*y]), (["rooms", "kind", "twice_rooms_"], ["log_transform_price_"]))
        self.registry.python.create_model("m", feature_view=view).save({})
        self.assertEqual(self.project.call("GET", "/v1/models/m/features")["inputColumns"], [*x])
        x, y = view.get_training_data(1, labels="rooms")
        self.assertEqual(([*x], [*y]), (["kind"], ["rooms"]))
        self.raises("invalid", "did you mean `rooms`", view.get_training_data, 1, labels="room")

    def test_a_selection_keeps_its_windows_and_a_dataset_its_labels(self):
        users, shops = self.users(ttl="1000w"), self.group("shops", [{"id": 1, "rent": 5, "size": 6}])
        self.assertEqual(users.info["ttlSeconds"], 1000 * 7 * 86400)
        query = users.select("age").join(shops.select("rent"))
        view = self.fs.create_feature_view("v", query, windows="users id 1d count")
        spine = pd.DataFrame({"id": [1, 2], "event_timestamp": START + 2 * DAY, "late": [0, 1]})
        self.raises("invalid", "`DataFrame` has no time.*\n.*`time_column`", view.get_batch_data, spine=spine[["id"]])
        self.raises("invalid", "did you mean `late`", view.training_data, spine=spine, labels="lat")
        view.training_data(spine=spine, labels="late")
        x, y = self.fs.get_feature_view("v").get_training_data(1)
        self.assertEqual(([*x], y.late.tolist()), (["age", "rent", "users_count_1d"], [0, 1]))
        self.assertEqual([*view.get_feature_vectors([], return_type="pandas")], [*x])
        with self.assertWarnsRegex(HopsWarning, "another `primary_key`: id"):
            self.fs.get_or_create_feature_group("shops", primary_key="rent")

    def test_a_join_adds_only_the_selected_features(self):
        users = self.users()
        cohort = self.group("cohort", [{"id": 1, "seen": START, "churned": True}], event_time="seen")
        for index, (joined, options, expected) in enumerate(
            [
                (cohort.select("id"), {}, ["age"]),
                (
                    cohort.select_except(["churned", "seen"]),
                    {"windows": "users id 1d count"},
                    ["age", "users_count_1d"],
                ),
                (cohort.select_except("churned"), {}, ["age", "seen"]),
                (cohort.select("id"), {"features": "city"}, ["city"]),
                (cohort.select("id"), {"labels": "churned"}, ["age"]),
            ]
        ):
            query = users.select("age").join(joined, join_type="inner")
            view = self.fs.create_feature_view(f"v{index}", query, **options)
            x, _ = view.training_data()
            self.assertEqual(([*x], len(x)), (expected, 4))
            self.assertEqual([*view.get_feature_vector({"id": 1}, return_type="dict")], expected)

    def test_the_session_needs_its_key_and_ends_with_a_killed_client(self):
        script = "import hivemind_hops as h; p = h.login(); print(p._connection._url.geturl(), flush=True); input()"
        options = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "cwd": CHECKOUT / "Sources/Python"}
        with subprocess.Popen([sys.executable, "-c", script], text=True, **options) as client:
            url = client.stdout.readline().strip()
            self.fails("fg", "list", "--host", url, code=4)
            client.kill()
        wait_until(lambda: self.run_hops("fg", "list", "--host", url).returncode == 3, "the session has ended")

    def test_predictions_share_a_process_and_follow_the_deployment(self):
        script = self.write("p.py", "class Predictor:\n    def predict(self, rows): return [sum(row) for row in rows]")
        for _ in range(2):
            model = self.registry.python.create_model("m").save({})
        model.set_alias("live")
        key = self.write("key", "k" * 20)
        deployment = self.registry.get_model("m@live").deploy(script=script, key_file=key)
        self.addCleanup(deployment.delete)
        self.raises("unauthenticated", "with `key_file`", deployment.predict, inputs=[[1]])
        self.raises("invalid", "colour", deployment.predict, inputs=[[1]], colour="red")

        def predict(n):
            return deployment.predict(inputs=[[n, 1]], key_file=key)["predictions"][0]

        with mock.patch("subprocess.Popen", wraps=subprocess.Popen) as started, ThreadPoolExecutor(2) as pool:
            self.assertEqual(list(pool.map(predict, range(20))), list(range(1, 21)))
        self.assertLessEqual(started.call_count, 2)
        self.registry.get_model("m", 1).set_alias("live")
        self.assertIn("now names version 1", deployment.get_state()["message"])
        deployment.stop()
        self.raises("conflict", "not running", predict, 1)
        deployment.start()
        self.assertEqual(predict(1), 2)

    def test_login_reports_what_is_wrong(self):
        self.raises("invalid", "project", hivemind_hops.login, project="../x")
        self.raises("unreachable", "cannot reach", hivemind_hops.login, f"http://127.0.0.1:{free_port()}")
        with mock.patch.dict(os.environ, HOPS_PROGRAM="/bin/false"):
            self.raises("failed", "install the package", hivemind_hops.login)
        self.project.close()
        self.raises("invalid", "closed", self.fs.get_feature_groups)


class ServerTest(Cases, ClientTest):
    def login(self):
        self.server = self.serve("--upload-limit", 4, env=KEYS)
        return hivemind_hops.login(self.server.url, api_key_value=KEYS["HOPS_WRITE_KEY"])

    def test_keys_projects_and_limits_apply(self):
        url, users = self.server.url, self.users()
        self.raises("invalid", "large|limit|at most", users.insert, self.write("large.csv", b"x" * 50_000_000))
        with mock.patch.dict(os.environ, HOPS_PROGRAM="/missing"):
            self.raises("unauthenticated", "needs an API key", hivemind_hops.login, url)
            with hivemind_hops.login(url, api_key_value=KEYS["HOPS_READ_KEY"]) as reader:
                group = reader.get_feature_store().get_feature_group("users")
                self.assertEqual(len(group.read()), 200)
                self.raises("denied", "only read", group.delete_rows, [{"id": 1}])
                self.fs.create_feature_view("v", users.select("age"))
                view = reader.get_feature_store().get_feature_view("v")
                self.assertEqual(view.get_batch_data(spine=[{"id": 1, "seen": START + DAY}]).age.tolist(), [1])
                self.assertEqual((view.get_feature_vector({"id": 1}), view.verify()["ok"]), ([151], True))
                self.raises("denied", "only read", view.training_data)
        (self.directory / ".hops").mkdir(exist_ok=True)
        self.write(".hops/config", f"host: {url}\napi_key: {KEYS['HOPS_READ_KEY']}\nproject: other\n")
        del os.environ["HOPS_STORE"]
        for project, count in [(None, 0), ("default", 1)]:
            with hivemind_hops.login(project=project) as saved:
                self.assertEqual(len(saved.get_feature_store().get_feature_groups()), count)

    def test_the_client_outlives_a_restart_of_the_server(self):
        users = self.users()
        self.server.kill()
        self.server.wait()
        self.serve("--listen", self.server.url.removeprefix("http://"), env=KEYS)
        self.assertEqual(len(users.show(3)), 3)
