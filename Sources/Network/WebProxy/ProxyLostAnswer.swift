// SPDX-License-Identifier: Apache-2.0

/// Answers 502 when an app closes the connection of a request that is not safe to repeat. Pure.
///
/// Over HTTP/2 and on a client's reused connection, HAProxy instead tells the client to repeat the request, and has no setting
/// against that. From version 3.0 on it does so only on reused connections to the app, which a `POST` gets only with HTTP/2.
enum ProxyLostAnswer {
    /// `new` cannot see the request, and a filter on every `GET` would double its cost. So an action of the frontend announces
    /// the request. No other request runs on the thread until the backend has called `new`.
    static let script: String = """
        local LostAnswer = { id = "lost answer", flags = filter.FLT_CFG_FL_HTX }
        LostAnswer.__index = LostAnswer
        local announced = false

        core.register_action("announce_unsafe", { "http-req" }, function(txn)
            txn:set_var("txn.unanswered", true)
            announced = true
        end)
        core.register_filter("lost_answer", LostAnswer, function(instance) return instance end)

        local function now()
            local time = core.now()
            return time.sec * 1000 + time.usec // 1000
        end

        function LostAnswer:new()
            if not announced then return nil end
            announced = false
            return setmetatable({ start = now() }, LostAnswer)
        end

        -- HAProxy logs such a request only if it broke off while sending it. The words are those of the log format.
        local function log(txn, start)
            local function escape(letter) return string.format("%%%02X", letter:byte()) end
            local function encoded(name) return (string.gsub(txn:get_var(name) or "-", "[^%w./-]", escape)) end
            local fetch = txn.sf
            core.Info(table.concat({
                "\(ProxyRequestLine.mark)", now(), now() - start, 502, "SH", 0, 0, fetch:be_name(),
                fetch:bc_src() .. ":" .. fetch:bc_src_port(), fetch:bc_dst() .. ":" .. fetch:bc_dst_port(), fetch:src(),
                fetch:method(), encoded("txn.user"), encoded("txn.host"), encoded("txn.asked"),
            }, " "))
        end

        function LostAnswer:end_analyze(txn)
            local start = self.start
            self.start = nil
            -- If the app can still send, it was the client that left.
            if not start or not txn:get_var("txn.unanswered") or txn.res:may_recv() then return end
            if txn:get_var("txn.asked") and not txn.req:may_recv() then pcall(log, txn, start) end
            local headers = { ["content-type"] = { "text/plain" }, ["cache-control"] = { "no-cache" } }
            txn:done(txn:reply({ status = 502, headers = headers, body = "the app closed the connection\\n" }))
        end

        """

    /// No rule that waits may follow them in the frontend.
    static let frontendLines: [String] = [
        "    .if defined(\(ProxyScripts.hasFilters))",
        "    http-request lua.announce_unsafe unless METH_GET",
        "    http-after-response unset-var(txn.unanswered) unless METH_GET || { status 100 102 103 }",
        "    .endif",
    ]

    static func backendLines(isHTTP2: Bool) -> [String] {
        let condition: String = isHTTP2 ? ProxyScripts.hasFilters : ProxyScripts.hasFiltersBefore3
        return ["    .if defined(\(condition))", "    filter lua.lost_answer", "    .endif"]
    }
}
