# SPDX-License-Identifier: Apache-2.0
"""The commands of the guides about apps work, and print what the pages show."""

import scanners
from app_templates import WIKI
from git_servers import Repository
from nodes import eventually, needs

from .guides import COMPOSE, SHOP, WEB, GuideTest


class Apps(GuideTest):
    def test_app_templates(self):
        reader = self.page("guides/templates.md")
        reader.write("templates/wiki.yaml", WIKI)
        reader.follow()

    def test_autoscaling(self):
        route = "hivemind route create shop.example.com --app shop --port 8080"
        self.page("guides/scaling.md#autoscaling", f"{SHOP} --replicas 2", route).follow()

    def test_batch_and_cron_jobs(self):
        self.page("guides/jobs.md", real=True).follow()

    def test_build_images(self):
        self.page("guides/images.md#top,images-and-namespaces,builds", "echo hello >index.html", real=True).follow()

    def test_compose_files(self):
        self.page("guides/compose.md#top,dry-run-and-plan", "mkdir shop; cd shop").follow()

    def test_deploy_from_ci(self):
        self.page("guides/git-and-ci.md#deploy-from-ci", joined=True).follow()

    def test_deploy_from_git(self):
        reader = self.page("guides/git-and-ci.md#deploy-from-git")
        repository = Repository(reader.cluster.network.gateway)
        self.addCleanup(repository.remove)
        repository.push({"compose.yaml": COMPOSE})
        reader.replace["https://git.example.com/team/shop.git"] = repository.url
        reader.follow()

    def test_environment_variables(self):
        self.page("guides/compose.md#environment-variables").follow()

    def test_environments(self):
        domain = "hivemind cluster set --domain apps.example.com"
        dockerfile = "echo 'FROM registry.example.com/shop:1.0' >Dockerfile; echo 'COPY Dockerfile /' >>Dockerfile"
        self.page("guides/environments.md", domain, "mkdir shop; cd shop", dockerfile, real=True).follow()

    def test_health_checks(self):
        self.page("guides/releases.md#health-checks", real=True).follow()

    def test_image_scanning(self):
        needs(scanners.TRIVY, "Trivy")
        reader = self.page("guides/images.md#scan-for-vulnerabilities", real=True)
        advisories = {"CVE-2099-0001": ("libexample", "CRITICAL", "1.1", "Buffer overflow")}
        database = {f"db/{name}": content for name, content in scanners.database(advisories=advisories).items()}
        scanners.import_scanner(reader.nodes[0], "trivy:test", database)
        scanners.import_image(reader.nodes[0], "shop:1.2", scanners.debian(libexample="1.0"))
        reader.sh("hivemind image scanner set --image trivy:test --database /db")
        reader.follow()

    def test_resource_limits(self):
        self.page("guides/scaling.md#resource-limits-and-reservations").follow()

    def test_rolling_updates(self):
        path = "guides/releases.md#top,rollback,canary-releases,blue-green-deployments"
        reader = self.page(path, "mkdir shop; cd shop")
        reader.write("compose.yaml", COMPOSE + "    deploy: {replicas: 3}\n")
        reader.sh("hivemind up")
        reader.follow()

    def test_scheduling(self):
        pending = "hivemind deploy train --image nginx:1.27 --gpus 1 --no-wait"
        path = "guides/scaling.md#constraints-and-taints,troubleshoot-pending-tasks,drain-a-node,rebalance-tasks"
        reader = self.page(path, nodes=3).follow(until="hivemind why")
        reader.sh(pending)
        reader.follow(until="node drain")
        reader.sh(f"hivemind rm train index --yes; {WEB} --replicas 3")
        reader.follow()

    def test_secrets_and_configs(self):
        self.page("guides/secrets.md", real=True).follow()

    def test_update_images(self):
        reader = self.page("guides/images.md#update-images", "hivemind deploy web --image nginx:1.27", real=True)
        reader.cluster.mirror.kinds["nginx"] = "sleeper"
        reader.follow()

    def test_vertical_autoscaling(self):
        reader = self.page("guides/scaling.md#vertical-autoscaling", f"{SHOP} --cpu 1 --memory 512m", real=True)
        eventually(lambda: "unknown" not in reader.sh("sleep 5; hivemind app recommend shop"), "metrics", within=180)
        reader.follow()
