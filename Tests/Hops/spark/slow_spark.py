# SPDX-License-Identifier: Apache-2.0
"""The real Spark: its joins equal DuckDB's, and the `spark` verbs. Spark is slow to start, so each run covers a lot."""

import datetime
import json
import os
import random
import re
import signal
import socket
import subprocess

from cluster import ClusterTest
from stand_in import ServiceTest
from support import CACHE, HopsTest, wait_until

PYTHON = str(CACHE / "hops-spark-tools/bin/python3")
(SPARK_HOME,) = CACHE.glob("hops-spark-tools/lib/*/site-packages/pyspark")
PATIENT = ["--timeout", "5m"]
QUICK_JVM = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
QUICK = [f"--conf=spark.{process}.extraJavaOptions={QUICK_JVM}" for process in ("driver", "executor")]
PROGRAM = """
import json, sys, naps, pyspark
print(json.dumps(sys.argv[1:]))
with pyspark.SparkContext() as context:
    context.parallelize(range(4), 4).foreach(naps.nap)
"""
START = datetime.datetime(2024, 3, 31, tzinfo=datetime.UTC)
ALL_TYPES = {
    "tiny:tinyint": [-128, 7],
    "single:float": [0.1, "NaN"],
    "money:decimal(38,10)": ["1234567890123456789012345678.0123456789", "-0.5"],
    "flag:boolean": [True, False],
    "text:string": ["it's `x` ${y}", "\U0001f600\n"],
    "bytes:binary": ["a\\x00\\xFF"],
    "born:date": ["1500-02-28", "2024-02-29"],
    "seen:timestamp": ["1500-01-01 00:00:00.000001", "2024-03-31 02:30:00"],
    "vector:array<float>": [[0.1, None], []],
    "pair:struct<a:int,b:array<string>>": [{"a": 1, "b": ["x"]}, {"a": None, "b": None}],
}
JOINS = [
    "clicks LEFT user c_",
    "visits INNER user v_",
    "profiles LEFT user p_",
    "rates LEFT region r_",
    "empty LEFT user e_",
]
WINDOWS = [
    "clicks user 1h,1d count,sum:x,mean:x,min:x,max:at,stddev:x,last:device,count_distinct:device",
    "visits user 6h count:y,mean:y,sum:user,last:y,stddev:user",
    "orders user,region 2d sum:amount",
    "empty user 1d count",
]


class SparkTables(HopsTest):
    def create_tables(self):
        """Seeded tables with upserts, ties, null keys, and rows that are exactly as old as the TTL."""
        generator = random.Random(38)

        def time():
            return START + datetime.timedelta(hours=generator.randrange(48), seconds=generator.choice([0, 0, 1]))

        def text_time():
            return f"{time():%F %T}"

        def user():
            return generator.randrange(20)

        def one_of(*values):
            return lambda: generator.choice(values)

        def group(name, columns, options, counts):
            self.hops("fg", "create", name, "--features", ",".join(columns), "--primary-key", *options.split())
            for index, count in enumerate(counts):
                rows = [{key.partition(":")[0]: make() for key, make in columns.items()} for _ in range(count)]
                self.insert(name, rows)
                if index == 1:
                    self.hops("fg", "compact", name)

        value, region = generator.random, one_of("north", "south", "North", "\u00e9")
        orders = {"id:int": one_of(*range(400)), "user:int": one_of(None, *range(23)), "at:timestamp": text_time}
        group("orders", orders | {"region": region, "amount:double": value}, "id --event-time at", [300, 50])
        clicks = {"user:bigint": user, "device": one_of("a", "B", "\u00e9"), "at:timestamp": text_time}
        group("clicks", clicks | {"x:double": value}, "user,device --event-time at --ttl 2h", [400, 300, 200, 100])
        visits = {"user:int": user, "at:bigint": lambda: int(time().timestamp()) * generator.choice([1, 1000, 10**9])}
        group("visits", visits | {"y:double": one_of(None, 1, 2, 3)}, "user --event-time at --ttl 20h", [300])
        types = {column: one_of(None, *values) for column, values in ALL_TYPES.items()}
        group("profiles", {"user:int": one_of(*range(5, 30))} | types, "user", [30, 5, 5])
        rates = {"region": region, "day:date": one_of("2024-03-30", "2024-04-01", "2024-04-02"), "z:double": value}
        group("rates", rates, "region --event-time day", [8])
        group("empty", {"user:int": None, "at:timestamp": None, "w:struct<a:date>": None}, "user --event-time at", [])
        joins = [f"--join={join}" for join in JOINS] + [f"--window={window}" for window in WINDOWS]
        self.hops("fv", "create", "v", "--feature-group", "orders", *joins, "--transform", "standard_scaler:c_x")

    def assert_same_dataset(self, **options):
        splits = []
        for engine in ("duckdb", "spark"):
            arguments = ["--split", "train:0.7,test:0.3", "--seed", 1, "--filter", "amount > 0.05", "--engine", engine]
            version = self.json("td", "compute", "v", 1, *arguments, timeout=1200, **options)["version"]
            read = ["td", "read", "v", 1, "--td-version", version, "--split"]
            splits.append([self.json(*read, name) for name in ("train", "test")])
        self.assertEqual(*splits)
        matches = [row["c_at"] is not None for row in splits[0][0]]
        self.assertTrue(len(matches) > 100 and any(matches) and not all(matches))

    def assert_same_entities(self):
        times = [f"{START + datetime.timedelta(hours=hours):%F %T}" for hours in (30, 30, 47)]
        entities = [{"id": number, "at": time, "note": "kept"} for number in range(200) for time in times]
        read = ["fv", "read", "v", "--entities", self.write("entities.json", json.dumps(entities))]
        rows = self.json(*read)
        self.assertGreater(len(rows), 100)
        self.assertEqual(self.json(*read, "--engine", "spark", timeout=1200), rows)


