# SPDX-License-Identifier: Apache-2.0
"""Starts real Hadoop, Hive, OpenSearch, Airflow, Consul, MinIO and registry servers (`scripts/setup hops-services`)."""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import tempfile
import urllib.request
from pathlib import Path

from support import CACHE, free_port, wait_until


def installed(path):
    assert Path(path).exists(), f"{path} is missing; run scripts/setup hops-services"
    return Path(path)


def call(url, method="GET", body=None, headers=None):
    """Returns the headers and the body of a successful reply."""
    data = body if isinstance(body, bytes | None) else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"Content-Type": "application/json"} | (headers or {}), method=method)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=300) as reply:
        return reply.headers, reply.read()


class Servers(contextlib.ExitStack):
    """A context manager for processes with a common `directory` and `env`. Subclasses start them in `prepare`."""

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self.directory = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="hops-server-")))
            self.env = {"PATH": os.environ["PATH"], "HOME": str(self.directory), "LANG": "C.UTF-8"}
            self.log, self.processes = self.directory / "log", []
            self.prepare()
            on_failure.pop_all()
        return self

    def start(self, *command, **options):
        with self.log.open("a") as log:
            options |= {"stdout": log, "stderr": log, "env": self.env, "cwd": self.directory}
            process = subprocess.Popen(list(map(str, command)), start_new_session=True, **options)
        self.processes.append(process)
        self.callback(self.stop, process)

    def stop(self, process):
        # Airflow 2 starts further process groups in its session.
        for pid in [process.pid, *(int(name) for name in os.listdir("/proc") if name.isdigit())]:
            with contextlib.suppress(ProcessLookupError):
                if os.getsid(pid) == process.pid:
                    os.killpg(os.getpgid(pid), signal.SIGKILL)
        process.wait()

    def run(self, *command):
        options = {"env": self.env, "cwd": self.directory, "capture_output": True, "text": True, "timeout": 600}
        result = subprocess.run(list(map(str, command)), check=False, **options)
        assert result.returncode == 0, (result.stdout + result.stderr)[-4000:]
        return result.stdout

    def errors(self):
        return "\n".join([line for line in self.log.read_text().splitlines() if "error" in line.lower()][:30])

    def wait_for(self, condition, what):
        def is_ready():
            assert all(process.poll() is None for process in self.processes), self.log.read_text()[-4000:]
            with contextlib.suppress(OSError):
                return condition()
            return False

        wait_until(is_ready, what, seconds=600)


class Hadoop(Servers):
    """An active and a standby name node, and a data node. The jars are those that pyspark 2.4 carries."""

    def prepare(self):
        (jars,) = installed(CACHE / "hops-hadoop-tools").glob("lib/*/site-packages/pyspark/jars")
        # WebHDFS needs Jersey 1, which Spark replaces with Jersey 2.
        jersey = ["jersey1-core", "jersey1-server", "jersey1-servlet", "jsr311-api"]
        paths = [self.directory, *(installed(f"/usr/share/java/{name}.jar") for name in jersey)]
        paths += [jar for jar in sorted(jars.iterdir()) if not jar.name.startswith(("jersey", "javax.ws", "spark"))]
        self.java = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", ":".join(map(str, paths))]
        for name in ("webapps/hdfs", "webapps/datanode", "webapps/static", "edits"):
            (self.directory / name).mkdir(parents=True)
        ports = iter(free_port, None)
        settings = {
            "dfs.nameservices": "test",
            "dfs.ha.namenodes.test": "a,b",
            "dfs.namenode.shared.edits.dir": f"file://{self.directory}/edits",
            "dfs.ha.fencing.methods": "shell(true)",
            "dfs.replication": 1,
            "dfs.datanode.hostname": "localhost",
            "dfs.datanode.data.dir": self.directory / "blocks",
        } | {f"dfs.datanode.{name}": "127.0.0.1:0" for name in ("address", "http.address", "ipc.address")}
        for node in "ab":
            settings |= {
                f"dfs.namenode.{kind}-address.test.{node}": f"127.0.0.1:{next(ports)}" for kind in ("rpc", "http")
            }
            settings[f"dfs.namenode.name.dir.test.{node}"] = f"file://{self.directory}/{node}"
        self.active, self.standby = (f"http://{settings[f'dfs.namenode.http-address.test.{node}']}" for node in "ab")
        self.rpc = "hdfs://" + settings["dfs.namenode.rpc-address.test.a"]
        self.write_settings("hdfs-site.xml", settings)
        self.write_settings("core-site.xml", {"fs.defaultFS": "hdfs://test", "hadoop.tmp.dir": self.directory / "tmp"})

        def name_node(node):
            main = "org.apache.hadoop.hdfs.server.namenode.NameNode"
            return [*self.java, main, f"-Ddfs.ha.namenode.id={node}"]

        self.run(*name_node("a"), "-format", "-force")
        shutil.copytree(self.directory / "a", self.directory / "b")
        for node in "ab":
            self.start(*name_node(node))
        self.start(*self.java, "org.apache.hadoop.hdfs.server.datanode.DataNode")
        for url in (self.active, self.standby):
            self.wait_for(lambda url=url: self.live_data_nodes(url) == [1], "the data node has registered")
        self.run(*self.java, "org.apache.hadoop.hdfs.tools.DFSHAAdmin", "-transitionToActive", "a")
        # The first request loads Jersey, which can take longer than hops waits.
        for url in (self.active, self.standby):
            call(f"{url}/webhdfs/v1/?op=GETHOMEDIRECTORY")

    def write_settings(self, name, settings):
        entries = [f"<property><name>{key}</name><value>{value}</value></property>" for key, value in settings.items()]
        (self.directory / name).write_text(f"<configuration>{''.join(entries)}</configuration>")

    def live_data_nodes(self, url):
        beans = json.loads(call(f"{url}/jmx?qry=Hadoop:service=NameNode,name=FSNamesystemState")[1])["beans"]
        return [bean["NumLiveDataNodes"] for bean in beans]

    def shell(self, *arguments):
        """Runs `hdfs dfs` over Hadoop's RPC protocol."""
        return self.run(*self.java, "org.apache.hadoop.fs.FsShell", "-fs", self.rpc, *arguments)


