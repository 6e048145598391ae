# SPDX-License-Identifier: Apache-2.0
"""The commands of the how-tos work, and print what the pages show."""

import http.server
import shutil
import threading

import charts
import scanners
from app_templates import WIKI
from databases import CACHE, bucket_server
from git_servers import Repository
from hubs import Hub
from issuers import MockIssuer
from models.model_hub import CHAT, GGUF, ModelHub, standard_models
from nodes import CHECKOUT, eventually, needs
from upgrades import UpgradeTest

from .reader import PageTest, Reader

WEB = "hivemind deploy web --image registry.example.com/web:1.0"
SHOP = "hivemind deploy shop --image registry.example.com/shop:1.0"
NOTES = "hivemind deploy notes --image registry.example.com/notes:1.0 --volume notes:/data"
COMPOSE = "services:\n  web:\n    image: registry.example.com/shop:1.0\n    restart: always\n"


class Receiver(http.server.BaseHTTPRequestHandler):
    """Accepts notifications, logs and traces."""

    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class HowToTest(PageTest):
    def page(self, name, *commands, **options):
        """A reader who has already run `commands`."""
        reader = self.reader(f"how-to/{name}.md", **options)
        for command in commands:
            reader.sh(command)
        return reader

    def receiver(self, reader):
        server = self.enterContext(http.server.ThreadingHTTPServer((reader.cluster.network.gateway, 0), Receiver))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        return "{}:{}".format(*server.server_address)

    def bucket(self, reader):
        """Starts an S3 server, stores its keys as the reader's own, and returns its URL."""
        needs(CACHE / "backup-tools/bin/weed", "SeaweedFS")
        server = self.enterContext(bucket_server(reader.cluster.network))
        reader.sh("mkdir ~/.aws; printf 'test\\nsesame\\n' >~/.aws/credentials")
        return f"http://{server.address}:8333"

    def backup_directory(self, reader):
        (directory := reader.nodes[0].directory / "backups").mkdir()
        reader.replace["/mnt/backups"] = directory

    def lose(self, reader, node):
        node.kill()
        eventually(lambda: " down " in reader.sh("hivemind node ls"), f"{node.name} down")

    def place_on(self, reader, name, command):
        """Runs a deploy while only one node accepts tasks."""
        others = [node.name for node in reader.nodes if node.name != name]
        reader.sh("".join(f"hivemind node cordon {other}; " for other in others) + command)
        reader.sh("; ".join(f"hivemind node uncordon {other}" for other in others))


