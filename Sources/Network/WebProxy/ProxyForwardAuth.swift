// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Asks a route's login service about each request. Pure.
///
/// HAProxy's own HTTP client limits neither the size of an answer nor its retries, so the script uses a socket.
enum ProxyForwardAuth {
    static let script: String = #"""
        local function set_of(words)
            local set = {}
            for word in words:gmatch("%S+") do set[word] = true end
            return set
        end
        local framing = set_of("connection keep-alive content-length transfer-encoding upgrade te expect")
        local replaced = set_of("host accept-encoding")

        local function ask(txn, server, host, path)
            local method, uri = txn.sf:method(), txn.sf:pathq()
            local own = {
                ["x-forwarded-method"] = method, ["x-forwarded-uri"] = uri, ["x-original-method"] = method,
                ["x-original-uri"] = uri,
                ["x-original-url"] = txn:get_var("txn.scheme") .. "://" .. txn.sf:req_fhdr("host") .. uri,
            }
            local lines = { "GET " .. path .. " HTTP/1.1", "host: " .. host, "connection: close" }
            for name, value in pairs(own) do lines[#lines + 1] = name .. ": " .. value end
            for name, values in pairs(txn.http:req_get_headers()) do
                if not (framing[name] or replaced[name] or own[name:gsub("%W", "-")]) then
                    for index = 0, #values do lines[#lines + 1] = name .. ": " .. values[index] end
                end
            end
            local socket = core.tcp()
            socket:settimeout(5)
            -- The answer must fit into the proxy's buffer.
            local answer = socket:connect(server) and socket:send(table.concat(lines, "\r\n") .. "\r\n\r\n")
                and socket:receive(40000)
            socket:close()
            return answer or ""
        end

        local function unchunked(body)
            local parts, at = {}, 1
            while true do
                local size, start = body:match("^(%x+)[^\n]*\n()", at)
                if not size or #size > 8 then return table.concat(parts) end
                at = start + tonumber(size, 16) + 2
                parts[#parts + 1] = body:sub(start, at - 3)
            end
        end

        core.register_action("forward_auth", { "http-req" }, function(txn, server, host, path, names)
            local answer = ask(txn, server, host, path)
            local status, finish = answer:match("^HTTP/1%.[01] ([2-5]%d%d)"), answer:find("\r\n\r\n", 1, true)
            if not status or not finish then return end
            local headers, body = {}, answer:sub(finish + 4)
            for name, value in answer:sub(1, finish):gmatch("\n([%w_-]+):[ \t]*([^\r\n\0]*)") do
                name = name:lower()
                if name == "transfer-encoding" then body = unchunked(body) end
                if not framing[name] then
                    headers[name] = headers[name] or {}
                    table.insert(headers[name], value)
                end
            end
            if tonumber(status) >= 300 then
                if txn.sf:method() == "HEAD" then body = "" end
                return txn:done(txn:reply({ status = tonumber(status), headers = headers, body = body }))
            end
            for entry in names:gmatch("%S+") do
                local start = entry:match("(.*)%*")
                if not start then txn.http:req_del_header(entry) end
                for name, values in pairs(headers) do
                    if name == entry or start and name:sub(1, #start) == start then
                        txn.http:req_set_header(name, table.concat(values, ", "))
                    end
                end
            end
            -- The service may have renewed its session.
            if headers["set-cookie"] then txn:set_var("txn.cookies", table.concat(headers["set-cookie"], "\n")) end
            txn:set_var("txn.admitted", true)
        end, 4)

        core.register_action("renew_cookies", { "http-res" }, function(txn)
            for cookie in txn:get_var("txn.cookies"):gmatch("[^\n]+") do txn.http:res_add_header("set-cookie", cookie) end
        end)

        """#

    /// Rules for the route's backend.
    static func lines(for target: WebTarget) -> [String] {
        // The login service needs these two, and the app checks them itself.
        let dropped: [String] = target.trustedHeaders.filter { !["authorization", "cookie"].contains($0) }.map {
            // Many apps read `Remote_User` and `Remote.User` as `Remote-User`.
            $0.split { $0 == "-" || $0 == "_" }.joined(separator: "[^a-z0-9]").replacing("*", with: ".*")
        }
        var lines: [String] = []
        if !dropped.isEmpty {
            lines.append("    http-request del-header '^(\(dropped.joined(separator: "|")))$' -m reg")
        }
        guard let login: ForwardAuth = target.forwardAuth else { return lines }
        if let location: ForwardAuth.Location = ForwardAuth.Location(login.url), let server = server(location, target) {
            let words: [String] = [
                server, location.authority, location.path, login.passedHeaders.joined(separator: " "),
            ]
            lines += [
                // The service could let `/public/../admin` pass as a public path.
                "    http-request deny deny_status 400 if { var(txn.detour) -m reg '/[.][.](/|$)' }",
                "    .if defined(\(ProxyScripts.hasFilters))",
                "    http-request lua.forward_auth "
                    + words.map { ProxyConfiguration.quoted($0, isFormat: false) }.joined(separator: " "),
                "    http-response lua.renew_cookies if { var(txn.cookies) -m found }",
                "    .endif",
            ]
        }
        return lines + [
            "    http-request return status 503 content-type text/plain string \"the login service does not answer\\n\" "
                + "unless { var(txn.admitted) -m found }"
        ]
    }

    /// For services outside the cluster, a relay adds DNS and TLS, which the script's socket lacks.
    static func sections(for targets: [WebTarget]) -> String {
        let relays: [String] = targets.compactMap { target in
            guard let location = (target.forwardAuth?.url).flatMap(ForwardAuth.Location.init),
                let socket: String = server(location, target), socket.hasPrefix("abns@")
            else { return nil }
            let tls: String =
                " ssl verify required ca-file /etc/ssl/certs/ca-certificates.crt sni str(\(location.host))"
            return """
                listen login_\(ProxyConfiguration.backend(target.address))
                    mode tcp
                    bind \(socket)
                    tcp-request inspect-delay 5s
                    tcp-request content do-resolve(txn.ip,system,ipv4) str(\(location.host))
                    tcp-request content reject unless { var(txn.ip) -m found }
                    tcp-request content set-dst var(txn.ip)
                    server login 0.0.0.0:\(location.port)\(location.isHTTPS ? tls : "")

                """
        }
        return relays.isEmpty ? "" : "resolvers system\n    parse-resolv-conf\n" + relays.joined()
    }

    /// Nil for a service that the cluster does not have.
    private static func server(_ location: ForwardAuth.Location, _ target: WebTarget) -> String? {
        if !location.isHTTPS, let address: IPv4Address = target.forwardAuthServer ?? IPv4Address(location.host) {
            return "\(address):\(location.port)"
        }
        return location.isInternal ? nil : "abns@hivemind-login-\(ProxyConfiguration.backend(target.address))"
    }
}
