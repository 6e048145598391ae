# SPDX-License-Identifier: Apache-2.0
"""Fetches one version of a model from the store and serves it over HTTP: model_runner.py RELEASE.json

It runs in users' images, so it needs only the standard library of Python 3.8.
"""

from __future__ import annotations

import asyncio
import contextlib
import datetime
import decimal
import hashlib
import hmac
import http.client
import http.server
import importlib
import inspect
import io
import json
import math
import os
import pickle
import re
import select
import signal
import socket
import struct
import sys
import tempfile
import threading
import time
import traceback
import types
import urllib.parse
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, TypeVar

PORT = 8080
BODY_BYTES_MAX = 16 << 20
CONNECTIONS_MAX = 128
# Fewer than the connections, so that an overloaded instance still passes its health check.
PREDICTIONS_MAX = 96
PREDICTION_SECONDS_MAX = 300
STORE_WAIT_SECONDS = 120
# A large batch is looked up in parts, so that it does not keep the store from answering others.
LOOKUP_ENTRIES_MAX = 200

# pandas reads these feature types from Parquet as these column types. An integer column with nulls becomes float64.
DTYPES = {
    "tinyint": "int8",
    "smallint": "int16",
    "int": "int32",
    "bigint": "int64",
    "float": "float32",
    "double": "float64",
    "boolean": "bool",
    "timestamp": "datetime64[us]",
}

Result = TypeVar("Result")


