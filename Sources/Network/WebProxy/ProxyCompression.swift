// SPDX-License-Identifier: Apache-2.0

/// Compresses text responses. Pure.
///
/// HAProxy before 2.6.15 holds back the last bytes of each compressed piece, so streams must stay uncompressed.
enum ProxyCompression {
    /// Without a length, plain text and JSON are often streams, and so is a response that starts with a small piece.
    static let script: String = """
        core.register_action("spare_stream", { "tcp-res" }, function(txn)
            local type = txn.sf:res_fhdr("content-type"):lower()
            if type:find("^text/plain") or type:find("json") or txn.f:res_body_len() < 1024 then
                txn.http:res_add_header("cache-control", "no-transform")
            end
        end)

        """

    static let lines: [String] = [
        "    filter compression",
        "    compression algo gzip",
        "    compression type text/html text/plain text/css text/javascript text/xml text/csv text/markdown "
            + "application/javascript application/json application/ld+json application/manifest+json "
            + "application/xml application/rss+xml application/atom+xml application/wasm image/svg+xml",
        "    .if defined(\(ProxyScripts.hasFilters))",
        // The filter decides before any `http-response` rule runs. This rule waits only for the headers.
        "    tcp-response inspect-delay 24h",
        "    tcp-response content lua.spare_stream if { status 200:203 } !{ res.hdr(content-length) -m found } "
            + "{ res.hdr(content-type) -m found }",
        "    .endif",
    ]
}