class Apps(HowToTest):
    def test_app_templates(self):
        reader = self.page("app-templates")
        reader.write("templates/wiki.yaml", WIKI)
        reader.follow()

    def test_autoscaling(self):
        route = "hivemind route create shop.example.com --app shop --port 8080"
        self.page("autoscaling", f"{SHOP} --replicas 2", route).follow()

    def test_batch_and_cron_jobs(self):
        self.page("batch-and-cron-jobs", real=True).follow()

    def test_build_images(self):
        self.page("build-images", "echo hello >index.html", real=True).follow()

    def test_compose_files(self):
        self.page("compose-files", "mkdir shop; cd shop").follow()

    def test_deploy_from_ci(self):
        self.page("deploy-from-ci", joined=True).follow()

    def test_deploy_from_git(self):
        reader = self.page("deploy-from-git")
        repository = Repository(reader.cluster.network.gateway)
        self.addCleanup(repository.remove)
        repository.push({"compose.yaml": COMPOSE})
        reader.replace["https://git.example.com/team/shop.git"] = repository.url
        reader.follow()

    def test_docker_commands(self):
        self.page("docker-commands", real=True).follow()

    def test_environment_variables(self):
        self.page("environment-variables").follow()

    def test_environments(self):
        domain = "hivemind cluster set --domain apps.example.com"
        dockerfile = "echo 'FROM registry.example.com/shop:1.0' >Dockerfile; echo 'COPY Dockerfile /' >>Dockerfile"
        self.page("environments", domain, "mkdir shop; cd shop", dockerfile, real=True).follow()

    def test_health_checks(self):
        self.page("health-checks", real=True).follow()

    def test_helm_charts(self):
        needs(charts.HELM, "helm")
        reader = self.page("helm-charts", f"PATH={charts.TOOLS}/helm/bin:$PATH")
        manifest = charts.deployment("shop", image="registry.example.com/shop:1.0")
        manifest = manifest.replace("\nspec:\n", "\nspec:\n  replicas: {{ .Values.replicaCount }}\n")
        charts.chart(reader.folder / "chart", {"shop.yaml": manifest}, {"replicaCount": 1})
        reader.follow()

    def test_kubernetes_manifests(self):
        self.page("kubernetes-manifests").follow()

    def test_operators(self):
        self.page("operators", f"cp {CHECKOUT}/examples/website-operator/website* .", real=True).follow()

    def test_resource_limits(self):
        self.page("resource-limits").follow()

    def test_rolling_updates(self):
        reader = self.page("rolling-updates", "mkdir shop; cd shop")
        reader.write("compose.yaml", COMPOSE + "    deploy: {replicas: 3}\n")
        reader.sh("hivemind up")
        reader.follow()

    def test_scheduling(self):
        pending = "hivemind deploy train --image nginx:1.27 --gpus 1 --no-wait"
        reader = self.page("scheduling", nodes=3).follow(until="hivemind why")
        reader.sh(pending)
        reader.follow(until="node drain")
        reader.sh(f"hivemind rm train index --yes; {WEB} --replicas 3")
        reader.follow()

    def test_troubleshoot_apps(self):
        reader = self.page("troubleshoot-apps", SHOP, real=True, images={"shop:2.0": "crash"})
        reader.follow(until="why shop.example.com")
        reader.sh(f"{SHOP} --env LEVEL=info; hivemind route create shop.example.com --app shop --port 3000")
        reader.follow()

    def test_update_images(self):
        reader = self.page("update-images", "hivemind deploy web --image nginx:1.27", real=True)
        reader.cluster.mirror.kinds["nginx"] = "sleeper"
        reader.follow()

    def test_vertical_autoscaling(self):
        reader = self.page("vertical-autoscaling", f"{SHOP} --cpu 1 --memory 512m", real=True)
        eventually(lambda: "unknown" not in reader.sh("sleep 5; hivemind app recommend shop"), "metrics", within=180)
        reader.follow()


class Network(HowToTest):
    def test_cluster_domain(self):
        self.page("cluster-domain", nodes=2, real=True).follow()

    def test_dns_failover(self):
        reader = self.page("dns-failover", nodes=2)
        for number, node in enumerate(reader.nodes, 1):
            reader.replace[f"203-0-113-{number}"] = node.address.replace(".", "-")
        reader.follow()

    def test_domains_and_https(self):
        self.page("domains-and-https", real=True, acme=True).follow()

    def test_external_services(self):
        self.page("external-services").follow()

    def test_network_policies(self):
        apps = [f"hivemind deploy {name} --image registry.example.com/{name}:1.0" for name in ("api", "db", "web")]
        self.page("network-policies", *apps).follow()

    def test_service_discovery(self):
        self.page("service-discovery", WEB, real=True).follow()

    def test_troubleshoot_the_network(self):
        self.page("troubleshoot-the-network", f"{WEB} --replicas 2", nodes=2, real=True).follow()