class Failure(Exception):
    """An error whose message is enough for the user. `status` is the HTTP status."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status


class Log(io.TextIOBase):
    """Standard output. It marks the lines of the transformer, so that `deployment logs` can select them."""

    def __init__(self) -> None:
        self.local = threading.local()

    def write(self, text: str) -> int:
        *lines, rest = (getattr(self.local, "rest", "") + text).split("\n")
        if len(rest) > 1 << 16:
            lines, rest = [*lines, rest], ""
        self.local.rest = rest
        mark = getattr(self.local, "mark", "")
        if lines:
            os.write(1, "".join(f"{mark}{line}\n" for line in lines).encode(errors="replace"))
        return len(text)

    def fileno(self) -> int:
        return 1

    def event(self, text: str) -> None:
        self.write(f"{time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime())} {text}\n")

    @contextlib.contextmanager
    def transformer(self) -> Iterator[None]:
        before, self.local.mark = getattr(self.local, "mark", ""), "[transformer] "
        try:
            yield
        finally:
            self.local.mark = before


LOG = Log()


class Store:
    def __init__(self, project: str | None) -> None:
        self.url = urllib.parse.urlsplit(os.environ["HOPS_HOST"])
        self.headers = {"Content-Type": "application/json"}
        if project:
            self.headers["Hops-Project"] = project
        if os.environ.get("HOPS_API_KEY"):
            self.headers["Authorization"] = f"Bearer {os.environ['HOPS_API_KEY']}"

    def chunks(self, path: str, body: Any = None, /, **query: Any) -> Iterator[bytes]:
        kind = http.client.HTTPSConnection if self.url.scheme == "https" else http.client.HTTPConnection
        target = self.url.path.rstrip("/") + path + ("?" if query else "")
        target += urllib.parse.urlencode(query, quote_via=urllib.parse.quote)
        try:
            with contextlib.closing(kind(self.url.netloc, timeout=30)) as connection:
                content = None if body is None else json.dumps(body, default=plain)
                connection.request("GET" if body is None else "POST", target, content, self.headers)
                reply = connection.getresponse()
                if reply.status != 200:
                    text = reply.read(1 << 16).decode(errors="replace")
                    with contextlib.suppress(ValueError, KeyError, TypeError):
                        error = json.loads(text)
                        text = "; ".join(filter(None, [error["message"], error.get("hint")]))
                    raise Failure({400: 400, 404: 404, 503: 503, 504: 503}.get(reply.status, 502), text)
                while chunk := reply.read(1 << 20):
                    yield chunk
        except socket.timeout:  # noqa: UP041 (Python 3.8 does not raise TimeoutError)
            raise Failure(503, f"the feature store at {self.url.netloc} did not respond within 30 seconds") from None
        except (OSError, http.client.HTTPException) as error:
            raise Failure(503, f"cannot reach the feature store at {self.url.netloc}: {error}") from None

    def call(self, path: str, body: Any = None, /, **query: Any) -> Any:
        return json.loads(b"".join(self.chunks(path, body, **query)))

    def download(self, name: str, version: int, directory: Path) -> dict[str, Any]:
        model: dict[str, Any] = self.call(f"/v1/models/{name}", version=version)
        for file in model["files"]:
            target, digest = directory / file["path"], hashlib.sha256()
            if directory not in target.resolve().parents:
                raise Failure(500, f"the model has the invalid path `{file['path']}`")
            target.parent.mkdir(parents=True, exist_ok=True)
            source = self.call(f"/v1/models/{name}/file", version=version, path=file["path"])
            with target.open("wb") as output:
                for chunk in self.chunks(f"/v1/files/{source['id']}"):
                    digest.update(chunk)
                    output.write(chunk)
            if digest.hexdigest() != file["sha256"]:
                raise Failure(500, f"the file `{file['path']}` of the model does not match its digest")
        return model


def typed(value: Any, kind: str) -> Any:
    """Converts a JSON value to the Python value that a Parquet file gives for the feature type `kind`."""
    if value is None:
        return None
    if kind in ("float", "double"):
        # JSON has no numbers that are not finite, so the store sends them as text.
        return float(value) if kind == "double" else struct.unpack("f", struct.pack("f", float(value)))[0]
    if kind.startswith("decimal"):
        return decimal.Decimal(str(value))
    if kind.startswith("array<"):
        return [typed(element, kind[6:-1]) for element in value]
    if kind.startswith("struct<"):
        members, depth = [""], 0
        for character in kind[7:-1]:
            depth += (character in "<(") - (character in ">)")
            members[-1:] = [members[-1], ""] if character == "," and not depth else [members[-1] + character]
        return {name: typed(value[name], member) for name, member in (text.split(":", 1) for text in members)}
    if not isinstance(value, str):
        return value
    if kind == "date":
        return datetime.date.fromisoformat(value)
    if kind == "timestamp":
        # Before version 3.11, Python reads neither `Z` nor fractions of any length.
        text = re.sub(r"\.(\d+)", lambda match: "." + match[1].ljust(6, "0")[:6], value.replace("Z", "+00:00"))
        moment = datetime.datetime.fromisoformat(text)
        return moment.astimezone(datetime.timezone.utc).replace(tzinfo=None) if moment.tzinfo else moment
    if kind == "binary":
        return re.sub(rb"\\x(..)", lambda match: bytes([int(match[1], 16)]), value.encode())
    return value


def series(values: list[Any], kind: str | None) -> Any:
    """The column that `pandas.read_parquet` gives for these values of a feature."""
    pandas = importlib.import_module("pandas")
    if kind is None:
        return pandas.Series([math.nan if value is None else value for value in values])
    if kind.startswith("array<"):
        values = [None if value is None else series(value, kind[6:-1]).to_numpy() for value in values]
    dtype = pandas.Series([""]).dtype if kind == "string" else DTYPES.get(kind, object)
    if kind.endswith("int") and not all(isinstance(value, int) for value in values):
        dtype = "float64"
    elif kind == "boolean" and any(value is None for value in values):
        dtype = object
    return pandas.Series(values, dtype=dtype)


class Features:
    """The online features of the model's feature view, transformed and typed as its training dataset was."""

    def __init__(self, store: Store, model: dict[str, Any]) -> None:
        self.store, self.path = store, f"/v1/views/{model['featureView']['name']}"
        self.request = {"version": model["featureView"]["version"], "tdVersion": model.get("trainingDatasetVersion")}
        features = store.call(f"/v1/models/{model['name']}/features", version=model["version"])
        self.keys: list[str] = features["keys"] + [value["name"] for value in features.get("requestValues", [])]
        self.types: dict[str, str] = {column["name"]: column["type"] for column in features["columns"]}
        self.names: list[str] = features["inputColumns"]
        self.warnings: list[str] = []
        types = self.types | {value["name"]: value["type"] for value in features.get("requestValues", [])}
        self.real_keys = [name for name in self.keys if types.get(name) in ("float", "double")]

    def exact(self, entry: Any) -> Any:
        """One null makes pandas hold integers as floats, and 10115.0 must find the string key `10115`."""
        if not isinstance(entry, dict):
            return entry
        entry = dict(entry)
        for name, value in entry.items():
            if name in self.real_keys or not isinstance(value, float) or not value.is_integer():
                continue
            if abs(value) >= 2**53:
                raise Failure(400, f"`{name}` is a float that may have lost digits; send an integer or a string")
            entry[name] = int(value)
        return entry

    def get(
        self, entries: list[dict[str, Any]], replacements: list[dict[str, Any]] | None = None
    ) -> list[dict[str, Any]]:
        """Returns one row of features for each entry. An entry has the keys and the request values of the view.

        `replacements` has, for each entry, values that replace features. The features computed from them follow.
        """
        rows = []
        for start in range(0, len(entries), LOOKUP_ENTRIES_MAX):
            part = slice(start, start + LOOKUP_ENTRIES_MAX)
            request: dict[str, Any] = {**self.request, "entries": [self.exact(entry) for entry in entries[part]]}
            request["withColumns"] = True
            if replacements and any(replacements[part]):
                request["replacements"] = replacements[part]
            # A double cannot hold all digits of a decimal.
            text = b"".join(self.store.chunks(f"{self.path}/vectors", request))
            reply = json.loads(text, parse_float=decimal.Decimal)
            if unknown := reply["unknown"]:
                entry = json.dumps(entries[start + unknown[0]], default=plain)
                raise Failure(404, f"the online store has no features for {entry}")
            # A feature can get a wider type while the deployment runs.
            types = {column["name"]: column["type"] for column in reply.get("columns", [])} or dict(self.types)
            self.types.update(types)
            rows += [{name: typed(value, types[name]) for name, value in row.items()} for row in reply["rows"]]
            known, self.warnings = self.warnings, reply.get("warnings", [])
            for warning in self.warnings:
                if warning not in known:
                    LOG.event(f"warning: {warning}")
        with LOG.transformer():
            LOG.event(f"looked up the features of {len(entries)} instance(s)")
        return rows


