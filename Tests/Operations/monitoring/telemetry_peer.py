# SPDX-License-Identifier: Apache-2.0
"""A trace collector and a traced app, built from OpenTelemetry's own packages (`scripts/setup test` installs them).

telemetry_peer.py collector FILE    accepts OTLP on port 4318, and appends each span to FILE as a line of JSON
telemetry_peer.py app URL           answers on port 8080 with its trace headers, and exports its spans to URL
"""

import base64
import gzip
import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Handler(BaseHTTPRequestHandler):
    def answer(self, status, body):
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def collect(path):
    from google.protobuf import json_format
    from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

    def convert_ids(fields):
        """OTLP writes IDs in hexadecimal, and Protobuf's JSON in Base64."""
        for key in fields.keys() & {"traceId", "spanId", "parentSpanId"}:
            fields[key] = base64.b64encode(bytes.fromhex(fields[key])).decode()
        return fields

    def describe(span):
        return {
            "trace": span.trace_id.hex(),
            "id": span.span_id.hex(),
            "parent": span.parent_span_id.hex(),
            "name": span.name,
            "kind": span.SpanKind.Name(span.kind),
            "start": span.start_time_unix_nano,
            "end": span.end_time_unix_nano,
            "failed": span.status.code == span.status.STATUS_CODE_ERROR,
            "attributes": {a.key: getattr(a.value, a.value.WhichOneof("value")) for a in span.attributes},
        }

    class Collector(Handler):
        def do_POST(self):
            body, request = self.rfile.read(int(self.headers["Content-Length"])), ExportTraceServiceRequest()
            if self.headers["Content-Encoding"] == "gzip":
                body = gzip.decompress(body)
            if "json" in self.headers["Content-Type"]:
                json_format.ParseDict(json.loads(body, object_hook=convert_ids), request)
            else:
                request.ParseFromString(body)
            spans = [span for part in request.resource_spans for scope in part.scope_spans for span in scope.spans]
            with open(path, "ab", buffering=0) as file:
                file.write("".join(json.dumps(describe(span)) + "\n" for span in spans).encode())
            self.answer(200, b"{}")

    ThreadingHTTPServer(("", 4318), Collector).serve_forever()


def serve(url):
    from opentelemetry import propagate
    from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.sdk.trace.export import BatchSpanProcessor

    provider = TracerProvider()
    provider.add_span_processor(BatchSpanProcessor(OTLPSpanExporter(url), schedule_delay_millis=200))

    class App(Handler):
        def do_GET(self):
            headers = {name: self.headers[name] for name in ("traceparent", "tracestate") if name in self.headers}
            with provider.get_tracer("shop").start_as_current_span("app", propagate.extract(headers)) as span:
                seen = headers | {"recorded": span.is_recording()}
            self.answer(500 if self.path == "/fail" else 200, json.dumps(seen).encode())

    ThreadingHTTPServer(("", 8080), App).serve_forever()


if __name__ == "__main__":
    {"collector": collect, "app": serve}[sys.argv[1]](sys.argv[2])
