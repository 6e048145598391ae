// SPDX-License-Identifier: Apache-2.0

/// An app in Python that speaks what no library of it does.
///
/// Port 81 takes HTTP/2 alone and ends with a trailer, as gRPC does. Port 82 demands the PROXY protocol and says whom that named.
/// Port 83 hangs up on `/poison`, never answers `/hold`, and lists at `/seen` what it was asked.
enum RawApp {
    static let program = #"""
        import socket, struct, threading
        def frame(kind, flags, stream, body=b""):
            return struct.pack(">I", len(body))[1:] + struct.pack(">BBI", kind, flags, stream) + body
        def http2(peer, read):
            assert read(24).startswith(b"PRI * HTTP/2.0")
            peer.sendall(frame(4, 0, 0))
            while head := read(9):
                read(int.from_bytes(head[:3], "big"))
                kind, flags, stream = struct.unpack(">BBI", head[3:])
                if kind == 4 and not flags: peer.sendall(frame(4, 1, 0))
                if kind == 1:
                    peer.sendall(frame(1, 4, stream, b"\x88") + frame(0, 0, stream, b"by frames\n")
                        + frame(1, 5, stream, b"\x00\x0bgrpc-status\x010"))
        def request(read):
            head = b""
            while not head.endswith(b"\r\n\r\n") and (byte := read(1)): head += byte
            return head.decode().split()[1]
        def answer(peer, text):
            peer.sendall(f"HTTP/1.1 200 OK\r\nContent-Length: {len(text) + 1}\r\n\r\n{text}\n".encode())
        def introduced(peer, read):
            head = read(16)
            assert head.startswith(b"\r\n\r\n\0\r\nQUIT\n")
            client = socket.inet_ntoa(read(int.from_bytes(head[14:], "big"))[:4])
            request(read)
            answer(peer, f"introduced {client}")
        seen = []
        def plain(peer, read):
            path = request(read)
            seen.append(path)
            if path == "/hold": read(1)
            elif path == "/seen": answer(peer, " ".join(seen))
            elif path != "/poison": answer(peer, "plain")
        def take(peer, talk):
            with peer, peer.makefile("rb") as file: talk(peer, file.read)
        def serve(listener, talk):
            while True: threading.Thread(target=take, args=(listener.accept()[0], talk)).start()
        for port, talk in (81, http2), (82, introduced), (83, plain):
            threading.Thread(target=serve, args=(socket.create_server(("0.0.0.0", port)), talk)).start()
        """#
}
