# SPDX-License-Identifier: Apache-2.0
"""The office's name server, on the machine's side of the nodes' network. It knows wiki.office.test."""

import socket

server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("10.207.0.254", 53))
while True:
    query, client = server.recvfrom(512)
    question = query[12 : query.index(0, 12) + 5]
    known = question.lower() == b"\4wiki\6office\4test\0\0\1\0\1"
    answer = b"\xc0\x0c\0\1\0\1\0\0\0\1\0\4" + socket.inet_aton("10.207.0.201") if known else b""
    server.sendto(query[:2] + bytes([0x81, 0x80 if known else 0x83, 0, 1, 0, known, 0, 0, 0, 0]) + question + answer, client)
