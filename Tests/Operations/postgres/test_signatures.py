# SPDX-License-Identifier: Apache-2.0
"""The relay of pgBackRest signs as Amazon S3 requires, and the tests' S3 server rejects what Amazon S3 rejects."""

import base64
import contextlib
import dataclasses
import hashlib
import http.client
import sys
import threading
import unittest
from email.message import Message
from unittest import mock

from nodes import CHECKOUT
from strict_s3 import Proxy, Rejected, Request, Rules, Server

sys.path.append(str(CHECKOUT / "Sources/Python"))
from replica import relay  # noqa: E402
from replica.bucket import Bucket  # noqa: E402

CONTENT = b"Welcome to Amazon S3."


def md5(content):
    return base64.b64encode(hashlib.md5(content, usedforsecurity=False).digest()).decode()


class AmazonRules(unittest.TestCase):
    def check(self, changes=None, target="/test$file.text", body=CONTENT, seconds_later=0, region="us-east-1"):
        """Sends the example "PUT Object" of the Amazon S3 API Reference, and returns the error code."""
        authorization = (
            f"AWS4-HMAC-SHA256 Credential=example/20130524/{region}/s3/aws4_request,"
            "SignedHeaders=date;host;x-amz-content-sha256;x-amz-date;x-amz-storage-class,"
            "Signature=98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"
        )
        fields = {
            "Host": "examplebucket.s3.amazonaws.com",
            "Date": "Fri, 24 May 2013 00:00:00 GMT",
            "Authorization": authorization,
            "x-amz-date": "20130524T000000Z",
            "x-amz-storage-class": "REDUCED_REDUNDANCY",
            "x-amz-content-sha256": hashlib.sha256(CONTENT).hexdigest(),
        }
        headers = Message()
        for name, value in (fields | (changes or {})).items():
            if value:
                headers[name] = value
        rules = Rules({"example": "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"})
        try:
            rules.check(Request("PUT", target, headers, body), now=1369353600 + seconds_later)
        except Rejected as error:
            return error.code
        return None

    def test_amazons_example_passes_in_any_encoding_of_its_path(self):
        self.assertIsNone(self.check())
        self.assertIsNone(self.check({"Range": "bytes=0-9"}, target="/test%24file%2etext", seconds_later=900))

    def test_each_rule_rejects_a_request(self):
        for name in ("Content-MD5", "Content-Type", "X-Amz-Acl"):
            self.assertEqual(self.check({name: md5(CONTENT)}), "AccessDenied", name)
        self.assertEqual(self.check({"Host": "other"}), "SignatureDoesNotMatch")
        self.assertEqual(self.check(target="/test$file.text?acl"), "SignatureDoesNotMatch")
        self.assertEqual(self.check({"x-amz-content-sha256": None}), "InvalidRequest")
        self.assertEqual(self.check(body=b"other"), "XAmzContentSHA256Mismatch")
        self.assertEqual(self.check(seconds_later=-901), "RequestTimeTooSkewed")
        self.assertEqual(self.check(region="eu-west-1"), "AuthorizationHeaderMalformed")


class Relay(unittest.TestCase):
    def setUp(self):
        accepted = self.accepted = []

        class Recorder(Proxy):
            rules = Rules({"test": "sesame"})

            def forward(self, request):
                accepted.append(request)
                self.reply(200, [], b"")

        server = self.enterContext(Server(("127.0.0.1", 0), Recorder))
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        self.addCleanup(server.shutdown)
        keys = {"id": "test", "key": "sesame", "token": "temporary"}
        self.bucket = Bucket("backups", "db", "us-east-1", *server.server_address, False, None, keys)

    def upload(self, bucket, checksum):
        """Sends a part of a file through the relay, and returns the status line."""
        authorization = f"AWS4-HMAC-SHA256 Credential={relay.register('test', bucket)}/"
        headers = {"Authorization": authorization, "Content-MD5": checksum, "Content-Type": "text/plain;  a=b"}
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", relay.port(), timeout=60)) as client:
            client.request("PUT", "/backups/db/a%20b%2B%C3%A5?uploadId=x%2F%3D%20~&partNumber=1", CONTENT, headers)
            response = client.getresponse()
            return f"{response.status} {response.reason}"

    def test_the_checksum_of_an_upload_is_signed_and_sent(self):
        self.assertEqual(self.upload(self.bucket, md5(CONTENT)), "200 OK")
        self.assertEqual([(one.headers["content-md5"], one.body) for one in self.accepted], [(md5(CONTENT), CONTENT)])
        self.assertIn("BadDigest", self.upload(self.bucket, md5(b"other")))

    def test_an_upload_succeeds_if_a_daemon_of_0_4_0_signs_it(self):
        def sign_without_headers(question):
            path, query = "/backups/db/a%20b%2B%C3%A5", "partNumber=1&uploadId=x%2F%3D%20~"
            return {"headers": self.bucket.signed("PUT", path, query, {}, question["request"]["digest"]).items()}

        target = dataclasses.replace(self.bucket, keys={"url": "s3://backups/db"})
        with mock.patch("replica.bucket.ask_daemon", sign_without_headers):
            self.assertEqual(self.upload(target, md5(CONTENT)), "200 OK")