class PickledModel:
    """The predictor of a model without a script."""

    def __init__(self, model: dict[str, Any], directory: Path, features: Features | None) -> None:
        paths = [file["path"] for file in model["files"]]
        found = [path for path in paths if path.endswith((".pkl", ".pickle", ".joblib"))]
        found = [path for path in found if path.rpartition(".")[0] == "model"] or found
        if len(found) != 1:
            problem = f"several pickles ({', '.join(found)})" if found else "no .pkl, .pickle or .joblib file"
            raise Failure(500, f"the model has {problem}; serve it with --script, or name its file model.pkl")
        with (directory / found[0]).open("rb") as file:
            try:
                load = importlib.import_module("joblib").load
            except ImportError:
                load = pickle.load
            self.estimator = load(file)
        if not hasattr(self.estimator, "predict"):
            raise Failure(500, f"the object in `{found[0]}` has no method `predict`; serve it with --script")
        self.features, self.types = features, features.types if features else {}
        self.fitted_names = list(map(str, getattr(self.estimator, "feature_names_in_", [])))
        self.names = self.fitted_names or [column["name"] for column in model.get("modelSchema", {}).get("inputs", [])]
        example = model.get("inputExample")
        if not self.names and features:
            self.names = features.names
        elif not self.names and isinstance(example, dict) and not example.keys() & {"instances", "inputs"}:
            self.names = list(example)

    def prepare(self, instances: list[Any]) -> list[Any]:
        """Turns objects into lists in the model's order. It looks up the inputs that an object does not have."""
        keys = self.features.keys if self.features else []
        indexes, entries, replacements = [], [], []
        for index, instance in enumerate(instances):
            if self.features and isinstance(instance, dict) and not instance.keys() >= {*self.names}:
                replaced = (instance.keys() & self.names & self.types.keys()) - {*keys}
                indexes.append(index)
                entries.append({name: value for name, value in instance.items() if name in keys})
                replacements.append({name: instance[name] for name in replaced})
        found = dict(zip(indexes, self.features.get(entries, replacements))) if self.features and entries else {}
        return [self.row(instance, found.get(index, {}), index + 1) for index, instance in enumerate(instances)]

    def row(self, instance: Any, stored: dict[str, Any], number: int) -> Any:
        names = self.names
        if not isinstance(instance, dict):
            if not self.fitted_names:
                return instance
            if not (isinstance(instance, list) and len(instance) == len(names)):
                raise Failure(400, f"instance {number} must have these values: {', '.join(names)}")
            instance = dict(zip(names, instance))
        if not names:
            raise Failure(400, "the model has no names for its inputs; send lists, or register it with --schema")
        keys = self.features.keys if self.features else []
        for problem, culprits in [
            ("has the unknown input", [name for name in instance if name not in names and name not in keys]),
            ("lacks the input", [name for name in names if name not in instance and name not in stored]),
        ]:
            if culprits:
                raise Failure(400, f"instance {number} {problem} `{culprits[0]}`; the model takes {', '.join(names)}")
        return [stored[name] if name in stored else self.given(name, instance[name], number) for name in names]

    def given(self, name: str, value: Any, number: int) -> Any:
        try:
            return typed(value, self.types.get(name, ""))
        except (ValueError, TypeError, KeyError, ArithmeticError):
            raise Failure(400, f"the input `{name}` of instance {number} is not a valid {self.types[name]}") from None

    def predict(self, rows: list[Any]) -> Any:
        table: Any = [[math.nan if v is None else v for v in row] if isinstance(row, list) else row for row in rows]
        if self.fitted_names:
            with contextlib.suppress(ImportError):
                columns = {name: series([*v], self.types.get(name)) for name, v in zip(self.names, zip(*rows))}
                table = importlib.import_module("pandas").DataFrame(columns)
        return self.estimator.predict(table)


