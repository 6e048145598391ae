# SPDX-License-Identifier: Apache-2.0
"""The objects of one database in an S3 bucket. Each is small enough to be sent in one request."""

import contextlib
import functools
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
from urllib.parse import SplitResult, quote, urlencode, urlsplit

from .link import Json, Link, Unreachable, call
from .proxy import dial, login_headers, proxy_for
from .settings import TOOLS, Fault

# The error codes of S3, in a user's words.
CAUSES = {
    "NoSuchBucket": "does not exist",
    "InvalidAccessKeyId": "does not know the access key",
    "SignatureDoesNotMatch": "rejects the secret key",
    "ExpiredToken": "rejects the access keys, which have expired",
    "AccessDenied": "denies access with these keys",
    "RequestTimeTooSkewed": "rejects the time of the node's clock",
    "AuthorizationHeaderMalformed": "is in another region",
    "PermanentRedirect": "is in another region",
    "QuotaExceeded": "is full",
    "XMinioStorageFull": "is full",
    "XMinioAdminBucketQuotaExceeded": "is full",
    "SlowDown": "is overloaded",
}
# Amazon S3 requires that these headers are signed if a request has them.
BODY_HEADERS = {"content-md5", "content-type"}


class Missing(Fault):
    """The bucket exists, but the object does not."""