class Data(HowToTest):
    def test_cluster_backups(self):
        reader = self.page("cluster-backups", f"{SHOP} --volume uploads:/data", real=True, joined=True)
        endpoint = self.bucket(reader)
        reader.extend["s3://backups/prod"] = f"s3://backups/prod --endpoint {endpoint}"
        reader.follow(until="cluster restore")
        reader.sh("hivemind rm shop --yes; hivemind volume rm uploads --yes")
        reader.follow(until="--from s3")
        reader.sh("hivemind rm shop --namespace drill --yes; hivemind cluster backup; cp ~/.aws/credentials keys")
        shutil.copy(reader.nodes[0].data / "identity/cluster.key", reader.folder / "recovery-code")
        reader.nodes[0].kill()
        reader.nodes[0] = new = reader.cluster.new_node().start()
        new.cli("cluster", "init", "--advertise", new.address)
        reader.follow()

    def test_restore_of_the_state(self):
        reader = self.reader("reference/restores.md", nodes=2)
        first = reader.nodes[0]
        reader.sh(WEB)
        shutil.copy(first.data / "identity/cluster.key", reader.folder / "recovery-code")
        reader.follow(until="sudo hivemind admin restore")
        for node in reader.nodes:
            node.kill()
            shutil.rmtree(node.data)
        reader.follow(until="node rm")
        first.start()
        reader.follow()
        eventually(lambda: [task["node"] for task in first.json("ps", "web")["items"]] == ["node1"], "the app")

    def test_database_backups(self):
        create = "hivemind database create db --replicas 1 --image postgres:15"
        reader = self.page("database-backups", create, real=True, joined=True)
        reader.replace["https://s3.example.com"] = self.bucket(reader)
        reader.follow(until="database restore")
        moment = reader.sh("sleep 1; date -u +%FT%TZ; sleep 1").strip()
        reader.sh("hivemind database shell db -c 'create table mistake ()'")
        reader.replace["2026-03-01T14:30:00Z"] = moment
        reader.follow()

    def test_persistent_volumes(self):
        reader = self.page("persistent-volumes", "hivemind node cordon node2", nodes=2, real=True)
        reader.follow(until="deploy store").sh("hivemind node uncordon node2")
        reader.follow()

    def test_postgresql(self):
        reader = self.page("postgresql", nodes=3, real=True).follow()
        self.assertIn("PostgreSQL", reader.sh("hivemind database shell db -c 'select version()'"))

    def test_secrets_and_configs(self):
        self.page("secrets-and-configs", real=True).follow()

    def test_volume_backups(self):
        reader = self.page("volume-backups", NOTES, "hivemind exec notes -- sh -c 'echo milk >/data/note'", real=True)
        self.backup_directory(reader)
        self.assertEqual(reader.follow().sh("hivemind exec notes -- cat /data/note"), "milk\n")

    def test_volume_standby(self):
        reader = self.page("volume-standby", nodes=3, real=True)
        self.place_on(reader, "node3", f"{SHOP} --volume data:/data")
        reader.follow(until="volume failover")
        self.lose(reader, reader.nodes[2])
        reader.follow()


class Models(HowToTest):
    def follow_with_hub(self, name):
        reader = self.page(name)
        models = standard_models()
        models = {"Qwen/Qwen3-0.6B": models[CHAT], "Qwen/Qwen3-4B-GGUF": models[GGUF]}
        models["Qwen/Qwen3-4B-GGUF"]["files"] = {"Qwen3-4B-Q4_K_M.gguf": b"4" * 4096}
        hub = self.enterContext(ModelHub(models, reader.cluster.network.gateway))
        reader.replace["https://huggingface.co"] = hub.url
        reader.sh(f"HF_ENDPOINT={hub.url}")
        reader.follow()

    def test_install_a_model(self):
        self.follow_with_hub("install-a-model")

    def test_serve_a_model(self):
        self.follow_with_hub("serve-a-model")

    def test_mllm(self):
        self.page("mllm", f"{WEB} --replicas 3").follow()


class Monitoring(HowToTest):
    def test_alerts_and_log_forwarding(self):
        reader = self.page("alerts-and-log-forwarding", nodes=3)
        address = self.receiver(reader)
        reader.replace |= {"https://ops.example.com": f"http://{address}", "10.0.0.9:3100": address}
        reader.follow(until="alert ls")
        self.lose(reader, reader.nodes[2])
        reader.follow()

    def test_logs(self):
        self.page("logs", f"{WEB} --replicas 2", real=True).follow()

    def test_metrics(self):
        self.page("metrics", f"{WEB} --replicas 2", real=True).follow()

    def test_profile_the_daemon(self):
        self.page("profile-the-daemon").follow()

    def test_tracing(self):
        reader = self.page("tracing")
        reader.replace["10.0.0.9:4318"] = self.receiver(reader)
        reader.follow()