def load_script(script: dict[str, str], classes: list[str], directory: Path, offered: dict[str, Any]) -> Any:
    """Creates the script's object. Its constructor receives those of the `offered` arguments that it names."""
    path = directory / script["name"]
    if "text" in script:
        path = Path(os.environ["ARTIFACT_FILES_PATH"], classes[0].lower(), path.name)
        path.parent.mkdir(parents=True)
        path.write_text(script["text"], encoding="utf-8")
    module = sys.modules[f"hops_{classes[0].lower()}"] = types.ModuleType(f"hops_{classes[0].lower()}")
    module.__file__ = str(path)
    exec(compile(path.read_bytes(), path, "exec", dont_inherit=True), vars(module))
    for name in classes:
        if kind := getattr(module, name, None):
            return kind(**{key: value for key, value in offered.items() if key in inspect.signature(kind).parameters})
    raise Failure(500, f"`{script['name']}` has no class {' or '.join(classes)}")


def instances_of(request: Any) -> list[Any]:
    if isinstance(request, dict) and ("instances" in request or [*request] == ["inputs"]):
        instances = request.get("instances", request.get("inputs"))
    elif isinstance(request, list) and all(isinstance(item, (list, dict)) for item in request):
        instances = request
    else:
        instances = [request]
    if not isinstance(instances, list) or not instances:
        raise Failure(400, "`instances` must be a list with at least one element")
    return instances


def plain(value: Any) -> Any:
    """Converts arrays, tensors and data frames to JSON values."""
    if hasattr(value, "columns") and hasattr(value, "to_dict"):
        value = value.to_dict("records")
    elif hasattr(value, "tolist"):
        value = value.tolist()
    elif hasattr(value, "numpy"):
        value = value.numpy().tolist()
    if isinstance(value, dict):
        return {str(key): plain(item) for key, item in value.items()}
    if isinstance(value, (list, tuple)):
        return [plain(item) for item in value]
    if isinstance(value, decimal.Decimal):
        value = float(value)
    if isinstance(value, float) and not math.isfinite(value):
        return None
    return value if value is None or isinstance(value, (str, int, float)) else str(value)


def waiting_for_store(work: Callable[[], Result]) -> Result:
    deadline = time.monotonic() + STORE_WAIT_SECONDS
    while True:
        try:
            return work()
        except Failure as error:
            if error.status != 503 or time.monotonic() > deadline:
                raise
            LOG.event(f"{error}; trying again")
            time.sleep(2)


