# SPDX-License-Identifier: Apache-2.0
"""What a user's Python and SQL can reach on a server."""

import os
import shutil
import socket
import sys
from pathlib import Path

from support import HOPS, HopsTest, wait_until

PASSWORD = "sesame-0123456789abcdef"
# Loading this source tries each statement, and the description of its function lists those that worked.
PROBE = """
import asyncio, concurrent.futures, ctypes, fcntl, mmap, os, resource, socket, subprocess, threading, time
worked = []
for statement in {statements!r}:
    try:
        exec(statement)
        worked.append(statement)
    except (OSError, ValueError, KeyError, MemoryError, RuntimeError):
        pass
def probe(x): return x
probe.__doc__ = "worked: " + " | ".join(worked)
probe = udf(float)(probe)
"""
ALLOWED = [
    "import decimal, hashlib, sqlite3, ssl, zoneinfo; zoneinfo.ZoneInfo('Europe/Berlin')",
    "list(concurrent.futures.ThreadPoolExecutor(4).map(abs, range(9)))",
    "asyncio.run(asyncio.sleep(0))",
    "open(os.devnull, 'w').write(os.urandom(8).hex())",
]
# Runs a program on a kernel that seems to have no Landlock: its first system call, 444, fails with ENOSYS.
WITHOUT_LANDLOCK = """
import ctypes, os, sys
library = ctypes.CDLL("libseccomp.so.2")
library.seccomp_init.restype = ctypes.c_void_p
rules = ctypes.c_void_p(library.seccomp_init(0x7FFF0000))
assert library.seccomp_rule_add(rules, 0x50000 | 38, 444, 0) == library.seccomp_load(rules) == 0
os.execv(sys.argv[1], sys.argv[1:])
"""


