# SPDX-License-Identifier: Apache-2.0
"""The commands of the guides to Docker, Kubernetes, operators, models and the hub print what the pages show."""

import charts
from hubs import Hub
from models.model_hub import CHAT, GGUF, ModelHub, standard_models
from nodes import CHECKOUT, needs

from .guides import WEB, GuideTest


class Apps(GuideTest):
    def test_docker_commands(self):
        self.page("guides/docker.md", real=True).follow()

    def test_helm_charts(self):
        needs(charts.HELM, "helm")
        reader = self.page("guides/kubernetes.md#helm-charts", f"PATH={charts.TOOLS}/helm/bin:$PATH")
        manifest = charts.deployment("shop", image="registry.example.com/shop:1.0")
        manifest = manifest.replace("\nspec:\n", "\nspec:\n  replicas: {{ .Values.replicaCount }}\n")
        charts.chart(reader.folder / "chart", {"shop.yaml": manifest}, {"replicaCount": 1})
        reader.follow()

    def test_kubernetes_manifests(self):
        self.page("guides/kubernetes.md#top").follow()

    def test_operators(self):
        self.page("guides/operators.md", f"cp {CHECKOUT}/examples/website-operator/website* .", real=True).follow()


class Models(GuideTest):
    def follow_with_hub(self, path):
        reader = self.page(path)
        models = standard_models()
        models = {"Qwen/Qwen3-0.6B": models[CHAT], "Qwen/Qwen3-4B-GGUF": models[GGUF]}
        models["Qwen/Qwen3-4B-GGUF"]["files"] = {"Qwen3-4B-Q4_K_M.gguf": b"4" * 4096}
        hub = self.enterContext(ModelHub(models, reader.cluster.network.gateway))
        reader.replace["https://huggingface.co"] = hub.url
        reader.sh(f"HF_ENDPOINT={hub.url}")
        reader.follow()

    def test_install_a_model(self):
        self.follow_with_hub("guides/models.md#install-weights")

    def test_serve_a_model(self):
        self.follow_with_hub("guides/models.md#top")

    def test_mllm(self):
        self.page("guides/models.md#the-mllm-cli", f"{WEB} --replicas 3").follow()


class Fleet(GuideTest):
    def test_fleet(self):
        reader = self.page("guides/hub.md")
        hub = self.enterContext(Hub(reader.nodes[0].enter))
        reader.sh(" ".join(f"{name}={value}" for name, value in hub.env.items() if name != "PATH"))
        reader.replace["https://hub.example.com"] = hub.url
        reader.follow()
