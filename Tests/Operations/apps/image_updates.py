# SPDX-License-Identifier: Apache-2.0
"""A real registry whose tags move, for the tests of `image outdated` and `auto_update`."""

import base64
import contextlib
import gzip
import hashlib
import json
import re
import shutil
import subprocess
import tarfile
import urllib.parse
import urllib.request

from assembled_images import busybox_image, tar
from nodes import NodeTest, eventually, free_port, temporary_directory

OCI = "application/vnd.oci.image"
SERVE = "trap exit TERM; httpd -f -p 8080 -h /www & wait"
PLATFORMS = ("amd64", "arm64")
EVERY_MINUTE = "* * * * *"


def digest_of(data):
    return f"sha256:{hashlib.sha256(data).hexdigest()}"


class Registry:
    """Docker's registry on an address of this machine. With `has_login`, it needs ada:secret."""

    def __init__(self, host, has_login=False):
        self.directory, self.address, self.process = temporary_directory(), f"{host}:{free_port()}", None
        self.headers = {"Authorization": f"Basic {base64.b64encode(b'ada:secret').decode()}"} if has_login else {}
        storage = {"filesystem": {"rootdirectory": str(self.directory / "blobs")}}
        settings = {"version": "0.1", "http": {"addr": self.address}, "storage": storage}
        if has_login:
            users = self.directory / "users"
            users.write_text("ada:$2b$04$GWQkm0DFOmKwE4ZYz70GvOQ7JOGKZaV7Frb4ygBeVvCVqSaH3iTC2\n")
            settings["auth"] = {"htpasswd": {"realm": "test", "path": str(users)}}
        (self.directory / "config.yml").write_text(json.dumps(settings))
        with tarfile.open(busybox_image(self.directory / "base.tar", "base:1")) as archive:
            self.base, self.config = (
                archive.extractfile("layer.tar").read(),
                json.load(archive.extractfile("config.json")),
            )
        self.start()

    def start(self):
        with (self.directory / "access.log").open("a") as log:
            words = ["docker-registry", "serve", self.directory / "config.yml"]
            self.process = subprocess.Popen(words, stdout=log, stderr=subprocess.DEVNULL)
        eventually(lambda: self.send("GET", "/v2/"), "the registry")

    def stop(self):
        self.process.kill()
        self.process.wait()

    def remove(self):
        self.stop()
        shutil.rmtree(self.directory, ignore_errors=True)

    def send(self, method, path, body=None, kind="application/octet-stream"):
        url = urllib.parse.urljoin(f"http://{self.address}", path)
        request = urllib.request.Request(url, body, {"Content-Type": kind, **self.headers}, method=method)
        with contextlib.closing(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request)) as reply:
            return reply.headers

    def upload(self, name, data, kind):
        place = self.send("POST", f"/v2/{name}/blobs/uploads/", b"")["Location"]
        self.send("PUT", f"{place}&digest={digest_of(data)}", data)
        return {"mediaType": kind, "digest": digest_of(data), "size": len(data)}

    def put(self, name, document, tag=None):
        data = json.dumps({"schemaVersion": 2, **document}).encode()
        self.send("PUT", f"/v2/{name}/manifests/{tag or digest_of(data)}", data, document["mediaType"])
        return {"mediaType": document["mediaType"], "digest": digest_of(data), "size": len(data)}

    def publish(self, name, version, command=SERVE, platforms=()):
        """Points NAME:latest to an image that serves `version` on port 8080. Returns its digest."""
        layers = [self.base, tar({"www": None, "www/index.html": version.encode()})]
        config = self.config | {"rootfs": {"type": "layers", "diff_ids": [digest_of(layer) for layer in layers]}}
        config["config"] = config["config"] | {"Cmd": ["/bin/sh", "-c", command]}
        blobs = [self.upload(name, gzip.compress(layer, 1, mtime=0), f"{OCI}.layer.v1.tar+gzip") for layer in layers]

        def image(architecture, tag=None):
            text = json.dumps(config | {"architecture": architecture}).encode()
            parts = {"config": self.upload(name, text, f"{OCI}.config.v1+json"), "layers": blobs}
            found = self.put(name, {"mediaType": f"{OCI}.manifest.v1+json", **parts}, tag)
            return found | {"platform": {"os": "linux", "architecture": architecture}}

        if not platforms:
            return image(config["architecture"], "latest")["digest"]
        index = {"mediaType": f"{OCI}.index.v1+json", "manifests": [image(platform) for platform in platforms]}
        return self.put(name, index, "latest")["digest"]

    def image(self, name):
        return f"{self.address}/{name}:latest"

    def requests(self, name):
        """The methods of all requests for a repository so far."""
        return re.findall(rf'"([A-Z]+) /v2/{name}/', (self.directory / "access.log").read_text())


class UpdateTest(NodeTest):
    """Each class has its own `nodes` and `registry`, and each test its own names."""

    @classmethod
    def start(cls, nodes, *flags):
        """Restarts the nodes so that they may use the plain HTTP of the class's registry."""
        cls.nodes, cls.one = nodes, nodes[0]
        cls.registry = cls.new_registry()
        for node in nodes:
            node.flags += ["--insecure-registry", cls.registry.address, *flags]
            node.restart(wait=False)
        nodes.settled()

    @classmethod
    def new_registry(cls, **options):
        registry = Registry(cls.nodes.network.gateway, **options)
        cls.addClassCleanup(registry.remove)
        return registry

    def service(self, name, schedule=EVERY_MINUTE, **more):
        keys = {"image": self.registry.image(name), "restart": "unless-stopped", "stop_grace_period": "0s"}
        return keys | ({"x-hivemind": {"auto_update": schedule}} if schedule else {}) | more

    def up(self, app, services, *flags, **options):
        path = self.one.directory / f"{app}.yaml"
        path.write_text(json.dumps({"name": app, "services": services}))
        return self.one.cli("up", "-f", path, *flags, **options)

    def app(self, app, namespace="default"):
        return self.nodes.leader().api("GET", f"/v1/apps/{app}?namespace={namespace}")

    def digests(self, app, **options):
        return {service["name"]: service["spec"]["image_digest"] for service in self.app(app, **options)["services"]}

    def released(self, app, number, state="succeeded", **options):
        """Waits for the end of a rollout. A schedule can take a minute to start it."""

        def look():
            view = self.app(app, **options)
            return (view["release"], view["rollout"]["state"]) == (number, state)

        eventually(look, f"release {number} of {app} to be {state}", within=240)

    def outdated(self, app, *flags, **options):
        return {item["service"]: item for item in self.one.json("image", "outdated", app, *flags, **options)["items"]}