class Service:
    def __init__(self, release: dict[str, Any], work: Path) -> None:
        self.name, self.version = release["name"], release["modelVersion"]
        self.key_digests: list[str] = release.get("keyDigests") or []
        self.places = threading.Semaphore(PREDICTIONS_MAX)
        # Users' code need not be thread-safe, so an instance runs one prediction at a time.
        self.lock, self.busy_since = threading.Lock(), math.inf
        store, directory = Store(release.get("project")), work / "model"
        self.model = waiting_for_store(lambda: store.download(release["modelName"], self.version, directory))
        features = waiting_for_store(lambda: Features(store, self.model)) if self.model.get("featureView") else None
        os.environ.update(MODEL_FILES_PATH=str(directory), ARTIFACT_FILES_PATH=str(work / "scripts"))
        os.environ.update(MODEL_NAME=self.model["name"], MODEL_VERSION=str(self.version), DEPLOYMENT_NAME=self.name)
        os.chdir(directory)
        sys.path.append(str(directory))

        offered = {"model": self.model, "features": features}
        script = release.get("script") or ({"name": "predictor.py"} if (directory / "predictor.py").exists() else None)
        if script:
            self.predictor = load_script(script, ["Predictor", "Predict"], directory, offered)
            if not hasattr(self.predictor, "predict"):
                raise Failure(500, f"the class in `{script['name']}` has no method `predict`")
        else:
            self.predictor = PickledModel(self.model, directory, features)
        with LOG.transformer():
            script = release.get("transformer")
            self.transformer = load_script(script, ["Transformer"], directory, offered) if script else None

    def check_key(self, authorization: str) -> None:
        if not self.key_digests:
            return
        scheme, _, key = authorization.partition(" ")
        if scheme.lower() not in ("bearer", "apikey"):
            raise Failure(401, "the request has no key; send `Authorization: Bearer KEY`")
        digest = hashlib.sha256(key.strip().encode(errors="replace")).hexdigest()
        if not any(hmac.compare_digest(digest, known) for known in self.key_digests):
            raise Failure(401, "the key is not valid")

    def run(self, method: Any, argument: Any) -> Any:
        if not self.lock.acquire(timeout=60):
            raise Failure(503, "the instance is busy; add instances")
        self.busy_since = time.monotonic()
        try:
            result = method(argument)
            return asyncio.run(result) if inspect.iscoroutine(result) else result
        finally:
            self.busy_since = math.inf
            self.lock.release()

    def transform(self, step: str, document: Any) -> Any:
        with LOG.transformer():
            method = getattr(self.transformer, step, None)
            return self.run(method, document) if method else document

    def predict(self, request: Any) -> Any:
        if not self.places.acquire(blocking=False):
            raise Failure(503, "the instance is busy; add instances")
        try:
            instances = instances_of(self.transform("preprocess", {"instances": instances_of(request)}))
            if isinstance(self.predictor, PickledModel):
                instances = self.predictor.prepare(instances)
            result = plain(self.run(self.predictor.predict, instances))
            reply = result if isinstance(result, dict) and "predictions" in result else {"predictions": result}
            return plain(self.transform("postprocess", reply))
        finally:
            self.places.release()

    def check_example(self, must_pass: bool) -> None:
        """A version that loads but cannot predict must not replace one that works."""
        example = self.model.get("inputExample")
        try:
            if example is not None and must_pass:
                waiting_for_store(lambda: self.predict(example))
            elif example is not None:
                self.predict(example)
        except Exception as error:
            message = f"the model fails on its input example: {described(error)}"
            # The features of the example may have expired, which is not the model's fault.
            if must_pass and not (isinstance(error, Failure) and error.status == 404):
                raise Failure(500, message) from error
            LOG.event(f"warning: {message}")


def described(error: BaseException) -> str:
    if isinstance(error, ModuleNotFoundError):
        return f"{error}; install it, choose another --python, or on a cluster add it with --package"
    return str(error) if isinstance(error, Failure) else f"{type(error).__name__}: {error}"


