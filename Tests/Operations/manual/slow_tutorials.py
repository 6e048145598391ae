# SPDX-License-Identifier: Apache-2.0
"""The README and both tutorials, on new Debian servers with SSH, a domain and a certificate authority."""

import shutil

from clusters.new_servers import DOMAIN, NewServers
from nodes import CHECKOUT, eventually
from page.acme import CertificateServer

from .images import Mirror
from .reader import PageTest, Reader

# isort: split
from browser import Browser

FIRST_APP = "tutorials/first-app.md"


class OnServers(NewServers):
    def prepare(self, page, count):
        self.servers = [self.server(name=f"node{number}") for number in range(1, count + 1)]
        self.configure_ssh(self.servers)
        self.addCleanup((mirror := Mirror(self.net.gateway)).remove)
        self.ca = self.enterContext(CertificateServer(self.hosts))
        reader = Reader(page, [self.user])
        for number, server in enumerate(self.servers, 1):
            settings = f"registry-mirror: [http://{mirror.host}]"
            server.sh(f"mkdir /etc/hivemind && echo '{settings}' >/etc/hivemind/daemon.yaml")
            reader.replace[f"203.0.113.{number}"] = server.address
        for name in ("hivemind", "guestbook"):
            self.ca.add_record(f"{name}.{DOMAIN}", self.servers[0].address)
        reader.extend[f"--domain {DOMAIN} --email ops@example.com"] = " ".join(map(str, self.flags(self.ca)))
        reader.configure_curl(self.servers[0].address, self.ca.root)
        return reader

    def look_at_the_web_ui(self):
        (self.home / ".pki/nssdb").mkdir(parents=True)
        self.user.run("certutil", "-d", "sql:.pki/nssdb", "-A", "-n", "pebble", "-t", "C,,", "-i", self.ca.root)
        names = f"--host-resolver-rules=MAP *.{DOMAIN} {self.servers[0].address}, MAP * ~NOTFOUND"
        with Browser(self.home, self.user.enter, flags=[names]) as browser:
            browser.open(self.user.json("ui")["url"])
            eventually(lambda: browser.texts("main a[href$='/guestbook']"), "a link to the app")
            browser.click("main a[href$='/guestbook']")
            words = ("guestbook", "Replicas", "CPU", "Memory", "Logs", "Releases")

            def look():
                text = "".join(browser.texts("aside"))
                assert all(word in text for word in words), text
                return True

            eventually(look, "the app's page")

    def test_the_readme(self):
        reader = self.prepare("README.md", 1)
        shutil.copytree(CHECKOUT / "examples/guestbook", reader.folder / "examples/guestbook")
        (reader.folder / "out").symlink_to(self.release)
        reader.skip(until="cluster create").follow()

    def test_both_tutorials(self):
        self.follow_both(self.prepare(FIRST_APP, 3))

    def test_both_tutorials_through_the_launcher(self):
        reader = self.prepare(FIRST_APP, 3)
        shutil.copy(CHECKOUT / "packaging/launcher/hivemind_launcher.py", self.user.programs / "hivemind")
        self.follow_both(reader)

    def follow_both(self, reader):
        shutil.copy(next(self.release.glob("hivemind_*.deb")), self.home)
        reader.follow(until="cluster set").skip(until="mkdir guestbook").follow(until="route acme")
        reader.skip(until="Hello from Ada").follow(until="Our guestbook")
        self.look_at_the_web_ui()
        reader.follow()

        reader.open("tutorials/first-cluster.md").follow(until="node ls")
        reader.configure_curl(",".join(server.address for server in self.servers), self.ca.root)
        reader.follow(until="three servers").follow(until="node ls")
        self.servers[0].power_off()
        reader.follow(until="hivemind why").follow(until="node ls")
        self.servers[0].power_on()
        reader.follow()


class OnOneComputer(PageTest):
    def test_the_first_tutorial_works_without_a_domain_or_a_server(self):
        reader = self.reader(FIRST_APP, real=True, flags=())
        reader.is_comparing = False
        reader.configure_curl("127.0.0.1")
        reader.replace["/var/backups"] = reader.folder
        reader.skip(until="cluster set").follow()
        self.assertIn("<p>Hello from Ada</p>", reader.sh(f"curl https://guestbook.{DOMAIN}"))