class LocalSparkTest(SparkTables):
    def setUp(self):
        super().setUp()
        self.env |= {"HOPS_PYTHON": PYTHON, "HOPS_SPARK_MASTER": "local[2]", "TZ": "Europe/Berlin"}
        self.create_tables()

    def test_a_training_dataset_and_a_read_of_entities(self):
        self.assert_same_dataset()
        self.assert_same_entities()
        self.assertEqual(list((self.store / "scratch").iterdir()), [])

    def test_a_derived_group_with_plain_joins(self):
        self.hops("fg", "create", "users", "--primary-key", "user", "--features", "user:smallint,name")
        self.insert("users", [{"user": number, "name": f"n{number}"} for number in (-1, 3, 7, 40)])
        joins = ["--join=profiles FULL user p_", "--join=visits LEFT user v_", "--join=clicks LEFT user c_"]
        joins += ["--join=orders RIGHT user o_"]
        for engine in ("duckdb", "spark"):
            arguments = ["--base", "users", *joins, "--primary-key", "o_id", "--engine", engine]
            self.hops("fg", "derive", f"by_{engine}", *arguments, timeout=1200)
        self.assertGreater(len(self.rows("by_duckdb")), 100)
        self.assertEqual(self.rows("by_spark"), self.rows("by_duckdb"))

    def test_errors_name_what_is_missing(self):
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        for env, message in [
            ({"HOPS_SPARK_MASTER": "yarn"}, "invalid Spark master"),
            ({"HOPS_SPARK_MASTER": f"spark://127.0.0.1:{closed.getsockname()[1]}"}, "cannot connect to the master"),
            ({"HOPS_PYTHON": "python3"}, "pip install pyspark"),
            ({"JAVA_HOME": str(self.directory)}, "cannot find Java"),
        ]:
            self.assertIn(message, self.fails("td", "compute", "v", 1, "--engine", "spark", env=env))
        self.assertEqual(self.json("td", "list", "v", 1), [])