class NoResponse(Fault):
    """The request may succeed if it is repeated."""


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
    # For the cluster's target, only the `url` of the place: the daemon has its keys, and signs each request.
    keys: Json
    # Encrypts a repository in the cluster's target.
    password: str | None = None

    @staticmethod
    def at(place: Json, link: Link, database: str) -> "Bucket":
        access, password = place["bucket"], None
        name, _, prefix = place["url"].removeprefix("s3://").partition("/")
        if access.get("cluster"):
            access = ask_daemon({"url": place["url"]})
            keys, password = [{"url": place["url"]}], access["password"]
        else:
            keys = [keys for keys in link.reply["secrets"]["buckets"] if keys["secret"] == access["credentials"]]
            prefix = "/".join(filter(None, [prefix, f"{link.reply['namespace']}.{database}"]))
        if not keys:
            raise Fault(f"secret `{access['credentials']}` does not contain bucket access keys")
        region = access.get("region", "us-east-1")
        amazon = f"s3.{region}.amazonaws.com" + (".cn" if region.startswith("cn-") else "")
        url = access.get("endpoint") or "https://" + ("" if "." in name else "{bucket}.") + amazon
        endpoint = urlsplit(url.replace("{bucket}.", ""))
        is_secure = endpoint.scheme == "https"
        return Bucket(
            name=name,
            prefix=prefix,
            region=region,
            endpoint=str(endpoint.hostname),
            port=endpoint.port or (443 if is_secure else 80),
            is_virtual="{bucket}." in url,
            authority=(place.get("authority") or (TOOLS / "ca.pem").read_text()) if is_secure else None,
            keys=keys[0],
            password=password,
        )

    @property
    def host(self) -> str:
        return f"{self.name}.{self.endpoint}" if self.is_virtual else self.endpoint

    def check(self) -> None:
        """pgBackRest retries for a long time, and some servers create a missing bucket on a write."""
        self.request("GET", "", {"list-type": "2", "max-keys": "1", "prefix": f"{self.prefix}/"}, pauses=(0, 0.5))

    def get(self, name: str) -> bytes:
        return self.request("GET", f"{self.prefix}/{name}")

    def put(self, name: str, content: bytes) -> None:
        self.request("PUT", f"{self.prefix}/{name}", body=content)

    def delete(self, name: str) -> None:
        with contextlib.suppress(Missing):
            self.request("DELETE", f"{self.prefix}/{name}")

    def names(self, directory: str) -> list[str]:
        return sorted(self.sizes(directory))

    def sizes(self, directory: str) -> dict[str, int]:
        """The objects below a directory, by their names relative to it."""
        query = {"list-type": "2", "prefix": f"{self.prefix}/{directory}/"}
        found: dict[str, int] = {}
        while True:
            page = self.request("GET", "", query)
            for key, size in zip(elements("Key", page), elements("Size", page), strict=True):
                if not key.endswith("/"):
                    found[key.removeprefix(query["prefix"])] = int(size)
            if elements("IsTruncated", page) != ["true"]:
                return found
            query["continuation-token"] = elements("NextContinuationToken", page)[0]

    def request(
        self,
        method: str,
        key: str,
        query: Json | None = None,
        body: bytes = b"",
        pauses: tuple[float, ...] = (0, 0.5, 2, 5),
    ) -> bytes:
        for pause in pauses:
            time.sleep(pause)
            try:
                with contextlib.closing(self.client()) as client:
                    response = self.send(client, method, key, query or {}, body, {})
                    content = response.read()
            except (NoResponse, OSError, http.client.HTTPException) as error:
                cause = str(error if isinstance(error, NoResponse) else self.no_response(error))
                continue
            if response.status < 300:
                return content
            if (code := error_code(content)) == "NoSuchKey":
                raise Missing(f"the bucket has no object {key}")
            cause = self.refusal(response.status, code)
            if response.status < 500 and response.status != 429 and code != "RequestTimeout":
                break
        raise Fault(cause)

    def client(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(self.host, self.port, blocksize=1 << 18)

    def send(
        self, client: http.client.HTTPConnection, method: str, key: str, query: Json, body: bytes, headers: Json
    ) -> http.client.HTTPResponse:
        """Sends one request, and connects first if necessary. The names of `headers` are in lower case."""
        path = quote(f"/{key}" if self.is_virtual else f"/{self.name}/{key}")
        text, digest = urlencode(sorted(query.items()), quote_via=quote), hashlib.sha256(body).hexdigest()
        described = {name: " ".join(value.split()) for name, value in headers.items() if name in BODY_HEADERS}
        unsigned = {name: value for name, value in headers.items() if name not in BODY_HEADERS}
        if "url" in self.keys:
            fields = [{"name": name, "value": value} for name, value in query.items()]
            request = {"method": method, "key": key, "query": fields, "digest": digest, "headers": described}
            signed = dict(ask_daemon(self.keys | {"request": request})["headers"])
        else:
            signed = self.signed(method, path, text, described, digest)
        try:
            proxy = proxy_for(self.host, self.port, self.authority is not None)
            client.sock = client.sock or connect((self.host, self.port), self.authority, proxy)
            headers = unsigned | signed | {"content-length": str(len(body))}
            if proxy and proxy.scheme == "http" and self.authority is None:
                path = f"http://{f'[{self.host}]' if ':' in self.host else self.host}:{self.port}{path}"
                headers |= login_headers(proxy)
            # With a file as the body, the timeout applies to each block instead of the whole upload.
            client.request(method, f"{path}?{text}" if text else path, io.BytesIO(body), headers)
            return client.getresponse()
        except (OSError, http.client.HTTPException) as error:
            client.close()
            raise self.no_response(error) from error

    def no_response(self, error: Exception) -> NoResponse:
        if isinstance(error, ssl.SSLCertVerificationError):
            return NoResponse(f"the certificate of {self.host}:{self.port} is not trusted: {error.verify_message}")
        return NoResponse(f"cannot connect to {self.host}:{self.port}: {getattr(error, 'strerror', None) or error}")

    def refusal(self, status: int, code: str) -> str:
        usual = {401: CAUSES["AccessDenied"], 403: CAUSES["AccessDenied"], 507: "is full"}.get(status)
        cause = CAUSES.get(code) or usual or ("has failed, or is full" if status >= 500 else "rejects a request")
        return f"bucket `{self.name}` at {self.host}:{self.port} {cause} (status {f'{status} {code}'.strip()})"

    def signed(self, method: str, path: str, query: str, described: dict[str, str], digest: str) -> dict[str, str]:
        """The headers of AWS Signature Version 4. They also make the server verify the body."""
        stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        host = f"[{self.host}]" if ":" in self.host else self.host
        if self.port != (80 if self.authority is None else 443):
            host += f":{self.port}"
        headers = described | {"host": host, "x-amz-content-sha256": digest, "x-amz-date": stamp}
        if token := self.keys.get("token"):
            headers["x-amz-security-token"] = token
        headers = dict(sorted(headers.items()))
        names, scope = ";".join(headers), f"{stamp[:8]}/{self.region}/s3/aws4_request"
        canonical = "\n".join([method, path, query, *map(":".join, headers.items()), "", names, digest])
        text = "\n".join(["AWS4-HMAC-SHA256", stamp, scope, hashlib.sha256(canonical.encode()).hexdigest()])
        signature = f"AWS4{self.keys['key']}".encode()
        for part in [*scope.split("/"), text]:
            signature = hmac.digest(signature, part.encode(), "sha256")
        fields = f"Credential={self.keys['id']}/{scope}, SignedHeaders={names}, Signature={signature.hex()}"
        return headers | {"authorization": f"AWS4-HMAC-SHA256 {fields}"}


def ask_daemon(question: Json) -> Json:
    try:
        answer: Json = call("/replica/target", question)
    except Unreachable as error:
        raise NoResponse(f"cannot use the cluster's target: {error}") from error
    return answer


def error_code(document: bytes) -> str:
    return re.sub(r"[^\w.]", "", "".join(elements("Code", document)), flags=re.ASCII)[:100]


def elements(tag: str, document: bytes) -> list[str]:
    return [html.unescape(text) for text in re.findall(f"<{tag}>([^<]*)</{tag}>", document.decode(errors="replace"))]


def connect(address: tuple[str, int], authority: str | None, proxy: SplitResult | None) -> socket.socket:
    plain = dial(proxy, *address, authority is not None) if proxy else socket.create_connection(address, 15)
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    if authority is None:
        return plain
    return tls_context(authority).wrap_socket(plain, server_hostname=address[0])


@functools.lru_cache(4)
def tls_context(authority: str) -> ssl.SSLContext:
    context = ssl.create_default_context(cadata=authority)
    # Python 3.13 and later would reject many private authorities, which pgBackRest and curl accept.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context
