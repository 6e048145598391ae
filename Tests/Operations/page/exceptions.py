# SPDX-License-Identifier: Apache-2.0
"""The writing endpoints that no action of the web UI declares, and why."""

# By the file that sends the request itself. These store nothing, so they need no form, conflict check or command.
DIRECT: dict[str, list[str]] = {
    "apps/shell.js": ["POST /v1/sessions", "POST /v1/sessions/{id}/input", "POST /v1/sessions/{id}/resize"],
    "base/session.js": ["POST /v1/sessions/{id}/input"],
    "security/signon.js": ["DELETE /v1/oidc/session"],
    "main.js": [],  # Logs in and out, which is not part of the API.
}

# By reason. "Not built yet" is no reason.
UNUSED: dict[str, list[str]] = {
    "Nodes call it on each other.": ["POST /v1/join", "POST /v1/join/check", "POST /v1/renew"],
    "A git server calls it.": ["POST /v1/apps/{name}/source/webhook"],
    "It repeats other endpoints in the protocol of another client.": [
        "POST /api/k8s/proxy",
        "POST /graphql",
        "POST /catalog/validate",
        "POST /huggingface/refresh",
        "POST /jobs/{name}/cancel",
        "POST /jobs/{name}/retry",
        "POST /weights/install",
    ],
    "Applications send it to a served model. It changes nothing in the cluster.": [
        "POST /openai/v1/chat/completions",
        "POST /openai/v1/completions",
        "POST /openai/v1/embeddings",
        "POST /openai/v1/responses",
    ],
    "It logs in a CLI or a CI system, or renews their stored token.": [
        "POST /v1/oidc/device",
        "POST /v1/oidc/device/token",
        "POST /v1/oidc/exchange",
        "POST /v1/page/links",
        "POST /v1/whoami/renew",
    ],
    "The CLI uses it to pass on its input and its signals. The UI's terminal sends keys.": [
        "PUT /v1/sessions/{id}/input",
        "POST /v1/sessions/{id}/signal",
    ],
    "A step of the CLI's Helm client. The UI asks a node to run all steps.": [
        "POST /v1/helm-releases/{name}/begin",
        "POST /v1/helm-releases/{name}/content",
        "POST /v1/helm-releases/{name}/end",
        "POST /v1/helm-releases/{name}/renew",
        "POST /v1/manifest-runs",
        "POST /v1/manifest-runs/{id}/interrupt",
    ],
    "A step of an upgrade that the CLI runs. The UI asks a node to run all steps.": [
        "POST /v1/cluster/upgrade/begin",
        "POST /v1/cluster/upgrade/renew",
        "POST /v1/cluster/upgrade/upload",
        "POST /v1/cluster/upgrade/end",
        "POST /v1/nodes/{name}/prepare-upgrade",
        "POST /v1/nodes/{name}/upgrade",
    ],
    "A step of `cluster join --discover`, for machines that join unattended.": ["POST /v1/cluster/discover"],
    "A short form of the endpoint that names the token.": ["POST /v1/cluster/tokens/rotate"],
    "It checks a file without an app. The UI plans the deploy, which reports the same findings.": [
        "POST /v1/compose/check"
    ],
    "A step of a deploy from the CLI. The UI sends the whole project in one request.": ["POST /v1/apps/{name}/files"],
    "It connects the CLI's buildx to the builder. The UI uploads the files.": ["POST /v1/images/builder/sessions"],
    "The operator of a custom resource reports its status and its apps with it.": [
        "PUT /v1/resources/{kind}/{name}/status",
        "PATCH /v1/resources/{kind}/{name}/status",
        "PUT /v1/resources/{kind}/{name}/apps/{app}",
    ],
}