class Handler(http.server.BaseHTTPRequestHandler):
    """Closes each connection after one request, so that an instance can stop without breaking an idle one."""

    service: Service
    protocol_version = "HTTP/1.1"
    timeout = 30
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        if self.path not in ("/health", f"/v1/models/{self.service.name}"):
            return self.reply(404, {"error": f"send POST /v1/models/{self.service.name}:predict"})
        model = {"modelName": self.service.model["name"], "modelVersion": self.service.version}
        return self.reply(200, {"name": self.service.name, "ready": True, **model})

    def do_POST(self) -> None:
        started = time.monotonic()
        try:
            status, reply = 200, self.service.predict(self.read_request())
        except Failure as error:
            status, reply = error.status, {"error": str(error)}
        except (Exception, SystemExit) as error:
            traceback.print_exc()
            # By convention, a ValueError means that the input is wrong.
            status, reply = 400 if isinstance(error, ValueError) else 500, {"error": described(error)}
        detail = "" if status == 200 else f" {json.dumps(reply['error'][:500])}"
        LOG.event(f"predict {status} {(time.monotonic() - started) * 1000:.1f}ms{detail}")
        self.reply(status, reply)

    def read_request(self) -> Any:
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal():
            raise Failure(411, "the request needs a Content-Length")
        if int(length) > BODY_BYTES_MAX:
            raise Failure(413, f"the request is larger than {BODY_BYTES_MAX >> 20} MiB")
        body = self.rfile.read(int(length))
        self.service.check_key(self.headers.get("Authorization", ""))
        if self.path not in [f"/v1/models/{name}:predict" for name in (self.service.name, self.service.model["name"])]:
            raise Failure(404, f"send POST /v1/models/{self.service.name}:predict")
        try:
            return json.loads(body)
        except (ValueError, RecursionError) as error:
            raise Failure(400, f"the request is not valid JSON: {error}") from None

    def reply(self, status: int, document: Any) -> None:
        body = json.dumps(document).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Hops-Model-Version", str(self.service.version))
        if status == 401:
            self.send_header("WWW-Authenticate", "Bearer")
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:
        """Predictions have their own log line, and health checks need none."""


def serve(listener: socket.socket, is_shared: bool) -> None:
    """Returns after SIGTERM, when all accepted requests are answered."""
    stopping: list[int] = []
    signal.signal(signal.SIGTERM, lambda number, _: stopping.append(number))
    slots = threading.Semaphore(CONNECTIONS_MAX)

    def answer(connection: socket.socket, address: Any) -> None:
        try:
            with connection, contextlib.suppress(OSError):
                Handler(connection, address, None)  # type: ignore[arg-type]
        finally:
            slots.release()

    listener.setblocking(False)
    while True:
        if time.monotonic() - Handler.service.busy_since > PREDICTION_SECONDS_MAX:
            LOG.event(f"error: a prediction has run for {PREDICTION_SECONDS_MAX} seconds; exiting to be restarted")
            os._exit(1)
        is_waiting = select.select([listener], [], [], 0 if stopping else 0.25)[0]
        # Other instances accept what is queued at a shared socket. Closing our own socket would reset it.
        if stopping and (is_shared or not is_waiting):
            break
        if is_waiting and slots.acquire(timeout=1):
            try:
                threading.Thread(target=answer, args=listener.accept(), daemon=True).start()
            except OSError:
                slots.release()
    listener.close()
    for _ in range(CONNECTIONS_MAX):
        slots.acquire()


def main() -> None:
    release = json.loads(Path(sys.argv[1]).read_bytes())
    sys.stdout = sys.stderr = LOG
    # A supervisor passes its listening socket, and a pipe for the outcome of the start.
    shared, report = map(int, sys.argv[2:4]) if len(sys.argv) > 2 else (None, None)
    # The first process of a container ignores signals that have no handler.
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    outcome = "ready"
    try:
        Handler.service = Service(release, Path(tempfile.mkdtemp(prefix="hops-model-")).resolve())
        Handler.service.check_example(release["mustPassExample"])
    except (Exception, SystemExit) as error:
        if not isinstance(error, Failure):
            traceback.print_exc()
        outcome = f"cannot load model {release['modelName']}:{release['modelVersion']}: {described(error)}"
        LOG.event(f"error: {outcome}")
    if report is not None:
        os.write(report, outcome.encode(errors="replace")[:2000])
        os.close(report)
    if outcome != "ready":
        os._exit(1)
    listener = socket.create_server(("", PORT), backlog=1024) if shared is None else socket.socket(fileno=shared)
    LOG.event(f"serving model {release['modelName']}:{release['modelVersion']}")
    serve(listener, shared is not None)
    LOG.event("stopped")
    os._exit(0)


if __name__ == "__main__":
    main()