class SparkAppTest(SparkTables, ClusterTest):
    """One test, because each node needs about 40 CPU seconds to copy and unpack Spark's image."""

    nodes = 2

    def test_spark_as_an_app(self):
        self.hops("spark", "setup", "--python", PYTHON, "--workers", 2, "--cores", 1, "--memory", "768m", timeout=1800)
        self.check_a_join_for_a_local_store()
        submitted = self.check_a_submitted_program()
        self.setup_store("--no-python")
        self.create_tables()
        self.assert_same_dataset()
        self.check_the_verbs_in_a_container(submitted)
        self.check_that_the_identity_comes_and_goes_with_spark()

    def check_a_join_for_a_local_store(self):
        tasks = [task for task in self.hivemind_json("ps")["items"] if task["service"] == "worker"]
        self.assertEqual(len({task["node"] for task in tasks}), 2)
        self.create_tables()
        self.hops("td", "compute", "v", 1)
        self.assert_same_entities()
        (join,) = self.json("spark", "status", "--all", *PATIENT)["applications"]
        rows = self.json("spark", "logs", join["id"], *PATIENT)
        self.assertEqual({row["process"] for row in rows}, {"driver", "executor 0", "executor 1"})
        paths = [row["text"] for row in rows if "Reading File path" in row["text"]]
        self.assertTrue(paths and all("/.../" in text for text in paths), paths)

    def check_a_submitted_program(self):
        self.write("naps.py", "import time\ndef nap(n):\n    time.sleep(20 * (n == 0))\n    print('napped', n)\n")
        self.write("my job.py", PROGRAM)
        words = ["--host", "$(HOME) $HOME; 'x'", "", "\u00e9"]
        options = ["--py-files", "naps.py", "--name", "naps", "--conf", "spark.cores.max=1", *QUICK, *PATIENT]
        result = self.run_hops("spark", "submit", "--json", *options, "my job.py", *words, timeout=1200)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertEqual(result.stderr.count(json.dumps(words)), 1)
        job = json.loads(result.stdout)
        self.assertIn(json.dumps(words), self.hivemind("job", "logs", job["job"]))
        logs = self.hops("spark", "logs", job["application"], *PATIENT)
        self.assertIn(f"driver | {json.dumps(words)}", logs)
        self.assertIn("executor 0 | napped 3", logs)
        report = completed_report(self, job["application"])
        self.assertEqual(report["application"]["name"], "naps")
        self.assertIn("skew", [finding["kind"] for finding in report["findings"]])
        return job["application"]

    def check_the_verbs_in_a_container(self, application):
        def inside(*arguments):
            return self.hivemind("exec", "hops", "--", "hops", "spark", *arguments, *PATIENT)

        self.assertEqual(inside("status").count("worker-"), 2)
        self.assertIn("executor 0 | napped 3", inside("logs", application))
        self.assertIn(application, inside("history"))
        script = "echo 'raise SystemExit(42)' > /tmp/fail.py; hops spark submit /tmp/fail.py 2>&1; echo code $?"
        self.assertRegex(self.hivemind("exec", "hops", "--", "sh", "-c", script), "error: job .* failed.*\ncode 42")

    def check_that_the_identity_comes_and_goes_with_spark(self):
        def identity():
            return self.hivemind("exec", "hops", "--", "sh", "-c", "echo $HIVEMIND_TOKEN_FILE").strip()

        self.hivemind("app", "update", "hops", "--reset", "identity")
        self.assertFalse(identity())
        self.hops("spark", "setup", "--python", PYTHON, "--workers", 1, "--cores", 1, "--memory", "768m", timeout=1800)
        self.assertTrue(identity())
        self.hops("spark", "delete", timeout=900)
        self.assertFalse(identity())
        self.assertEqual([app["name"] for app in self.hivemind_json("app", "ls")["items"]], ["hops"])
        self.assertIn("hops spark setup", self.fails("td", "compute", "v", 1, "--engine", "spark"))


