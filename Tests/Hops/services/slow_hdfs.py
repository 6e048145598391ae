# SPDX-License-Identifier: Apache-2.0
"""`hops hdfs` against a real HDFS, and the stand-in for batched listings against Hadoop's own client."""

import getpass
import subprocess

from data_servers import Hadoop, installed
from stand_in import ServiceTest
from support import CACHE
from webhdfs import NameNode

LISTER = """
import org.apache.hadoop.fs.*;
class Lister {
    public static void main(String[] arguments) throws Exception {
        var path = new Path(arguments[0]);
        var files = path.getFileSystem(new org.apache.hadoop.conf.Configuration());
        for (var entries = files.listStatusIterator(path); entries.hasNext(); ) {
            var entry = entries.next();
            System.out.println(entry.getPath().getName() + " " + entry.getLen());
        }
        System.out.println(files.getContentSummary(path).getSpaceConsumed());
    }
}
"""


class HadoopTest(ServiceTest):
    def test_a_cluster_with_an_active_and_a_standby_name_node(self):
        hadoop = self.enterContext(Hadoop())
        names = sorted(["a b", "a+b", "x?y&z#1", "é", "day=1;2"])
        (self.directory / "data/private").mkdir(parents=True)
        for size, name in enumerate(names):
            self.write(f"data/{name}", "x" * size * 100)
        hadoop.shell("-put", self.directory / "data", "/")
        hadoop.shell("-chmod", "700", "/data/private")

        self.assertIn("is a standby name node", self.fails("hdfs", "ls", "/", "--url", hadoop.standby, code=3))
        self.env["HOPS_HDFS_URL"] = f"{hadoop.standby},{hadoop.active}"
        status = self.json("hdfs", "status", "--timeout", "2m")
        self.assertEqual([node["state"] for node in status["nameNodes"]], ["standby", "active"])
        self.assertEqual((status["version"], status["liveDataNodes"], status["missingBlocks"]), ("2.7.3", 1, 0))
        self.assertEqual((status["safeMode"], status["capacity"]), (False, status["dataNodes"][0]["capacity"]))

        files = [entry for entry in self.json("hdfs", "ls", "/data") if entry["type"] == "file"]
        self.assertEqual({entry["name"]: entry["size"] for entry in files}, {n: i * 100 for i, n in enumerate(names)})
        for entry in files:
            self.assertEqual(self.json("hdfs", "ls", entry["path"]), [entry])
        self.assertIn("no such file", self.fails("hdfs", "ls", "/absent", code=6))
        self.assertIn("HOPS_HDFS_USER", self.fails("hdfs", "ls", "/data/private", code=5))

        (usage,) = self.json("hdfs", "du", "/data", env={"HOPS_HDFS_USER": getpass.getuser()})
        counts = [str(usage[key]) for key in ("directories", "files", "size", "path")]
        self.assertEqual(counts, hadoop.shell("-count", "/data").split())

    def test_hadoops_client_and_hops_read_the_same_from_the_stand_in(self):
        name_node = NameNode({"data": {f"part {n}": n for n in range(10)}})
        # The client in pyspark lacks the class that parses a content type.
        server = self.stand_in({"*": lambda request: (200, name_node(request), {"Content-Type": None})})
        (jars,) = installed(CACHE / "hops-spark-tools").glob("lib/*/site-packages/pyspark/jars")
        url = server.url.replace("http", "webhdfs") + "/data"
        command = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{jars}/*", self.write("Lister.java", LISTER), url]
        theirs = subprocess.check_output(command, text=True, timeout=600).splitlines()
        self.assertEqual([request.query["op"] for request in server.requests].count("LISTSTATUS_BATCH"), 4)
        self.env["HOPS_HDFS_URL"] = server.url
        ours = [f"{entry['name']} {entry['size']}" for entry in self.json("hdfs", "ls", "/data")]
        self.assertEqual([*ours, str(self.json("hdfs", "du", "/data")[0]["spaceConsumed"])], theirs)
