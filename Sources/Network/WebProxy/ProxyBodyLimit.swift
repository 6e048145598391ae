// SPDX-License-Identifier: Apache-2.0

/// The rules by which the web proxy rejects large bodies. Pure.
///
/// A Lua filter counts a body without `Content-Length` while it passes.
/// Without `ProxyScripts`, such a request must fit into the proxy's buffer.
enum ProxyBodyLimit {
    /// Of a request with its line and headers. Well below the buffer: one that fills it has more, and may not be over.
    private static let heldBytesMax: Int = ProxyConfiguration.headerBytesMax * 5 / 4
    private static let isStreamed: String = "{ var(txn.streamed) -m found }"

    /// Only an error aborts a request from a filter's callback. HAProxy answers it with 400, which `lines` turns into 413.
    static let script: String = """
        local BodyLimit = { id = "body limit", flags = filter.FLT_CFG_FL_HTX }
        BodyLimit.__index = BodyLimit

        function BodyLimit:new()
            return setmetatable({ left = self.limit }, BodyLimit)
        end

        function BodyLimit:http_headers(txn, message)
            if not message:is_resp() and txn:get_var("txn.streamed") then
                filter.register_data_filter(self, message.channel)
            end
        end

        function BodyLimit:http_payload(txn, message)
            local count = message:input()
            -- That count includes trailers. The exact one needs a copy of the data.
            if count > self.left then count = #(message:body() or "") end
            self.left = self.left - count
            if self.left < 0 then
                txn:set_var("txn.too_large", true)
                error("the request body is too large")
            end
        end

        core.register_filter("body_limit", BodyLimit, function(instance, arguments)
            instance.limit = tonumber(arguments[1])
            return instance
        end)

        """

    /// - Parameter passesGRPC: gRPC calls have no limit, because a stream may last for days.
    static func lines(bytesMax: Int64, passesGRPC: Bool) -> [String] {
        var lines: [String] = [
            "    http-request deny deny_status 413 if { req.hdr_val(content-length) gt \(bytesMax) }",
            "    http-request set-var(txn.streamed) bool(true) if !{ req.hdr(content-length) -m found }",
            // By HTTP/2 the request for a WebSocket has no end.
            "    http-request unset-var(txn.streamed) if { req.hdr(upgrade) -m found } !{ req.hdr(transfer-encoding) -m found }",
        ]
        if passesGRPC {
            lines.append(
                "    http-request unset-var(txn.streamed) if { fc_http_major eq 2 } "
                    + "{ req.hdr(content-type) -m reg '^application/grpc($|[+;])' }")
        }
        let buffering: [String] = [
            "    http-request wait-for-body time 5m at-least \(min(bytesMax, Int64(heldBytesMax)) + 1) if \(isStreamed)",
            "    http-request deny deny_status 413 if \(isStreamed) { req.body_size gt \(bytesMax) }",
        ]
        // With a small limit, the app need not see any part of a request that is too large.
        let fitsBuffer: Bool = bytesMax <= heldBytesMax
        if fitsBuffer { lines += buffering }
        lines += [
            "    .if defined(\(ProxyScripts.hasFilters))",
            "    filter lua.body_limit \(bytesMax)",
            "    http-error status 400 content-type text/plain string \"the request is invalid or too large\\n\"",
            "    http-after-response set-status 413 if { var(txn.too_large) -m found }",
            "    .else",
        ]
        if !fitsBuffer { lines += buffering }
        lines += [
            "    http-request set-var(txn.held) req.body_len if \(isStreamed)",
            "    http-request set-var(txn.held) method,length,add(txn.held) if \(isStreamed)",
            "    http-request set-var(txn.held) url,length,add(txn.held) if \(isStreamed)",
            "    http-request set-var(txn.held) req.hdrs,length,add(txn.held) if \(isStreamed)",
            "    http-request return status 411 content-type text/plain string "
                + "\"a request of this size requires a Content-Length header\\n\" "
                + "if { var(txn.held) -m int gt \(heldBytesMax) }",
            "    .endif",
        ]
        return lines
    }
}
