// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The proxy's configuration for `hivemind.DOMAIN`, whose requests go to this node's daemon. Pure.
enum ProxyDaemon {
    /// Apps on sibling names count as the same site. These keep their pages from framing, embedding or scripting the UI.
    private static let headers: [(name: String, value: String)] = [
        ("X-Frame-Options", "DENY"), ("Cross-Origin-Opener-Policy", "same-origin"),
        ("Cross-Origin-Resource-Policy", "same-origin"), ("Origin-Agent-Cluster", "?1"),
        ("X-Content-Type-Options", "nosniff"), ("Strict-Transport-Security", "max-age=604800"),
    ]

    /// The workers are not root and cannot enter the data directory, so they start in the socket's folder.
    /// - Parameter directory: the proxy's.
    static func root(_ table: WebTable, directory: String) -> String? {
        guard table.targets.contains(where: \.isDaemon) else { return nil }
        return directory + WebTable.daemonSocket.folder.drop { $0 != "/" }
    }

    /// They follow the redirect to HTTPS.
    static var backendLines: [String] {
        let rules: [String] = [
            // Login links and tokens are in URLs, and the audit log has the requests that matter.
            "    http-request set-log-level silent",
            "    http-request unset-var(txn.asked)",
            "    http-request return status 503 content-type text/plain string "
                + "\"the web UI needs HTTPS, which this node does not serve yet\\n\" "
                + "unless { var(txn.scheme) -m str https }",
            // The daemon has its own deadlines, and a stream may be silent for long.
            "    timeout server 24h",
            // A terminal's echo must not wait for more data.
            "    option http-no-delay",
            "    option http-server-close",
            "    http-reuse never",
            "    server daemon unix@/\(WebTable.daemonSocket.name)",
        ]
        return headers.map { "    http-response set-header \($0.name) \($0.value)" } + rules
    }

    /// A wildcard route would otherwise give an app the origin of the web UI.
    static func frontendLines(_ table: WebTable) -> [String] {
        guard let host = table.reservedHost, table.targets.contains(where: \.address.isWildcard) else { return [] }
        return [
            "    http-request return status 404 content-type text/plain string \"this name is reserved\\n\" "
                + "if { var(txn.host) -m str \(host) }"
        ]
    }
}
