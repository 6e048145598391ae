# SPDX-License-Identifier: Apache-2.0
"""A stand-in for a name node, after the WebHDFS specification. slow_hdfs.py checks it with Hadoop's own client."""

import json
from urllib.parse import unquote


def remote_exception(status, java_class, message):
    details = {"exception": java_class.rpartition(".")[2], "javaClassName": java_class, "message": message}
    return status, {"RemoteException": details}


def file_status(name, node):
    is_file = isinstance(node, int)
    return {
        "pathSuffix": name,
        "type": "FILE" if is_file else "DIRECTORY",
        "length": node if is_file else 0,
        "permission": "640" if is_file else "1777",
        "owner": "ann",
        "group": "data",
        "replication": 3 if is_file else 0,
        "blockSize": 1 << 27 if is_file else 0,
        "accessTime": 0,
        "modificationTime": 1700000000123,
    }


def walk(node):
    yield node
    for child in node.values() if isinstance(node, dict) else []:
        yield from walk(child)


class NameNode:
    """A route for `stand_in`. In the tree, a directory is a dict and a file is its size."""

    def __init__(self, tree, batch=3, state="active"):
        self.tree, self.batch, self.state = tree, batch, state

    def __call__(self, request):
        if request.path == "/jmx":
            return self.beans()
        if self.state == "standby":
            message = "Operation category READ is not supported in state standby"
            return remote_exception(403, "org.apache.hadoop.ipc.StandbyException", message)
        query = {name.lower(): value for name, value in request.query.items()}
        path, node = unquote(request.path.removeprefix("/webhdfs/v1")), self.tree
        for name in filter(None, path.split("/")):
            if not isinstance(node, dict) or name not in node:
                return remote_exception(404, "java.io.FileNotFoundException", f"File {path} does not exist.")
            node = node[name]
        statuses = [file_status(*item) for item in (sorted(node.items()) if isinstance(node, dict) else [("", node)])]
        if query["op"] == "LISTSTATUS":
            return {"FileStatuses": {"FileStatus": statuses}}
        if query["op"] == "LISTSTATUS_BATCH" and self.batch:
            after = query.get("startafter")
            rest = [status for status in statuses if not after or status["pathSuffix"] > after]
            page = {"FileStatuses": {"FileStatus": rest[: self.batch]}}
            return {"DirectoryListing": {"partialListing": page, "remainingEntries": len(rest[self.batch :])}}
        if query["op"] == "GETCONTENTSUMMARY":
            sizes = [item for item in walk(node) if isinstance(item, int)]
            counts = {"fileCount": len(sizes), "directoryCount": len(list(walk(node))) - len(sizes)}
            quotas = {"quota": -1, "spaceQuota": -1}
            return {"ContentSummary": {"length": sum(sizes), "spaceConsumed": 3 * sum(sizes)} | counts | quotas}
        return remote_exception(400, "java.lang.IllegalArgumentException", 'Invalid value for webhdfs parameter "op"')

    def beans(self):
        nodes = {"LiveNodes": {"dn1:9866": {"capacity": 4096, "usedSpace": 1024}}, "DeadNodes": {"dn2:9866": {}}}
        counts = {"CapacityTotal": 4096, "NumLiveDataNodes": int(self.state == "active"), "NumDeadDataNodes": 1}
        beans = {
            "NameNodeStatus": {"State": self.state},
            "FSNamesystemState": counts,
            "NameNodeInfo": {"Safemode": ""} | {name: json.dumps(value) for name, value in nodes.items()},
        }
        return {"beans": [{"name": f"Hadoop:service=NameNode,name={name}"} | bean for name, bean in beans.items()]}