class StandaloneTest(ServiceTest):
    """A cluster that hops did not set up, without Hivemind."""

    def daemon(self, name, *arguments, announcing):
        """Starts a part of Spark, and returns the groups of a pattern in its log."""
        log = self.directory / f"{name}.log"
        command = [SPARK_HOME / "bin/spark-class", f"org.apache.spark.deploy.{name}", *arguments]
        with log.open("w") as file:
            process = subprocess.Popen(command, env=self.env, stdout=file, stderr=file, start_new_session=True)
        self.addCleanup(process.wait)
        self.addCleanup(os.killpg, process.pid, signal.SIGKILL)
        return wait_until(lambda: re.search(announcing, log.read_text(), re.DOTALL), f"{name} runs", 600).groups()

    def test_a_jar_in_cluster_deploy_mode(self):
        events = self.directory / "events"
        events.mkdir()
        self.env |= {"SPARK_HOME": str(SPARK_HOME), "SPARK_LOCAL_IP": "127.0.0.1", "SPARK_LOCAL_HOSTNAME": "127.0.0.1"}
        self.env |= {"SPARK_LOCAL_DIRS": str(self.directory), "SPARK_LAUNCHER_OPTS": QUICK_JVM}
        settings = (
            f"-Dspark.history.fs.logDirectory={events} -Dspark.history.ui.port=0 -Dspark.master.rest.enabled=false"
        )
        self.env["SPARK_DAEMON_JAVA_OPTS"] = f"{QUICK_JVM} {settings}"
        ports, url = ["--port", "0", "--webui-port", "0"], r"started at (http://[\d.:]+)"
        master, self.env["HOPS_SPARK_URL"] = self.daemon("master.Master", *ports, announcing=rf"(spark://\S+).*{url}")
        size = ["--cores", "2", "--memory", "2g", "--work-dir", self.directory / "work"]
        self.daemon("worker.Worker", *ports, *size, master, announcing="Successfully registered")

        (jar,) = SPARK_HOME.glob("jars/spark-mllib_*.jar")
        options = ["submit.deployMode=cluster", "standalone.submit.waitAppCompletion=true", "eventLog.enabled=true"]
        options = [f"--conf=spark.{option}" for option in (*options, f"eventLog.dir={events}")]
        main = ["--class", "org.apache.spark.mllib.util.LogisticRegressionDataGenerator"]
        points = self.directory / "points"
        self.hops("spark", "submit", *main, *options, *QUICK, *PATIENT, jar, master, points, 10, 3, 2, timeout=1200)
        self.assertEqual(sum(len(part.read_text().splitlines()) for part in points.glob("part-*")), 10)
        (application,) = self.json("spark", "status", "--all", *PATIENT)["applications"]
        logs = self.hops("spark", "logs", application["id"], "--tail", 50, *PATIENT)
        self.assertRegex(logs, r"driver \| .*Successfully stopped SparkContext")
        self.assertRegex(logs, r"executor 0 \| .*Finished task")
        (self.env["HOPS_SPARK_HISTORY_URL"],) = self.daemon("history.HistoryServer", announcing=url)
        self.assertEqual([stage["tasks"] for stage in completed_report(self, application["id"])["stages"]], [2])


def completed_report(test, application):
    def is_listed():
        return any(app["id"] == application and app["isCompleted"] for app in test.json("spark", "history", *PATIENT))

    wait_until(is_listed, "the history server has the application", 300)
    return test.json("spark", "history", "--app", application, *PATIENT)


class ChangedGroups(HopsTest):
    def test_spark_knows_deleted_rows_added_features_and_time_units(self):
        self.env |= {"HOPS_PYTHON": PYTHON, "JAVA_TOOL_OPTIONS": QUICK_JVM}
        for name, unit in [("sales", "days"), ("prices", "yyyymmdd")]:
            self.hops(
                "fg",
                "create",
                name,
                "--primary-key=id",
                "--features=id:int,day:int",
                "--event-time=day",
                "--time-unit",
                unit,
            )
        self.insert("sales", [{"id": key, "day": 19783} for key in (1, 2)])
        self.insert("prices", [{"id": key, "day": day} for key in (1, 2) for day in (20240101, 20241231)])
        self.hops("fg", "update", "prices", "--add-features=price:int")
        self.insert("prices", [{"id": key, "day": 20240201, "price": 5} for key in (1, 2)])
        self.hops("fg", "delete-rows", "prices", "--entry=id=2,day=20240201", "--yes")
        self.hops("fv", "create", "view", "--feature-group=sales", "--join=prices LEFT id p_")
        rows = self.json("fv", "read", "view", "--engine=spark")
        self.assertEqual([(row["p_day"], row["p_price"]) for row in rows], [(20240201, 5), (20240101, None)])
