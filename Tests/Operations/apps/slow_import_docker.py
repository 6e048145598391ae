# SPDX-License-Identifier: Apache-2.0
"""`import docker` and `app export --with-data`, with a real dockerd on a second server."""

import json
import os
import signal
import subprocess
import sys

from databases import IMAGE, DatabaseCluster
from docker.old_server import DockerServer, Writer, start_import, visit
from manual.reader import Reader
from nodes import NodeTest, eventually, run

SHOP = ["shop-cache-1", "shop-db-1", "shop-web-1"]
SWITCH = ["old-server", "--switch", "--yes"]
FLAGS = ["--min-healthy", "1s"]
ODD_FILES = """cd uploads; mkdir 'ü b'; cd 'ü b'; echo same >a; ln a hard; ln -s /etc/passwd link; truncate -s 1G sparse; mkfifo pipe
chown -h 70:71 . a link ..; chmod 4750 a; setfattr -n user.k -v v a; setfacl -m u:5:r a; setcap cap_net_raw+p a"""
LIST = """find . -mindepth 1 -path './ü*' -printf '%p %y %U:%G %m %n %l %T@\\n' | sort; stat -c %u:%g .
getfattr -dm- ü*/a; cat ü*/a; du -m ü*/sparse"""


class MoveTest(NodeTest):
    def old_server(self, network, *users, node=None):
        old = self.keep(DockerServer(node or network.node()))
        for user in users:
            user.env |= old.env
        return old

    def listing(self, directory):
        return run("sh", "-ec", LIST, cwd=directory).stdout

    def volume(self, node, name):
        return node.json("volume", "info", name)["path"]

    def apps(self, node):
        return [app["name"] for app in node.json("app", "ls")["items"]]


class OneNode(MoveTest):
    def test_the_guide_moves_every_write_in_and_out_again(self):
        network = self.network()
        node = network.node(*FLAGS).start()
        old = self.old_server(network, node)
        old.start_shop()
        old.compose(ODD_FILES)
        uploads, policies = old.home / "shop/uploads", old.policies()
        reader = Reader("guides/move-from-docker.md", [node])
        with Writer(old.address, node.address) as writer:
            node.cli("import", "docker", "old-server", "--dry-run")
            self.assertEqual([node.json(noun, "ls")["items"] for noun in ("app", "volume", "image")], [[], [], []])
            self.assertFalse((node.directory / "shop").exists())
            reader.follow(until="--switch")
            self.assertEqual((self.apps(node), old.running()), ([], SHOP))
            self.assertEqual(self.listing(self.volume(node, "shop-uploads")), self.listing(uploads))
            self.assertNotIn("copying image", reader.sh("hivemind import docker old-server"))
            # Neither its size nor its time shows this change.
            old.compose("cd uploads/ü*; touch -r a /tmp/time; echo SAME >a; touch -r /tmp/time a")
            reader.follow(until="hivemind up")
            writer.wait()
        writer.check(node.address)
        self.assertEqual(self.listing(self.volume(node, "shop-uploads")), self.listing(uploads))
        old.reboot()
        self.assertEqual(old.running(), [])
        self.assertIn("moved already", node.cli("import", "docker", *SWITCH).stderr)
        reader.follow(until="hivemind stop")
        writer.check(node.address)
        reader.follow(until="--back")

        exported = reader.folder / "shop-for-docker"
        self.assertEqual(self.listing(exported / "data/shop-uploads"), self.listing(uploads))
        other = self.keep(DockerServer(network.node(), "new-server"))
        exported.rename(other.home / "shop")
        other.compose("docker compose up -d --wait")
        writer.check(other.address)

        reader.follow()
        self.assertEqual((self.apps(node), old.running(), old.policies()), ([], SHOP, policies))
        eventually(lambda: "hello" in visit(old.address), "the old site")
        self.assertIn("replace the data", node.cli("import", "docker", "old-server", code=2).stderr)


