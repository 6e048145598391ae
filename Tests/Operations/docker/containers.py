# SPDX-License-Identifier: Apache-2.0
"""A real node with a Docker socket and the image `box`, shared by the tests of a class."""

from assembled_images import busybox_image
from docker_clients import Engine, docker, docker_node
from nodes import Network, NodeTest

SERVER = ("sh", "-c", "hostname > /tmp/index.html; exec httpd -f -p 80 -h /tmp")


class ContainerTest(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.host = docker_node(cls.enterClassContext(Network()).node()).start()
        cls.engine = Engine(cls.host.docker_socket)
        docker(cls.host, "load", "-i", busybox_image(cls.host.directory / "box.tar", "box:latest"))

    def tearDown(self):
        for name in self.engine.names("all=1"):
            self.engine.http("DELETE", f"/containers/{name}?force=1&v=1")

    def docker(self, *words, **options):
        return docker(self.host, *words, **options).stdout.strip()

    def failure(self, *words, code=1):
        return docker(self.host, *words, code=code).stderr

    def inspect(self, name):
        return self.engine.get(f"/containers/{name}/json")
