# SPDX-License-Identifier: Apache-2.0
"""The objects of one database in an S3 bucket. Each is small enough to be sent in one request."""

import contextlib
import hashlib
import hmac
import html
import http.client
import io
import re
import socket
import ssl
import time
from dataclasses import dataclass
from urllib.parse import quote, urlencode, urlsplit

from .link import Json, Link
from .settings import TOOLS, Fault


class Missing(Fault):
    """The bucket exists, but the object does not."""


@dataclass
class Bucket:
    name: str
    # The database's directory, without slashes at its ends.
    prefix: str
    region: str
    endpoint: str
    port: int
    # Whether the bucket's name is part of the host name.
    is_virtual: bool
    # The trusted certificates; None for plain HTTP.
    authority: str | None
    keys: Json

    @staticmethod
    def at(place: Json, link: Link, database: str) -> "Bucket":
        access = place["bucket"]
        keys = [keys for keys in link.reply["secrets"]["buckets"] if keys["secret"] == access["credentials"]]
        if not keys:
            raise Fault(f"secret `{access['credentials']}` does not contain bucket access keys")
        name, _, prefix = place["url"].removeprefix("s3://").partition("/")
        region = access.get("region", "us-east-1")
        amazon = f"s3.{region}.amazonaws.com" + (".cn" if region.startswith("cn-") else "")
        url = access.get("endpoint") or "https://" + ("" if "." in name else "{bucket}.") + amazon
        endpoint = urlsplit(url.replace("{bucket}.", ""))
        is_secure = endpoint.scheme == "https"
        return Bucket(
            name=name,
            prefix="/".join(filter(None, [prefix, f"{link.reply['namespace']}.{database}"])),
            region=region,
            endpoint=str(endpoint.hostname),
            port=endpoint.port or (443 if is_secure else 80),
            is_virtual="{bucket}." in url,
            authority=(place.get("authority") or (TOOLS / "ca.pem").read_text()) if is_secure else None,
            keys=keys[0],
        )

    @property
    def host(self) -> str:
        return f"{self.name}.{self.endpoint}" if self.is_virtual else self.endpoint

    def check(self) -> None:
        """pgBackRest retries for a long time, and behind the relay it cannot name the cause."""
        try:
            connect((self.host, self.port), self.authority).close()
        except OSError as error:
            raise Fault(f"cannot connect to {self.host}:{self.port}: {error}") from error

    def get(self, name: str) -> bytes:
        return self.request("GET", f"{self.prefix}/{name}")

    def put(self, name: str, content: bytes) -> None:
        self.request("PUT", f"{self.prefix}/{name}", body=content)

    def delete(self, name: str) -> None:
        with contextlib.suppress(Missing):
            self.request("DELETE", f"{self.prefix}/{name}")

    def names(self, directory: str) -> list[str]:
        """The objects below a directory, relative to it and sorted."""
        query = {"list-type": "2", "prefix": f"{self.prefix}/{directory}/"}
        found: list[str] = []
        while True:
            page = self.request("GET", "", urlencode(sorted(query.items()), quote_via=quote))
            found += [key.removeprefix(query["prefix"]) for key in elements("Key", page) if not key.endswith("/")]
            if elements("IsTruncated", page) != ["true"]:
                return sorted(found)
            query["continuation-token"] = elements("NextContinuationToken", page)[0]

    def request(self, method: str, key: str, query: str = "", body: bytes = b"") -> bytes:
        path = quote(f"/{key}" if self.is_virtual else f"/{self.name}/{key}")
        for pause in (0, 0.5, 2, 5):
            time.sleep(pause)
            try:
                with contextlib.closing(http.client.HTTPConnection(self.host, self.port, blocksize=1 << 16)) as client:
                    client.sock = connect((self.host, self.port), self.authority)
                    headers = self.signed(method, path, query, body) | {"content-length": str(len(body))}
                    # With a file as the body, the timeout applies to each block instead of the whole upload.
                    client.request(method, f"{path}?{query}" if query else path, io.BytesIO(body), headers)
                    response = client.getresponse()
                    content = response.read()
            except (OSError, http.client.HTTPException) as error:
                cause = f"a request to {self.host}:{self.port} failed: {error}"
                continue
            if response.status < 300:
                return content
            if (code := "".join(elements("Code", content))[:100]) == "NoSuchKey":
                raise Missing(f"the bucket has no object {key}")
            cause = f"bucket `{self.name}` returned status {response.status} {code}"
            if response.status < 500 and response.status != 429 and code != "RequestTimeout":
                break
        raise Fault(cause)

    def signed(self, method: str, path: str, query: str, body: bytes) -> dict[str, str]:
        """The headers of AWS Signature Version 4. They also make the server verify the body."""
        stamp, digest = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), hashlib.sha256(body).hexdigest()
        host = f"[{self.host}]" if ":" in self.host else self.host
        if self.port != (80 if self.authority is None else 443):
            host += f":{self.port}"
        headers = {"host": host, "x-amz-content-sha256": digest, "x-amz-date": stamp}
        if token := self.keys.get("token"):
            headers["x-amz-security-token"] = token
        names, scope = ";".join(headers), f"{stamp[:8]}/{self.region}/s3/aws4_request"
        canonical = "\n".join([method, path, query, *map(":".join, headers.items()), "", names, digest])
        text = "\n".join(["AWS4-HMAC-SHA256", stamp, scope, hashlib.sha256(canonical.encode()).hexdigest()])
        signature = f"AWS4{self.keys['key']}".encode()
        for part in [*scope.split("/"), text]:
            signature = hmac.digest(signature, part.encode(), "sha256")
        fields = f"Credential={self.keys['id']}/{scope}, SignedHeaders={names}, Signature={signature.hex()}"
        return headers | {"authorization": f"AWS4-HMAC-SHA256 {fields}"}


def elements(tag: str, document: bytes) -> list[str]:
    return [html.unescape(text) for text in re.findall(f"<{tag}>([^<]*)</{tag}>", document.decode(errors="replace"))]


def connect(address: tuple[str, int], authority: str | None) -> socket.socket:
    plain = socket.create_connection(address, 15)
    if authority is None:
        return plain
    return ssl.create_default_context(cadata=authority).wrap_socket(plain, server_hostname=address[0])