class ThreeNodes(MoveTest):
    def test_a_token_of_one_namespace_moves_the_project(self):
        cluster = self.real_cluster(3, *FLAGS)
        user = cluster.network.node()
        old = self.old_server(cluster.network, user)
        old.start_shop()
        made = cluster[0].json("auth", "token", "create", "--role", "operator", "--namespace", "team")
        user.env |= {"HIVEMIND_SERVER": f"{cluster[0].address}:4483", "HIVEMIND_TOKEN": made["token"]}
        user.env |= {"HIVEMIND_CA_DIGEST": made["authority_digest"], "HIVEMIND_SOCKET": ""}
        # The volumes then land on another node than the one that receives the data.
        cluster[0].cli("node", "cordon", cluster[0].name)
        with Writer(old.address, cluster[2].address) as writer:
            done = user.cli(
                "import", "docker", "hmt-admin@old-server", "--domain", "shop.example.com", *SWITCH[1:], timeout=600
            )
            writer.wait()
        for node in cluster.nodes:
            writer.check(node.address)
            self.assertIn(f"shop.example.com  A  {node.address}", done.stdout)
        user.cli("stop", "shop")
        user.cli("app", "export", "shop", "--with-data", old.home / "out", timeout=300)
        old.compose("docker compose -p out up -d --wait", "out")
        writer.check(old.address)


class Faults(MoveTest):
    def setUp(self):
        network = self.network()
        self.one = network.node(*FLAGS)
        self.one.data.mkdir()
        run("mount", "-t", "tmpfs", "-o", "size=1500m", "tmpfs", self.one.data)
        self.addCleanup(run, "umount", "--lazy", self.one.data, code=None)
        self.old = self.old_server(network, self.one.start())
        self.old.start_shop()
        self.policies = self.old.policies()

    def interrupt(self, step, fault):
        with start_import(self.one, *SWITCH) as client:
            lines = []
            for line in client.stderr:
                lines.append(line)
                if step in line:
                    break
            else:
                self.fail("".join(lines))
            fault(client)
            return client.communicate(timeout=400)[1], client.returncode

    def assert_on_docker(self):
        eventually(lambda: (self.old.running(), self.old.policies()) == (SHOP, self.policies), "the old containers")
        self.assertNotIn("shop", self.apps(self.one))

    def cut(self, _):
        self.old.sh("pkill -KILL -f '^sshd: .*root' || true")

    def test_no_interruption_loses_a_write_or_runs_both_sides(self):
        steps = ["copying image", "new and changed", "stopping the old", "the last changes"]
        with Writer(self.old.address) as writer:
            for step in steps:
                for fault in (subprocess.Popen.kill, lambda client: client.send_signal(signal.SIGINT), self.cut):
                    print(f"at `{step}`: {fault.__name__}", file=sys.stderr)
                    self.one.cli("image", "rm", "redis:7", code=None)
                    is_cut = fault == self.cut
                    # Between two connections there is none to cut.
                    if is_cut and step != "the last changes":
                        fault = self.refuse_logins  # noqa: PLW2901
                    _, code = self.interrupt(step, fault)
                    self.old.sh("rm -f /etc/nologin; sed -i 's/^root:!/root:/' /etc/shadow")
                    self.assertNotEqual(code, 0)
                    self.assert_on_docker()
                    writer.wait()
            text, code = self.interrupt("starting app", lambda client: client.send_signal(signal.SIGINT))
            self.assertEqual(code, 130, text)
            self.assert_on_docker()
            writer.wait()

            def kill_after_the_deploy(client):
                eventually(lambda: "shop" in self.apps(self.one), "the app")
                client.kill()

            self.interrupt("starting app", kill_after_the_deploy)
            self.old.reboot()
            self.assertEqual(self.old.running(), [])
            self.assertIn("--switch", self.one.cli("import", "docker", "old-server", code=7).stderr)
            self.one.cli("import", "docker", *SWITCH, timeout=300)
        writer.check(self.one.address)
        self.assertEqual((self.apps(self.one), self.old.running()), (["shop"], []))

    def refuse_logins(self, client):
        self.old.sh("sed -i 's/^root:/root:!/' /etc/shadow")
        self.cut(client)

    def test_a_full_disk_and_an_unhealthy_app_leave_the_project_on_docker(self):
        with Writer(self.old.address) as writer:
            self.one.cli("import", "docker", "old-server", timeout=300)
            large = self.old.home / "shop/uploads/large"

            def fill(_):
                disk = os.statvfs(self.one.data)
                with (self.one.data / "ballast").open("wb") as file:
                    os.posix_fallocate(file.fileno(), 0, disk.f_bavail * disk.f_frsize - (20 << 20))

            def grow_and_fill(client):
                client.send_signal(signal.SIGSTOP)
                large.write_bytes(os.urandom(50 << 20))
                fill(client)
                client.send_signal(signal.SIGCONT)

            text, code = self.interrupt("stopping the old", grow_and_fill)
            self.assertEqual(code, 1, text)
            self.assertIn("No space left", text)
            self.assert_on_docker()
            (self.one.data / "ballast").unlink()
            compose = self.one.directory / "shop/compose.yaml"
            good = compose.read_text()
            compose.write_text(
                good.replace("    init: true", '    healthcheck: {test: "false", interval: 1s, retries: 1}')
            )
            eventually(lambda: self.one.cli("config", "set", "probe", "1"), "free space")
            self.assertIn(
                "the switch was undone", self.one.cli("import", "docker", *SWITCH, code=None, timeout=300).stderr
            )
            self.assert_on_docker()
            writer.wait()
            compose.write_text(good)
            self.one.cli("import", "docker", *SWITCH, timeout=300)
        writer.check(self.one.address)


