// SPDX-License-Identifier: Apache-2.0
import TestSupport

/// A hub with one small model, on loopback of one namespace.
struct ModelHub {
    static let model = "team/Tiny-0.1B"
    /// The hub describes this model but never sends its files.
    static let stalledModel = "team/Stalled"
    static let address = "http://127.0.0.1:5080"
    private let process: ChildProcess

    private static let program = """
        import hashlib, http.server, json, threading

        FILES = {"config.json": b'{"model_type": "test"}', "sub/model.bin": b"weights" * 1000}

        class Hub(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                path = self.path.partition("?")[0]
                name = path.removeprefix("/api/models/").removesuffix("/revision/main")
                if path.startswith("/\(stalledModel)/"):
                    threading.Event().wait()
                if name in ("\(model)", "\(stalledModel)"):
                    files = [{"rfilename": name, "size": len(data),
                              "lfs": {"sha256": hashlib.sha256(data).hexdigest(), "size": len(data)}}
                             for name, data in FILES.items()]
                    body = json.dumps({"id": name, "sha": "c0ffee", "siblings": files}).encode()
                elif path == "/api/models":
                    body = json.dumps([{"id": "\(model)", "downloads": 1}]).encode()
                else:
                    body = FILES.get(path.removeprefix("/\(model)/resolve/c0ffee/"), b"")
                self.send_response(200 if body else 404)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        http.server.ThreadingHTTPServer(("127.0.0.1", 5080), Hub).serve_forever()
        """

    init(in namespace: TestNamespace, directory: TemporaryDirectory) async throws {
        let program = try directory.write(Self.program, to: "hub.py")
        process = try ChildProcess(namespace.prefix + ["python3", program], log: directory.file("hub.log"))
        try await eventually("the hub answers") {
            let output = try? await namespace.get("\(Self.address)/api/models/\(Self.model)/revision/main")
            return output?.contains("c0ffee") == true
        }
    }

    func stop() async throws { try await process.kill9() }
}