class SandboxTest(HopsTest):
    def start_server(self, *flags, **variables):
        """Later commands go to this server, which has a password in a file and in its environment."""
        self.key = self.write("write.key", PASSWORD)
        self.env.pop("HOPS_HOST", None)
        self.env["HIVEMIND_SOCKET"] = str(self.directory / "absent.sock")
        server = self.serve("--write-key-file", self.key, *flags, env={"PGPASSWORD": PASSWORD} | variables)
        self.env.pop("HOPS_STORE", None)
        self.env |= {"HOPS_HOST": server.url, "HOPS_API_KEY": PASSWORD}
        return server

    def worked(self, statements):
        created = self.json("tf", "create", "--code", PROBE.format(statements=statements))
        return created["description"].removeprefix("worked: ").split(" | ")

    def create_view(self, body, *flags):
        self.hops("fg", "create", "g", "--primary-key", "id", "--features", "id:int,x:int", "--online", *flags)
        self.insert("g", [{"id": 1, "x": 1}, {"id": 2, "x": 2}], *flags)
        self.hops("tf", "create", "--code", f"import os, time\n@udf(int, mode='python')\ndef f(x):\n {body}", *flags)
        self.hops("fv", "create", "v", "--feature-group", "g", "--transform", "f:x", *flags)

    def check_confinement(self, server):
        listener = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        listener.bind(path := str(self.directory / "own.sock"))
        os.chmod(path, 0o777)
        key, port = str(self.key), int(server.url.rpartition(":")[2])
        denied = [
            f"open({key!r})",
            f"open('{self.store}/catalog.sqlite')",
            f"os.listdir('{self.store}')",
            f"open('{self.store}/new', 'w')",
            f"open('/proc/self/root' + {key!r})",
            f"os.open({key!r}, os.O_ACCMODE | os.O_TRUNC)",
            f"os.truncate({key!r}, 0)",
            f"os.chmod({key!r}, 0o666)",
            f"os.unlink({key!r})",
            "open(os.__file__, 'a')",
            "os.environ['PGPASSWORD']",
            *(f"open('/proc/{server.pid}/{name}')" for name in ["environ", "mem", "cmdline", "fd/0"]),
            f"os.kill({server.pid}, 0)",
            f"resource.prlimit({server.pid}, resource.RLIMIT_CORE)",
            f"fcntl.fcntl(5, fcntl.F_SETOWN, {server.pid})",
            f"socket.create_connection(('127.0.0.1', {port}))",
            f"socket.socketpair(type=socket.SOCK_DGRAM)[0].sendto(b'x', {path!r})",
            "subprocess.run(['true'])",
            "os.fork() or os._exit(0)",
            "os.memfd_create('x')",
            "mmap.mmap(-1, 3 << 30)",
            "resource.setrlimit(resource.RLIMIT_AS, (-1, -1))",
            "threading.stack_size(1 << 16); [threading.Thread(target=time.sleep, args=[60], daemon=True).start() for _ in range(999)]",
        ]
        self.assertEqual(self.worked(ALLOWED + denied), ALLOWED)
        self.assertEqual(self.key.read_text(), PASSWORD)

    def test_a_function_reaches_nothing_of_the_server(self):
        self.check_confinement(self.start_server())

    def test_the_same_holds_for_a_server_of_an_ordinary_user(self):
        self.assertEqual(os.geteuid(), 0, "this test changes the user, so it needs root")
        # The user may be unable to enter the checkout.
        program = shutil.copy(HOPS, self.directory)
        shutil.chown(self.directory, "nobody")
        become = f'shift; exec setpriv --reuid nobody --regid nogroup --clear-groups {program} "$@"'
        self.launcher = ("sh", "-c", become, "sh")
        self.check_confinement(self.start_server(HOPS_PYTHON="/usr/bin/python3"))

    def test_reads_and_datasets_are_confined_and_can_use_pandas(self):
        self.start_server()
        self.create_view("import pandas\n return int(pandas.Series([x, 1]).sum())")
        self.hops("td", "compute", "v", 1)
        self.assertEqual(sorted(row["f_x_"] for row in self.json("td", "read", "v", 1, "--td-version", 1)), [2, 3])
        self.create_view(f"return len(open({str(self.key)!r}).read())", "--project=other")
        for command in (["td", "compute", "v", 1], ["fv", "get", "v", "--entry=id=1"]):
            self.assertIn("PermissionError", self.fails(*command, "--project=other"))

    def test_projects_share_no_process_and_an_idle_one_is_paused(self):
        self.start_server()
        found = []
        for project in ("--project=a", "--project=b"):
            self.create_view("return os.getpid()", project)
        for project in ("--project=a", "--project=b", "--project=a"):
            found.append(self.json("fv", "get", "v", "--entry=id=1", project)["f_x_"])
        self.assertEqual([pid == found[0] for pid in found], [True, False, True])
        wait_until(lambda: "stopped" in Path(f"/proc/{found[0]}/status").read_text(), "the process is paused")

    def test_forged_progress_and_replies_have_limits(self):
        self.start_server()
        code = "import os\nwhile True: os.write(5, b'x' * 65536)"
        self.assertIn("more than 32 MiB", self.fails("tf", "create", "--code", code))
        self.start_server(HOPS_UDF_TIMEOUT="1s")
        code = "import os, time\nwhile True: os.write(5, bytes([10])); time.sleep(0.1)"
        self.assertIn("did not", self.fails("tf", "create", "--code", code, code=10, timeout=60))

    def test_no_function_runs_without_a_sandbox_unless_the_operator_allows_it(self):
        self.launcher = (sys.executable, "-c", WITHOUT_LANDLOCK)
        self.start_server()
        code = f"open('{self.directory}/ran', 'w')\n@udf(float)\ndef f(x): return x"
        self.assertIn("--no-python-sandbox", self.fails("tf", "create", "--code", code))
        self.assertFalse((self.directory / "ran").exists())
        server = self.start_server("--no-python-sandbox")
        self.hops("tf", "create", "--code", code)
        self.assertTrue((self.directory / "ran").exists())
        self.assertIn("without a sandbox", server.log.read_text())

    def test_the_import_path_must_not_contain_the_store(self):
        self.start_server(PYTHONPATH=str(self.directory))
        self.assertIn("may import from", self.fails("tf", "create", "--code", "@udf(float)\ndef f(x): return x"))

    def test_the_name_of_a_table_is_no_command_for_duckdb(self):
        (self.offered_folder() / "t.csv").write_text("a\n1\n")
        self.start_server(HOPS_FILE_ROOT=str(self.directory / "offered"))
        self.hops("connector", "create", "file", "files", "--path", ".")
        # As a pattern, the name matches t.csv.
        error = self.fails("connector", "preview", "files", "--query", 'FROM "[t\n\x03\n.shell touch ran\n]*"')
        self.assertFalse((self.directory / "ran").exists())
        self.assertIn("U+0003", error)

    def test_sql_reads_no_file_and_no_variable_of_the_server(self):
        (self.offered_folder() / "t.csv").write_text("a\n1\n")
        server = self.start_server(HOPS_FILE_ROOT=str(self.directory / "offered"))
        self.hops("connector", "create", "file", "files", "--path", ".")
        secret = self.store / "credentials/secret"
        secret.write_text(PASSWORD)
        spill = "current_setting('temp_directory')"
        commands = [["rondb", "query", "--source=store"], ["connector", "preview", "files", "--query"]]
        for command in commands:
            self.assertIn("42", self.hops(*command, "SELECT 6 * 7 AS a"))
            for query in [
                f"FROM read_text('{self.key}')",
                f"FROM read_blob('{secret}')",
                f"FROM read_text('/proc/{server.pid}/environ')",
                f"FROM read_text({spill} || '/../../../credentials/secret')",
                "FROM read_text(current_setting('allowed_directories')[1] || '../../credentials/secret')",
                f"FROM glob('{self.store}/**')",
                "SELECT getenv('PGPASSWORD')",
                f"SELECT 1;\n.shell cat {self.key}\n",
            ]:
                self.assertNotIn(PASSWORD, self.fails(*command, query))