class SameServer(MoveTest):
    def test_the_switch_takes_the_web_ports_over_and_gives_them_back(self):
        network = self.network()
        node = network.node(*FLAGS)
        old = self.old_server(network, node, node=node)
        old.start_shop()
        old.compose("""sed -i 's/"80:8080"/&, "443:8080", "8081:8080"/' compose.yaml; docker compose up -d --wait""")
        old.write(
            "/usr/local/bin/hivemind", f'#!/bin/sh\nHIVEMIND_SOCKET={node.socket} exec {node.programs}/hivemind "$@"\n'
        )
        old.sh("chmod +x /usr/local/bin/hivemind")
        node.start().cli("cluster", "init", "--advertise", node.address)
        node.cli("cluster", "set", "--domain", "apps.example.com", "--serve-ui")
        with Writer(node.address) as writer:
            node.cli("import", "docker", "--domain", "shop.example.com", *SWITCH, timeout=300)
            writer.wait()
        writer.check(node.address)
        self.assertIn("hello", visit(node.address, port=8081))
        secure = ["--resolve", f"shop.example.com:443:{node.address}", "https://shop.example.com/cgi-bin/app"]
        self.assertIn("hello", eventually(lambda: node.run("curl", "-sSfk", *secure).stdout, "HTTPS"))
        node.cli("import", "docker", "old-server", "--back", "--yes")
        self.assertEqual((old.running(), node.json("node", "ls")["items"][0]["labels"].get("routes")), (SHOP, None))
        eventually(lambda: "hello" in visit(node.address, host="any"), "the old site")


