// SPDX-License-Identifier: Apache-2.0

/// The rules by which the web proxy refuses large bodies. Pure.
///
/// It cannot count what it passes on. So a request says how long its body is, or all of it fits into the proxy's buffer.
enum ProxyBodyLimit {
    /// Of a request with its line and headers. Well below the buffer: one that fills it has more, and may not be over.
    private static let heldBytesMax: Int = ProxyConfiguration.headerBytesMax * 5 / 4
    /// For a body of unknown length; then the answer is 408.
    private static let waitSeconds: Int = 10

    /// - Parameter passesGRPC: calls by gRPC are not held back: a stream may wait for an answer before it goes on.
    static func lines(bytesMax: Int64, passesGRPC: Bool) -> [String] {
        let enough: Int64 = min(bytesMax, Int64(heldBytesMax)) + 1
        let isHeld: String = "{ var(txn.held) -m found }"
        var lines: [String] = [
            "    http-request deny deny_status 413 if { req.hdr_val(content-length) gt \(bytesMax) }",
            "    http-request set-var(txn.held) bool(true) if !{ req.hdr(content-length) -m found }",
            // By HTTP/2 the request for a WebSocket has no end.
            "    http-request unset-var(txn.held) if { req.hdr(upgrade) -m found } !{ req.hdr(transfer-encoding) -m found }",
        ]
        if passesGRPC {
            lines.append(
                "    http-request unset-var(txn.held) if { fc_http_major eq 2 } "
                    + "{ req.hdr(content-type) -m reg '^application/grpc($|[+;])' }")
        }
        let judging: [String] = [
            "    http-request wait-for-body time \(waitSeconds)s at-least \(enough) if \(isHeld)",
            "    http-request deny deny_status 413 if \(isHeld) { req.body_size gt \(bytesMax) }",
            "    http-request set-var(txn.held) req.body_len if \(isHeld)",
            "    http-request set-var(txn.held) method,length,add(txn.held) if \(isHeld)",
            "    http-request set-var(txn.held) url,length,add(txn.held) if \(isHeld)",
            "    http-request set-var(txn.held) req.hdrs,length,add(txn.held) if \(isHeld)",
            "    http-request return status 411 content-type text/plain string "
                + "\"a request of this size requires a Content-Length header\\n\" "
                + "if { var(txn.held) -m int gt \(heldBytesMax) }",
        ]
        return lines + judging
    }
}