class Security(HowToTest):
    def test_admission_policies(self):
        self.page("admission-policies").follow()

    def test_certificate_rotation(self):
        self.page("certificate-rotation", nodes=2).follow()

    def test_compliance(self):
        reader = self.page("compliance", WEB, joined=True)
        reader.replace["https://siem.example.com"] = f"http://{self.receiver(reader)}"
        reader.follow()

    def test_image_scanning(self):
        needs(scanners.TRIVY, "Trivy")
        reader = self.page("image-scanning", real=True)
        advisories = {"CVE-2099-0001": ("libexample", "CRITICAL", "1.1", "Buffer overflow")}
        database = {f"db/{name}": content for name, content in scanners.database(advisories=advisories).items()}
        scanners.import_scanner(reader.nodes[0], "trivy:test", database)
        scanners.import_image(reader.nodes[0], "shop:1.2", scanners.debian(libexample="1.0"))
        reader.sh("hivemind image scanner set --image trivy:test --database /db")
        reader.follow()

    def test_namespaces_and_quotas(self):
        self.page("namespaces-and-quotas").follow()

    def test_remote_access(self):
        self.page("remote-access", joined=True).follow()

    def test_single_sign_on(self):
        reader = Reader("how-to/single-sign-on.md", [self.node()])
        reader.replace["https://login.example.com"] = self.enterContext(MockIssuer()).url
        reader.follow()


class Nodes(HowToTest):
    def test_create_a_cluster(self):
        reader = self.page("create-a-cluster", nodes=2, joined=False).follow()
        self.assertEqual(reader.sh("hivemind node ls -o name"), "node1\n")

    def test_fleet(self):
        reader = self.page("fleet")
        hub = self.enterContext(Hub(reader.nodes[0].enter))
        reader.sh(" ".join(f"{name}={value}" for name, value in hub.env.items() if name != "PATH"))
        reader.replace["https://hub.example.com"] = hub.url
        reader.follow()

    def test_free_disk_space(self):
        self.page("free-disk-space", NOTES, real=True).follow()

    def test_high_availability(self):
        reader = self.page("high-availability", f"{WEB} --replicas 3", nodes=3)
        self.lose(reader, reader.nodes[2])
        reader.follow()

    def test_install_a_node(self):
        self.page("install-a-node", real=True).follow()

    def test_quorum_loss(self):
        reader = self.page("quorum-loss", WEB, nodes=3)
        for node in reader.nodes[1:]:
            node.kill()
        self.assertEqual(reader.follow().sh("hivemind app ls -o name"), "web\n")

    def test_replace_a_failed_node(self):
        reader = self.page("replace-a-failed-node", nodes=3, real=True)
        dead = reader.nodes[2]
        self.place_on(reader, dead.name, NOTES)
        self.backup_directory(reader)
        reader.sh("hivemind volume backup notes --schedule @daily --to /mnt/backups --now")
        self.lose(reader, dead)
        reader.follow()
        dead.start(wait=False)
        eventually(lambda: "removed this node permanently" in dead.cli("status").stdout, "the news of its removal")
        dead.cli("cluster", "leave", "--yes")
        eventually(lambda: [node["state"] for node in dead.json("node", "ls")["items"]] == ["ready"], "a lone node")

    def test_run_in_production(self):
        self.page("run-in-production", f"{SHOP} --volume uploads:/data", nodes=3).follow()

    def test_uninstall(self):
        reader = self.page("uninstall", WEB, f"ln -s {CHECKOUT}/packaging", real=True).follow()
        reader.nodes[0].stop()
        reader.open("reference/nodes.md").follow()
        self.assertFalse(reader.nodes[0].data.exists())

    def test_verify_the_raft_log(self):
        self.page("verify-the-raft-log").follow()


class Upgrade(UpgradeTest):
    def test_upgrade(self):
        cluster = self.cluster(1, programs=self.programs())
        for node in [cluster.new_node(programs=self.programs()).start() for _ in range(2)]:
            cluster.join(node)
        cluster.wait_healthy()
        reader = Reader("how-to/upgrade.md", cluster.nodes)
        reader.extend["upgrade latest"] = f"upgrade {self.package()}"
        reader.follow()
