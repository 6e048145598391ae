# SPDX-License-Identifier: Apache-2.0
"""A model hub on loopback that implements the parts of the Hugging Face API that Hivemind uses.

with ModelHub() as hub:
    run("model", "install", CHAT, "--endpoint", hub.url)
"""

import hashlib
import http.server
import json
import threading
import urllib.parse

CHAT = "acme/tiny-chat"
GGUF = "acme/tiny-chat-GGUF"
EMBEDDING = "acme/tiny-embed"
IMAGE = "acme/tiny-diffusion"
GATED = "acme/gated-chat"
TOKEN = "hf_test_token"


def model(files, task=None, library=None, architecture=None, license="apache-2.0", downloads=1, gated=False):
    """Describes a model. `files` maps paths to their bytes."""
    formats = {path.rsplit(".", 1)[-1] for path in files} & {"safetensors", "gguf", "onnx"}
    tags = [tag for tag in (library, task) if tag] + sorted(formats) + [f"license:{license}"]
    about = {"pipeline_tag": task, "library_name": library, "tags": tags, "downloads": downloads, "likes": 1}
    about["gated"] = "manual" if gated else False
    return {"about": about, "config": {"architectures": [architecture]} if architecture else {}, "files": files}


def standard_models():
    weights = {"config.json": b"{}", "tokenizer.json": b"{}", "model.safetensors": b"w" * 65536}
    quantized = {"tiny-Q8_0.gguf": b"8" * 8192, "tiny-Q4_K_M.gguf": b"4" * 4096}
    diffusion = {"model_index.json": b"{}", "unet/diffusion_pytorch_model.safetensors": b"d" * 4096}
    return {
        CHAT: model(weights, "text-generation", "transformers", "LlamaForCausalLM", downloads=500),
        GGUF: model(quantized, "text-generation", downloads=400),
        EMBEDDING: model(weights, "sentence-similarity", "sentence-transformers", "BertModel", downloads=300),
        IMAGE: model(diffusion, "text-to-image", "diffusers", license="cc-by-nc-4.0", downloads=200),
        GATED: model(weights, "text-generation", "transformers", "LlamaForCausalLM", license="llama3", gated=True),
    }


class ModelHub:
    """Serves `models` at `url`.

    `requests` lists the path and the Authorization header of each request. Set `status` to answer every request with
    that error. Clear the event `downloads` to hold downloads until it is set again. A gated model requires TOKEN.
    Downloads of the models in `lost` get a 404, including those that are already held.
    """

    def __init__(self, models=None, address="127.0.0.1"):
        self.models = standard_models() if models is None else models
        self.requests = []
        self.status = None
        self.lost = set()
        self.downloads = threading.Event()
        self.downloads.set()
        self.server = http.server.ThreadingHTTPServer((address, 0), Handler)
        self.server.hub = self
        self.url = f"http://{address}:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        self.downloads.set()
        self.server.shutdown()
        self.server.server_close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def search(self, query):
        words, task, tag = query.get("search", "").lower(), query.get("pipeline_tag"), query.get("filter")
        found = [{"id": name, **entry["about"]} for name, entry in self.models.items() if words in name.lower()]
        found = [item for item in found if task in (None, item["pipeline_tag"]) and tag in (None, *item["tags"])]
        return sorted(found, key=lambda item: -item["downloads"])[: int(query.get("limit", 100))]

    def describe(self, name):
        entry = self.models[name]
        files = [
            {
                "rfilename": path,
                "size": len(data),
                "lfs": {"size": len(data), "sha256": hashlib.sha256(data).hexdigest()},
            }
            for path, data in entry["files"].items()
        ]
        commit = hashlib.sha1(json.dumps(files).encode()).hexdigest()
        return {"id": name, "sha": commit, "siblings": files, "config": entry["config"], **entry["about"]}


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def reply(self, status, body, headers=()):
        is_file = isinstance(body, bytes)
        data = body if is_file else json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/octet-stream" if is_file else "application/json")
        self.send_header("Content-Length", str(len(data)))
        for name, value in headers:
            self.send_header(name, value)
        try:
            self.end_headers()
            self.wfile.write(data)
        except ConnectionError:
            pass  # The node cancelled the download.

    def do_GET(self):
        hub, authorization = self.server.hub, self.headers.get("Authorization")
        hub.requests.append((self.path, authorization))
        url = urllib.parse.urlsplit(self.path)
        path = urllib.parse.unquote(url.path)
        if hub.status:
            return self.reply(hub.status, {"error": "the hub is out of order"})
        if path == "/api/models":
            return self.reply(200, hub.search(dict(urllib.parse.parse_qsl(url.query))))
        parts = path.removeprefix("/api/models").strip("/").split("/")
        name = "/".join(parts[:2])
        if name not in hub.models:
            return self.reply(404, {"error": "not found"}, [("X-Error-Code", "RepoNotFound")])
        if hub.models[name]["about"]["gated"] and authorization != f"Bearer {TOKEN}":
            return self.reply(401, {"error": "gated"}, [("X-Error-Code", "GatedRepo")])
        if path.startswith("/api/models/"):
            return self.reply(200, hub.describe(name))
        data = hub.models[name]["files"].get("/".join(parts[4:]))
        if data is not None:
            hub.downloads.wait()
        if data is None or name in hub.lost:
            return self.reply(404, {"error": "not found"}, [("X-Error-Code", "EntryNotFound")])
        if "Range" not in self.headers:
            return self.reply(200, data)
        first, _, last = self.headers["Range"].removeprefix("bytes=").partition("-")
        first, last = int(first), int(last or len(data) - 1)
        self.reply(206, data[first : last + 1], [("Content-Range", f"bytes {first}-{last}/{len(data)}")])