class Projects(MoveTest):
    def setUp(self):
        network = self.network()
        self.one = network.node(*FLAGS).start()
        self.old = self.old_server(network, self.one)
        self.old.load_busybox()

    @staticmethod
    def service(**keys):
        return {
            "image": "busybox:1",
            "command": ["sleep", "9999"],
            "stop_signal": "SIGKILL",
            "restart": "always",
        } | keys

    def test_an_export_keeps_a_service_private_whose_route_inherits_an_address_list(self):
        routes = {"web": {"domain": "a.test", "allow": "10.0.0.0/8"}, "api": {"domain": "a.test/api"}}
        services = {
            name: self.service(**{"x-hivemind": {"routes": [route | {"port": 80}]}}, command=["httpd", "-f"])
            for name, route in routes.items()
        }
        folder = self.old.create("shop", {"compose.yaml": json.dumps({"services": services})})
        self.one.cli("image", "import", self.old.directory / "image.tar")
        self.one.cli("up", folder)
        self.one.cli("app", "export", "shop", "--with-data", self.old.home / "out")
        exported = json.loads(self.old.compose("docker compose config --format json", "out"))["services"]
        self.assertEqual([exported[name]["ports"][0].get("host_ip") for name in routes], ["127.0.0.1"] * 2)

    def test_the_server_undoes_the_switch_of_a_silent_client_that_logged_in_without_root(self):
        self.old.sh("mkdir -m 777 /run/guest; sed -i '/^hmt-guest/s|:/:|:/run/guest:|' /etc/passwd")
        self.old.sh("chmod 666 /run/docker.sock")
        service = self.service(volumes=["/data"], environment={"VIRTUAL_HOST": "a.test", "VIRTUAL_PORT": "80"})
        service["command"] = ["httpd", "-f"]
        self.old.create("shop", {"compose.yaml": json.dumps({"services": {"web": service}})})
        self.old.compose("docker compose up -d; docker compose exec -T web sh -c 'umask 77; echo kept >/data/f'")
        words = ["hmt-guest@old-server", *SWITCH[1:]]
        with start_import(self.one, *words) as client:
            self.assertTrue(any("the last changes" in line for line in client.stderr))
            client.send_signal(signal.SIGSTOP)
            try:
                self.assertEqual(self.old.running(), [])
                eventually(self.old.running, "the old container")
            finally:
                client.send_signal(signal.SIGCONT)
            self.assertIn("Docker runs `shop`", client.communicate(timeout=120)[1])
        self.assertEqual(self.apps(self.one), [])
        self.assertIn("a.test  A", self.one.cli("import", "docker", *words).stdout)
        self.assertEqual(self.one.cli("exec", "shop", "--", "cat", "/data/f").stdout, "kept\n")
        self.assertEqual(self.old.sh("cat /run/guest/.hivemind-import/shop/phase"), "switched")

    def test_the_app_gets_what_the_containers_really_have(self):
        mounts = [
            "../shared/a,b:/shared",
            "../shared/a,b/in:/in:ro",
            "./db.sqlite:/db.sqlite",
            "outer:/outer",
            "/anonymous",
        ]
        mounts.append(f"{self.old.home}/My_App/motd:/motd:ro")
        variables = {"SHELL_VALUE": "${SHELL_VALUE:?}", "RENAMED": "${OTHER}", "STAGE": "${STAGE}"}
        services = {
            "main_api": self.service(volumes=mounts, environment=variables, env_file="../shared/env", secrets=["key"])
        }
        services |= {
            "worker": self.service(),
            "tool": self.service(profiles=["tools"]),
            "off": self.service(profiles=["off"]),
        }
        top = {"volumes": {"outer": {"external": True}}, "secrets": {"key": {"file": "../shared/key"}}}
        files = {
            "base.yml": json.dumps({"services": services} | top),
            "prod.env": "\ufeffSTAGE=prod\r\n",
            "motd": "motd\n",
        }
        files |= {"prod.yml": "services: {tool: {environment: [A=b]}}\r\n", "db.sqlite": "\0", "private": ""}
        self.old.create("My_App", files)
        self.old.create("shared", {"env": "FROM_FILE=1", "key": "key\n", "a,b/in/file": "in\n"})
        compose = "docker compose -p my_app -f base.yml -f prod.yml --env-file prod.env --profile tools"
        values = """export SHELL_VALUE="a'b\\$c \\"d" OTHER='$x'"""
        self.old.compose(
            f"docker volume create outer; {values}; {compose} up -d --scale tool=2; {compose} stop worker", "My_App"
        )
        change = "echo 1 >>/db.sqlite; echo 2 >/outer/f; echo 3 >/anonymous/f; echo 4 >/mnt/lost"
        look = "env | grep -E '^(SHELL_V|RENAMED|STAGE|FROM)' | sort; cat /db.sqlite /outer/f /anonymous/f /in/file /motd /run/secrets/key"
        before = self.old.sh(f'docker exec my_app-main_api-1 sh -c "{change}; {look}"')
        done = self.one.cli("import", "docker", *SWITCH, env={"STAGE": "laptop"}, timeout=300)
        self.assertIn("`/mnt/lost`", done.stdout)
        self.assertEqual(self.one.cli("exec", "my-app/main-api", "--", "sh", "-c", look).stdout, before)
        self.one.cli(
            "exec", "my-app/main-api", "--", "sh", "-ec", "echo >/shared/in/new; cat /in/new; echo >>/db.sqlite"
        )
        self.assertEqual(
            sorted(task["service"] for task in self.one.json("ps", "my-app")["items"]), ["main-api", "tool", "tool"]
        )
        self.assertFalse((self.one.directory / "my-app/private").exists())
        self.assertIn("up to date", self.one.cli("up", "my-app", "--dry-run").stdout)

    def test_the_folder_follows_the_server_and_recreated_containers_take_over_again(self):
        service = self.service(volumes=["./html:/html:ro", "/etc/localtime:/zone:ro"])
        files = {"compose.yaml": json.dumps({"services": {"web": service}}), "html/kept": "1", "html/gone": ""}
        there, here = self.old.create("shop", files), self.one.directory / "shop"
        self.old.compose("docker compose up -d")
        self.one.cli("import", "docker", "old-server")
        with (here / ".env").open("a") as file:
            file.write("MINE=1\n")
        (here / "html/kept").write_text("mine")
        self.old.compose("rm html/gone; echo theirs >html/kept")
        self.assertIn("shop.replaced", self.one.cli("import", "docker", *SWITCH, timeout=300).stderr)
        self.assertEqual(
            self.one.cli("exec", "shop", "--", "sh", "-c", "cat /html/*; ls /html").stdout, "theirs\nkept\n"
        )
        self.assertEqual([path.read_text() for path in self.one.directory.glob("shop.replaced/*/html/kept")], ["mine"])
        self.assertIn("MINE=1", (here / ".env").read_text())
        self.assertTrue((here / "outside/etc/localtime").is_file())

        (there / "other.yaml").write_text(json.dumps({"services": {"other": self.service()}}))
        self.old.compose("docker compose rm -f; docker compose -f other.yaml create")
        back = ["import", "docker", "old-server", "--back", "--yes"]
        self.assertIn("`shop-web-1` is gone", self.one.cli(*back, code=7).stderr)
        self.assertEqual(self.apps(self.one), ["shop"])
        self.old.compose("docker compose create")
        self.one.cli(*back)
        self.assertEqual((self.apps(self.one), self.old.running()), ([], ["shop-web-1"]))

    def test_a_project_with_an_obstacle_stays_while_the_others_move(self):
        projects = {
            "fine": self.service(volumes=["./data:/data"]),
            "host": self.service(volumes=["/:/host:ro"]),
            "shared": self.service(volumes=["./data:/data"]),
            "taken": self.service(volumes=["./data:/data"]),
            "unit": self.service(),
            "lost": self.service(),
        }
        for name, service in projects.items():
            self.old.create(name, {"compose.yaml": json.dumps({"services": {"web": service}})})
            self.old.compose("docker compose up -d", name)
        mixed = {"compose.yaml": json.dumps({"services": {"web": self.service(env_file=".env")}})}
        self.old.create("mixed", mixed | {".env": "A=1", "other.env": "A=2"})
        self.old.compose("docker compose --env-file other.env up -d", "mixed")
        (self.old.home / "lost/compose.yaml").unlink()
        self.old.sh(f"docker run -d --name writer -v {self.old.home}/shared/data:/data busybox:1 sleep 9999")
        self.old.sh("mkdir -p /etc/systemd/system/multi-user.target.wants")
        unit = f"WorkingDirectory={self.old.home}/unit\nExecStart=docker compose up\n"
        self.old.write("/etc/systemd/system/multi-user.target.wants/site.service", unit)
        self.one.cli("volume", "create", "taken-data")
        done = self.one.cli("import", "docker", *SWITCH, "-o", "json", code=7, timeout=300)
        found = {plan["project"]: " ".join(plan["obstacles"]) for plan in json.loads(done.stdout)["items"]}
        wanted = {
            "host": "part of the server",
            "shared": "`writer`",
            "taken": "another volume",
            "unit": "site.service",
            "mixed": "--env-file",
            "lost": "does not exist",
        }
        for name, text in wanted.items():
            self.assertIn(text, found[name])
        self.assertEqual(
            (self.apps(self.one), self.old.running()), (["fine"], sorted(f"{name}-web-1" for name in wanted))
        )
        self.assertIn(
            "no Compose project `absent`", self.one.cli("import", "docker", "old-server", "absent", code=6).stderr
        )


