# SPDX-License-Identifier: Apache-2.0
"""Prints the Swift table of the gRPC methods that the given .proto files declare."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

HEADER = """\
// DO NOT EDIT. `make protos` generates this file from the services in ../protos.
import GRPCCore
import SwiftProtobuf

/// A gRPC method with the types of its messages.
public struct RPCMethod<Request: Message, Reply: Message>: Sendable {
    public let descriptor: MethodDescriptor

    init(_ service: String, _ name: String, _ type: MethodDescriptor.RPCType) {
        descriptor = MethodDescriptor(service: ServiceDescriptor(fullyQualifiedService: service), method: name, type: type)
    }
}"""
SERVICE = re.compile(r"^service (\w+) \{(.*?)^\}", re.MULTILINE | re.DOTALL)
METHOD = re.compile(r"rpc (\w+)\((stream )?([\w.]+)\) returns \((stream )?([\w.]+)\)")
# By whether the requests and the replies are streams.
KINDS = {
    (False, False): "unary",
    (False, True): "serverStreaming",
    (True, False): "clientStreaming",
    (True, True): "bidirectionalStreaming",
}


def swift_type(message: str, package: str) -> str:
    """The name that protoc-gen-swift gives to a message."""
    full_name = message if "." in message else f"{package}.{message}"
    return "_".join(part[0].upper() + part[1:] for part in full_name.split("."))


def table(proto: str) -> Iterator[str]:
    package = re.findall(r"^package ([\w.]+);", proto, re.MULTILINE)[0]
    for service, body in SERVICE.findall(proto):
        yield f"\npublic enum {service}RPC {{"
        yield f'    static let service = "{package}.{service}"'
        for name, request_stream, request, reply_stream, reply in METHOD.findall(body):
            method = f"RPCMethod<{swift_type(request, package)}, {swift_type(reply, package)}>"
            kind = KINDS[bool(request_stream), bool(reply_stream)]
            yield f'    public static let {name[0].lower()}{name[1:]} = {method}(service, "{name}", .{kind})'
        yield "}"


if __name__ == "__main__":
    print(HEADER)
    for path in sys.argv[1:]:
        for line in table(Path(path).read_text()):
            print(line)
