# SPDX-License-Identifier: Apache-2.0
"""`hops spark` against stand-ins, for replies that are rare in a real cluster. slow_spark.py uses the real Spark."""

import json

from stand_in import HTML, ServiceTest

APP = "app-20240131080000-0001"
PATH = f"/api/v1/applications/{APP}"


def moment(seconds):
    return f"2024-01-31T08:{seconds // 60:02}:{seconds % 60:02}.000GMT"


def stage(number, start, end, **more):
    times = {"submissionTime": moment(start), "firstTaskLaunchedTime": moment(start), "completionTime": moment(end)}
    return {"stageId": number, "attemptId": 0, "status": "COMPLETE", "numTasks": 4, **times, **more}


class SparkTest(ServiceTest):
    def worker(self, logs, executor="0"):
        """A worker with one executor. `logs` maps `stderr` and `stdout` to text."""

        def page(request):
            content, start = logs.get(request.query["logType"], "").encode(), int(request.query["offset"])
            end = min(len(content), start + int(request.query["byteLength"]))
            return f"==== Bytes {start}-{end} of {len(content)} of /log ====\n" + content[start:end].decode(
                errors="replace"
            )

        executors = {"executors": [{"id": 9, "appid": "other"}], "finishedexecutors": [{"id": executor, "appid": APP}]}
        return self.stand_in({"/json/": executors, "/log/": page})

    def master(self, *workers, **more):
        state = {
            "url": "spark://127.0.0.1:7077",
            "status": "ALIVE",
            "workers": [{"id": f"w{n}", "state": "ALIVE", "webuiaddress": url} for n, url in enumerate(workers)],
            "activeapps": [{"id": APP, "name": "a\x1b[2J", "starttime": 1706688000000, "duration": 125000}],
            "completedapps": [{"id": "app-old", "state": "FINISHED", "starttime": 10**30, "cores": "NaN"}],
        }
        self.env["HOPS_SPARK_URL"] = self.stand_in({"/json/": state | more}).url

    def test_bad_services(self):
        for verb in (["status"], ["history"]):
            self.check_bad_services("spark", *verb)
        paged = self.stand_in({"*": {"items": [], "next": "/2"}}).url
        for verb in (["status"], ["history"], ["history", "--app", APP], ["logs", APP]):
            self.assertIn("unexpected form", self.fails("spark", *verb, "--url", paged, code=1))
            self.assertIn("cannot find the Spark", self.fails("spark", *verb, code=3))

    def test_status_lists_running_applications(self):
        self.master()
        text = self.hops("spark", "status")
        self.assertRegex(text, rf"{APP} +a\\u\{{1b\}}.*2024-01-31T08:00:00.* 2m5s")
        self.assertNotIn("app-old", text)
        self.assertEqual({app["id"] for app in self.json("spark", "status", "--all")["applications"]}, {APP, "app-old"})

    def test_logs_are_read_in_pages_that_split_lines_and_characters(self):
        lines = ["x" + "\u20ac" * 400_000, "\tat Main", "password=hunter2"]
        self.master(self.worker({"stderr": "\n".join(lines) + "\n", "stdout": "a\nb"}).url)
        rows = self.json("spark", "logs", APP)
        self.assertEqual("".join(row["text"] for row in rows[:-4]), lines[0])
        self.assertEqual([row["text"] for row in rows[-4:]], ["\tat Main", "password=********", "a", "b"])
        self.assertEqual(
            self.hops("spark", "logs", APP, "--tail", 1), "executor 0 | password=********\nexecutor 0 | b\n"
        )
        self.assertIn("hunter2", self.hops("spark", "logs", APP, "--tail", 1, "--show-secrets"))

    def test_logs_report_what_is_missing(self):
        good, other = self.worker({"stdout": "zero\n"}), self.worker({"stdout": "one\n"}, executor="1")
        self.master(good.url, other.url)
        self.assertEqual(self.hops("spark", "logs", APP, "--executor", 1), "executor 1 | one\n")
        self.assertIn("executor `7`", self.fails("spark", "logs", APP, "--executor", 7, code=6))
        self.assertIn("driver's log", self.fails("spark", "logs", APP, "--driver", code=6))
        self.assertIn(f"did you mean `{APP}`", self.fails("spark", "logs", APP[:-1] + "2", code=6))
        self.fails("spark", "logs", "../x", code=2)
        for reply, words in [(HTML, "HTML page"), ("==== Bytes 0-0 of 9 of /log ====\n", "another page")]:
            other.routes["/log/"] = reply
            self.assertIn(words, self.fails("spark", "logs", APP, code=1))
        self.master(good.url, f"http://127.0.0.1:{self.closed_port()}")
        result = self.run_hops("spark", "logs", APP)
        self.assertEqual((result.returncode, result.stdout), (3, "executor 0 | zero\n"))
        self.assertIn("logs of 1 worker are missing", result.stderr)

    def test_logs_of_a_driver_that_a_worker_runs(self):
        drivers = [{"id": "driver-1", "worker": "w0", "starttime": "1706687999000"}]
        self.master(self.worker({"stderr": f"Connected with app ID {APP}\n"}).url, completeddrivers=drivers)
        for arguments in (["driver-1"], [APP, "--driver"]):
            self.assertEqual(self.hops("spark", "logs", *arguments), f"driver | Connected with app ID {APP}\n")

    def test_history_names_what_made_an_application_slow(self):
        attempt = {"attemptId": "2", "completed": True, "startTime": moment(0), "duration": 600_000}
        application = {"id": APP, "name": "daily", "attempts": [attempt]}
        stages = [
            stage(0, 0, 10, executorRunTime=40_000, jvmGcTime=20_000, diskBytesSpilled=3 << 20),
            stage(1, 5, 105, executorRunTime=110_000),
            stage(2, 105, 110, status="FAILED", failureReason="Task 1 failed\n\tat Main"),
            stage(3, 110, 112, executorRunTime=8000),
            {"stageId": 4, "status": "SKIPPED"},
        ]
        routes = {"/api/v1/applications": [application] * 3, PATH: application, f"{PATH}/2/stages": stages}
        routes[f"{PATH}/2/stages/1/0/taskSummary"] = {"executorRunTime": [3000.0, 99000.0]}
        self.env["HOPS_SPARK_HISTORY_URL"] = self.stand_in(routes).url
        listed = self.run_hops("spark", "history", "--limit", 2)
        self.assertEqual((listed.stdout.count(APP), "raise --limit" in listed.stderr), (2, True))
        report = self.json("spark", "history", "--app", APP)
        self.assertEqual([item["id"] for item in report["stages"]], [1, 0, 2, 3])
        self.assertEqual(
            [(item["kind"], item.get("stage")) for item in report["findings"]],
            [("skew", 1), ("spill", 0), ("garbageCollection", 0), ("failure", 2), ("driver", None)],
        )
        self.assertIn("no stage ran for 8m8s of 10m0s", self.hops("spark", "history", "--app", APP))
        self.assertIn("has no application", self.fails("spark", "history", "--app", "../x", code=6))

    def test_submit_without_hivemind_passes_on_arguments_and_the_exit_code(self):
        (self.directory / "bin").mkdir()
        script = '#!/bin/sh\nprintf "%s\\n" "$@"\nexit "${CODE:-0}"\n'
        self.write("bin/spark-submit", script).chmod(0o755)
        self.env["SPARK_HOME"] = str(self.directory)
        program = str(self.write("a b.py", "").resolve())
        self.master()
        words = ["--host", "$(id); 'x'", "--host", "", "--help", "--", "--json"]
        printed = self.hops("spark", "submit", "--conf", "a=1", "--conf=b=2", "a b.py", *words).splitlines()
        master = ["--master", "spark://127.0.0.1:7077"]
        self.assertEqual(printed, [*master, "--conf", "a=1", "--conf", "b=2", program, *words])
        failed = self.run_hops("spark", "submit", program, "x", "--json", env={"CODE": "42"})
        self.assertEqual((failed.returncode, json.loads(failed.stdout)["state"]), (42, "failed"))
        self.fails("spark", "submit", "missing.py", code=6)
        self.fails("spark", "submit", "bin/spark-submit", code=2)
        self.fails("spark", "submit", "--no-wait", program, code=2)
        self.fails("spark", "submit", "--url", self.stand_in({"*": HTML}).url, program, code=1)