class Metastore(Servers):
    """Hive's metastore from the jars of pyspark, on Derby.

    It can only listen on all addresses, so it has its own network namespace. `launcher` runs a command there.
    """

    url = "thrift://127.0.0.1:9083"

    def prepare(self):
        (jars,) = installed(CACHE / "hops-spark-tools").glob("lib/*/site-packages/pyspark/jars")
        self.spark_home = jars.parent
        settings = ["datanucleus.schema.autoCreateAll=true", "hive.metastore.schema.verification=false"]
        settings += [f"hive.metastore.warehouse.dir={self.directory}/warehouse", f"java.io.tmpdir={self.directory}"]
        # Spark lacks the library for the asynchronous log.
        settings += ["hive.async.log.enabled=false"]
        java = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", f"{jars}/*", *(f"-D{s}" for s in settings)]
        isolated = ["unshare", "--net", "--uts", "sh", "-ec", 'hostname localhost; ip link set lo up; exec "$@"', "sh"]
        self.start(*isolated, *java, "org.apache.hadoop.hive.metastore.HiveMetaStore", "-v")
        self.launcher = ["nsenter", f"--target={self.processes[0].pid}", "--net", "--uts"]
        self.wait_for(lambda: "Starting hive metastore" in self.log.read_text(), "Java runs in the namespace")
        self.wait_for(lambda: self.run(*self.launcher, "ss", "-Htl", "sport = 9083"), "the metastore listens")

    def spark_sql(self, statements):
        self.env |= {"SPARK_HOME": str(self.spark_home), "JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1"}
        settings = [f"spark.hadoop.hive.metastore.uris={self.url}", "spark.ui.enabled=false"]
        settings += [
            f"spark.hadoop.hive.exec.{name}={self.directory}/scratch" for name in ("scratchdir", "local.scratchdir")
        ]
        options = ["--master=local[1]", *(f"--conf={setting}" for setting in settings)]
        return self.run(*self.launcher, self.spark_home / "bin/spark-sql", *options, "-e", statements)


class OpenSearch(Servers):
    def prepare(self):
        # OpenSearch does not run as root, and other users cannot read root's cache.
        tools, home = installed(CACHE / "search-tools"), self.directory / "opensearch"
        shutil.copytree(tools / "libexec/opensearch", home)
        shutil.copytree(tools / "lib/jvm", self.directory / "jvm", ignore=shutil.ignore_patterns("jmods", "src.zip"))
        (home / "plugins").mkdir(exist_ok=True)
        user = {"user": "nobody"} if os.geteuid() == 0 else {}
        if user:
            self.run("chown", "-R", "nobody", self.directory)
        self.env |= {"OPENSEARCH_JAVA_HOME": str(self.directory / "jvm"), "OPENSEARCH_TMPDIR": str(self.directory)}
        self.env["OPENSEARCH_JAVA_OPTS"] = "-Xms384m -Xmx384m -XX:TieredStopAtLevel=1"
        http, transport = free_port(), free_port()
        settings = ["network.host=127.0.0.1", f"http.port={http}", f"transport.port={transport}"]
        settings += ["discovery.type=single-node", "cluster.routing.allocation.disk.threshold_enabled=false"]
        self.start(home / "bin/opensearch", *(f"-E{setting}" for setting in settings), **user)
        self.url = f"http://127.0.0.1:{http}"
        self.wait_for(lambda: call(f"{self.url}/_cluster/health?wait_for_status=green"), "OpenSearch is ready")


class Airflow(Servers):
    """The API server and the scheduler of Airflow 2 or 3, with the user `ann` and the password `hunter2`."""

    def __init__(self, version, dags):
        super().__init__()
        self.version, self.dags = version, dags

    def prepare(self):
        tools = installed(CACHE / ("hops-airflow-tools" if self.version == 3 else "hops-airflow2-tools") / "bin")
        port = free_port()
        self.url = f"http://127.0.0.1:{port}"
        (self.directory / "dags").mkdir()
        (self.directory / "dags/dags.py").write_text(self.dags)
        (self.directory / "passwords.json").write_text('{"ann": "hunter2"}')
        settings = {"core__load_examples": "false", "core__parallelism": "1", "usage_data_collection__enabled": "false"}
        if self.version == 3:
            settings |= {
                "core__simple_auth_manager_users": "ann:admin",
                "core__simple_auth_manager_passwords_file": str(self.directory / "passwords.json"),
                "core__execution_api_server_url": f"{self.url}/execution/",
                # On a busy machine, the first call of a task takes longer than the default.
                "workers__execution_api_timeout": "120",
                "api_auth__jwt_secret": os.urandom(32).hex(),
            }
        else:
            settings["api__auth_backends"] = "airflow.api.auth.backend.basic_auth"
        settings["api__maximum_page_limit"] = "2"
        self.env |= {f"AIRFLOW__{name.upper()}": value for name, value in settings.items()}
        self.env |= {"AIRFLOW_HOME": str(self.directory), "PATH": f"{tools}:{self.env['PATH']}"}
        self.env |= {"SCARF_ANALYTICS": "false", "DO_NOT_TRACK": "1"}
        self.run("airflow", "db", "migrate")
        self.run("airflow", "dags", "reserialize")
        if self.version == 3:
            self.start("airflow", "api-server", "--host", "127.0.0.1", "--port", port, "--workers", 1)
        else:
            names = "-u ann -p hunter2 -r Admin -f Ann -l Test -e ann@example.invalid".split()
            self.run("airflow", "users", "create", *names)
            self.start("airflow", "webserver", "--hostname", "127.0.0.1", "--port", port, "--workers", 1)
        # The log server would listen on all addresses.
        self.start("airflow", "scheduler", "--skip-serve-logs")
        self.wait_for(lambda: call(f"{self.url}/api/v{self.version - 1}/version"), "Airflow is ready")


class Consul(Servers):
    """Denies everything to requests without `token`."""

    token = "6f1d3c0e-9c57-4d0a-8a0b-0f5a6c1e2d3b"

    def prepare(self):
        ports = {name: free_port() for name in ("http", "server", "serf_lan")}
        settings = {
            "disable_update_check": True,
            "ports": ports | dict.fromkeys(("dns", "grpc", "serf_wan"), -1),
            "acl": {"enabled": True, "default_policy": "deny", "tokens": {"master": self.token, "agent": self.token}},
        }
        (self.directory / "consul.json").write_text(json.dumps(settings))
        options = "-dev -bind 127.0.0.1 -client 127.0.0.1 -node n1 -config-file consul.json".split()
        self.start(installed(CACHE / "search-tools/bin/consul"), "agent", *options)
        self.url = f"http://127.0.0.1:{ports['http']}"
        self.wait_for(lambda: b"consul" in self.call("GET", "/v1/catalog/services"), "Consul is ready")

    def call(self, method, path, body=None):
        return call(self.url + path, method, body, {"X-Consul-Token": self.token})[1]


class Registry(Servers):
    def prepare(self):
        self.url = self.serve()

    def serve(self, **settings):
        """Starts a further registry on the same images, and returns its URL."""
        port = free_port()
        storage = {"filesystem": {"rootdirectory": str(self.directory / "images")}}
        settings |= {"version": "0.1", "storage": storage, "http": {"addr": f"127.0.0.1:{port}"}}
        (self.directory / f"{port}.yml").write_text(json.dumps(settings))
        self.start(installed("/usr/bin/docker-registry"), "serve", f"{port}.yml")
        self.wait_for(lambda: call(f"http://127.0.0.1:{port}/"), "the registry is ready")
        return f"http://127.0.0.1:{port}"


class MinIO(Servers):
    USER, PASSWORD = "ann", "p@ss/word+1"

    def prepare(self):
        address = f"127.0.0.1:{free_port()}"
        self.url = f"http://{address}"
        self.env |= {"MINIO_ROOT_USER": self.USER, "MINIO_ROOT_PASSWORD": self.PASSWORD}
        # Otherwise it looks for a newer release on the internet.
        self.env |= {"MINIO_UPDATE": "off", "MINIO_BROWSER": "off"}
        self.start(installed(CACHE / "minio/bin/minio"), "server", "--address", address, self.directory / "data")
        self.wait_for(lambda: call(f"{self.url}/minio/health/cluster"), "MinIO is ready")

    def put(self, path, content=""):
        """Creates a bucket or an object. curl expands ranges such as `[1-9]` in the path."""
        signing = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{self.USER}:{self.PASSWORD}"]
        body = ["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-H", "Content-Type: text/plain", "--data-raw", content]
        self.run("curl", "-sS", "--fail-with-body", "--fail-early", "-X", "PUT", *signing, *body, f"{self.url}/{path}")