class ManagedDatabase(MoveTest):
    def test_it_becomes_a_plain_one_that_the_app_reaches_with_its_secret(self):
        cluster = self.keep(DatabaseCluster(3))
        node = cluster[0]
        url = {"environment": {"URL": "postgres://postgres:$$(PASSWORD)@db/shop"}, "secrets": ["password"]}
        url["x-hivemind"] = {
            "secret_env": {"PASSWORD": "password"},
            "expand": ["PASSWORD"],
            "before_release": "sleep 0",
        }
        web = {"image": IMAGE, "command": ["sleep", "9999"], "restart": "always", "init": True} | url
        database = {
            "image": IMAGE,
            "environment": {"POSTGRES_PASSWORD": "s3cret", "POSTGRES_DB": "shop"},
            "x-hivemind": {"database": "postgres"},
        }
        (folder := node.directory / "shop").mkdir()
        (folder / "password").write_text("s3cret")
        project = {"services": {"web": web, "db": database}, "secrets": {"password": {"file": "password"}}}
        (folder / "compose.yaml").write_text(json.dumps(project))
        node.cli("up", folder, timeout=300)
        node.cli("exec", "shop/web", "--", "sh", "-c", "psql $URL -c 'CREATE TABLE t AS SELECT 7 AS n'")
        old = self.old_server(cluster.network)
        notes = node.cli("app", "export", "shop", "--with-data", old.home / "shop", timeout=300).stderr
        self.assertRegex(notes, "(?s)the failover and the backups.*before_release")
        old.compose("docker compose up -d --wait")
        query = """sh -c 'psql $URL -Atqc "INSERT INTO t VALUES (1)" -c "SELECT sum(n) FROM t"; read -r key </run/secrets/password; echo $key'"""
        self.assertEqual(old.compose(f"docker compose exec -T web {query}").split(), ["8", "s3cret"])
        node.cli("exec", "shop/web", "--", "sh", "-c", "psql $URL -c 'INSERT INTO t VALUES (10)'")
        node.cli("stop", "shop")
        self.assertIn(
            "start shop/db", node.cli("app", "export", "shop", "--with-data", old.home / "final", code=7).stderr
        )
        node.cli("start", "shop/db")
        eventually(lambda: node.json("database", "info", "shop-db").get("primary"), "the primary")
        node.cli("app", "export", "shop", "--with-data", old.home / "final", timeout=300)
        old.compose("docker compose up -d --wait", "final")
        self.assertEqual(old.compose(f"docker compose exec -T web {query}", "final").split(), ["18", "s3cret"])
        self.assertIn("not empty", node.cli("app", "export", "shop", "--with-data", old.home / "shop", code=7).stderr)
