# SPDX-License-Identifier: Apache-2.0
"""A user who searches the manual for a common term must find it at the top of its page or in a heading."""

import re
import unittest

import planted

# Pages below docs/, and the terms that must find them.
TERMS = {
    "guides/compose": ["Docker Compose", "dry run", "environment variable"],
    "guides/images": ["private registry", "mirror"],
    "guides/jobs": ["batch job", "cron job"],
    "guides/releases": [
        "rolling update",
        "zero downtime",
        "canary",
        "blue-green",
        "rollback",
        "migration",
        "health check",
        "readiness",
        "liveness",
        "restart policy",
        "graceful shutdown",
    ],
    "guides/scaling": [
        "autoscaling",
        "scale to zero",
        "scheduling",
        "constraint",
        "GPU",
        "taint",
        "drain",
        "resource limit",
        "CPU",
        "memory",
        "reservation",
    ],
    "guides/secrets": ["secret", "config", "Vault"],
    "guides/concepts": ["concept", "task", "replica", "release", "Swarm", "Nomad"],
    "explanation/security": ["threat model", "audit log"],
    "guides/backup-and-recovery": ["backup", "restore", "S3", "restic", "cluster backup", "quorum loss"],
    "guides/kubernetes": ["Kubernetes", "kubectl", "Helm", "chart", "hook"],
    "guides/docker": ["Docker command", "exec"],
    "guides/troubleshooting": ["troubleshoot", "exit code", "doctor"],
    "guides/servers": [
        *["create a cluster", "join", "encrypt", "high availability", "failover", "quorum"],
        *["install", "uninstall", "IPv6", "configuration file", "systemd"],
    ],
    "guides/models": ["Hugging Face", "LLM", "inference", "OpenAI"],
    "guides/network": ["service discovery", "load balancing", "DNS", "published port", "network policies", "egress"]
    + ["firewall", "ufw", "nftables"],
    "guides/monitoring": [
        *["logs", "log rotation", "log forwarding", "OpenTelemetry", "alert", "notification", "webhook"],
        *["metrics", "monitoring", "Prometheus", "Grafana"],
    ],
    "guides/volumes": ["persistent volume", "NFS", "shared storage"],
    "guides/routes": ["ingress", "HTTPS", "TLS certificate", "Let's Encrypt", "reverse proxy", "access log"]
    + ["basic authentication"],
    "guides/upgrade": ["upgrade"],
    "guides/access": [
        *["remote access", "API token", "RBAC", "certificate rotation"],
        *["namespace", "quota", "multi-tenancy"],
    ],
    "guides/web-ui": ["web UI", "dashboard"],
    "guides/requirements": ["system requirements", "port", "kernel"],
    "tutorials/first-app": ["getting started"],
}


def prominent_text(markdown):
    """The title, headings and first paragraph of a page, without code blocks and link targets."""
    text = re.sub(r"^```.*?^```|\[|\]\([^)]*\)", "", markdown, flags=re.MULTILINE | re.DOTALL)
    blocks = [" ".join(block.split()) for block in re.split(r"\n\n+", text) if block.strip()]
    headings = [block for block in blocks if block.startswith("#")]
    paragraphs = [block for block in blocks if not block.startswith(("#", "|"))]
    return "\n".join(headings + paragraphs[:1])


def finds(term, markdown):
    """Whether a word of the prominent text starts with the term, so that `port` finds `ports` but not `import`."""
    return re.search(rf"\b{re.escape(term)}", prominent_text(markdown), re.IGNORECASE) is not None


class ManualSearch(unittest.TestCase):
    def test_each_term_finds_its_page(self):
        for page, terms in TERMS.items():
            markdown = (planted.ROOT / f"docs/{page}.md").read_text(encoding="utf-8")
            for term in terms:
                with self.subTest(page=page, term=term):
                    self.assertTrue(finds(term, markdown), "not in the title, a heading or the first paragraph")

    def test_only_prominent_text_counts(self):
        page = (
            "# Import\n\n```sh\n# comment\n\ncode\n```\n\nFirst\n[words](target.md).\n\nSecond.\n\n## Health checks\n"
        )
        for term in ["import", "first words", "health check"]:
            self.assertTrue(finds(term, page), term)
        for term in ["port", "comment", "code", "target", "second"]:
            self.assertFalse(finds(term, page), term)
