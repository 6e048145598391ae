# SPDX-License-Identifier: Apache-2.0
"""The model registry."""

import functools
import hashlib
import os
import random
import resource

from support import HopsTest, through_server, wait_until


def tree(directory):
    return {str(path.relative_to(directory)): path.read_bytes() for path in directory.rglob("*") if path.is_file()}


class ModelTest(HopsTest):
    @through_server
    def test_a_model_comes_back_with_its_files_and_metadata(self):
        (self.directory / "model/a b").mkdir(parents=True)
        self.write("model/weights.bin", random.Random(1).randbytes(200_000))
        self.write("model/a b/ü*%&#.txt", "text")
        self.write("model/empty", "")
        self.write("train.py", "print('train')")
        self.write("example.json", '\ufeff{"a": 1, "b": [0.5]}')
        model = self.json(
            *("model", "register", "Fraud-v_1", "model", "--framework", "sklearn", "--description", "it's first"),
            *("--metrics", "auc=0.91, rows=12", "--metrics", "f1=1e-3", "--input-example", "example.json"),
            *("--schema", "in:a:int, b:array<float> out:y:decimal(9, 2)", "--program", "train.py"),
        )
        self.assertEqual(model, self.json("model", "info", "Fraud-v_1"))
        self.assertEqual([model], self.json("model", "list"))
        self.assertEqual(model["metrics"], {"auc": 0.91, "rows": 12, "f1": 0.001})
        self.assertEqual(model["inputExample"], {"a": 1, "b": [0.5]})
        self.assertEqual([column["type"] for column in model["modelSchema"]["inputs"]], ["int", "array<float>"])
        files = tree(self.directory / "model")
        digests = {path: hashlib.sha256(content).hexdigest() for path, content in files.items()}
        self.assertEqual({file["path"]: file["sha256"] for file in model["files"]}, digests)
        self.assertRegex(self.hops("model", "list"), r"^NAME +VERSION +FRAMEWORK +CREATED +DESCRIPTION\n")
        self.assertIn("Metrics: auc=0.91, rows=12", self.hops("model", "info", "Fraud-v_1"))

        self.hops("model", "download", "Fraud-v_1")
        self.assertEqual(tree(self.directory / "Fraud-v_1_1"), files)
        self.hops("model", "download", "Fraud-v_1", "--output", "x/y", "--with-program")
        self.assertEqual(tree(self.directory / "x/y"), files | {"train.py": b"print('train')"})

    @through_server
    def test_the_first_row_of_a_csv_file_is_an_input_example(self):
        example = self.write("example.csv", "zip;price\r\n007;1,5\r\n8;2\r\n")
        model = self.json("model", "register", "m", self.write("m.pkl", "x"), "--input-example", example)
        self.assertEqual(model["inputExample"], {"zip": "007", "price": 1.5})

    def test_a_version_never_changes(self):
        path = self.write("m.pkl", "one")
        self.hops("model", "register", "m", "m.pkl")
        path.write_text("two")
        self.fails("model", "register", "m", "m.pkl", "--version", 1, code=7)
        writers = [self.start("model", "register", "m", "m.pkl") for _ in range(3)]
        self.assertEqual([writer.wait(120) for writer in writers], [0, 0, 0])
        self.assertEqual([model["version"] for model in self.json("model", "list")], [1, 2, 3, 4])
        for _ in range(2):
            self.hops("model", "download", "m", "--version", 1, "--output", "out")
        self.assertIn("--force", self.fails("model", "download", "m", "--output", "out", code=7))
        self.assertEqual(tree(self.directory / "out"), {"m.pkl": b"one"})
        self.hops("model", "download", "m", "--output", "out", "--force")
        self.assertEqual(tree(self.directory / "out"), {"m.pkl": b"two"})

        self.assertIn("--version", self.fails("model", "delete", "m", code=2))
        self.hops("model", "delete", "m", "--version", 1)
        self.fails("model", "info", "m", "--version", 1, code=6)
        self.assertEqual(len(list((self.store / "models").iterdir())), 3)

    @through_server
    def test_an_alias_names_a_version_and_a_number_is_not_used_again(self):
        register = ("model", "register", "m", self.write("m.pkl", "x"))
        for _ in range(2):
            self.hops(*register)
        self.assertEqual(self.json("model", "alias", "set", "m", "production")["aliases"], ["production"])
        self.assertIn("alias `production`", self.fails("model", "delete", "m", "--version", 2, code=7))
        self.hops("model", "alias", "set", "m", "production", "--version", 1)
        self.assertEqual(self.json("model", "download", "m@production")["version"], 1)
        self.assertRegex(self.hops("model", "list"), r"ALIASES\n.*\nm +1 .* production\n")
        self.assertIn("did you mean `production`", self.fails("model", "info", "m@prodution", code=6))
        self.fails("model", "info", "m@production", "--version", 1, code=2)
        self.fails("model", "alias", "set", "m", "2", code=2)
        self.fails("model", "alias", "set", "m", "staging", "--version", 3, code=6)
        self.hops("model", "alias", "delete", "m", "production")
        for version in (2, 1):
            self.hops("model", "delete", "m", "--version", version)
        self.fails(*register, "--version", 2, code=7)
        self.assertEqual(self.json(*register)["version"], 3)

    @through_server
    def test_a_model_always_has_the_statistics_of_one_dataset(self):
        self.hops("fg", "create", "g", "--primary-key=id", "--features=id:int,city")
        self.insert("g", [{"id": 1, "city": "Oslo"}])
        self.hops("fv", "create", "v", "--feature-group=g", "--transform=label_encoder:city")
        register = ("model", "register", "m", self.write("m.pkl", "x"), "--feature-view=v")
        self.assertIn("td compute", self.fails(*register, code=2))
        self.hops("td", "create", "v", 1)
        self.insert("g", [{"id": 2, "city": "Bern"}])
        self.assertEqual(self.json(*register)["trainingDatasetVersion"], 1)
        self.assertIn("Categories of city: 0=Oslo\n", self.hops("td", "info", "v", 1, 1))
        self.hops("td", "create", "v", 1)
        self.assertIn("--td-version", self.fails(*register, code=2))

    def test_bad_input_registers_nothing(self):
        self.write("m.pkl", "model")
        for name in ["empty", "link", "pipe"]:
            (self.directory / name).mkdir()
        (self.directory / "link/outside").symlink_to("../m.pkl")
        os.mkfifo(self.directory / "pipe/fifo")
        cases = [["../m", "m.pkl"], ["m", "missing"], ["m", "empty"], ["m", "link"], ["m", "pipe"]]
        flags = {
            "--framework": ["keras"],
            "--metrics": ["a", "a=x", "a=nan", "a=1,a=2", "=1"],
            "--schema": ["a:int", "in:a", "in:a:number", "in:a:int,a:int"],
            "--input-example": ["{broken", "missing.json"],
            "--td-version": [1],
            "--feature-view": ["missing"],
            "--version": [0],
        }
        cases += [["m", "m.pkl", flag, value] for flag, values in flags.items() for value in values]
        for case in cases:
            with self.subTest(case):
                self.fails("model", "register", *case)
        self.assertEqual(self.json("model", "list"), [])

    @through_server
    def test_a_damaged_file_is_not_delivered(self):
        self.write("m.pkl", "model")
        self.hops("model", "register", "m", "m.pkl")
        next(self.store.glob("models/*/files/m.pkl")).write_text("modem")
        self.assertIn("digest", self.fails("model", "download", "m", "--output", "out"))
        self.assertFalse((self.directory / "out").exists())

    def test_a_large_file_is_streamed_and_an_interrupted_copy_leaves_nothing(self):
        with open(self.directory / "large.bin", "wb") as file:
            file.truncate(4 << 30)
        limit = functools.partial(resource.setrlimit, resource.RLIMIT_FSIZE, (1 << 20, 1 << 20))
        self.assertIn("disk space", self.fails("model", "register", "m", "large.bin", preexec_fn=limit))
        process = self.start("model", "register", "m", "large.bin")
        wait_until(lambda: list(self.store.glob("scratch/*/*/files/.hops-*")), "the copy has started")
        process.kill()
        process.wait()
        self.assertEqual(self.json("model", "list"), [])

        os.truncate(self.directory / "large.bin", 130 << 20)
        for arguments in [("register", "m", "large.bin"), ("download", "m")]:
            _, status, usage = os.wait4(self.start("model", *arguments).pid, 0)
            self.assertEqual(status, 0)
            # The child of a large test runner starts with the peak of its parent.
            self.assertLessEqual(usage.ru_maxrss, max(100 << 10, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss))
        self.assertEqual(list((self.store / "scratch").iterdir()), [])
