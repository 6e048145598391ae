// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// A web table as HAProxy (2.4 and newer) reads it. Pure: files by their names in the proxy's directory.
///
/// Which backend a request goes to is looked up in maps, so that ten thousand domains cost what one does. Text of users stands
/// in quotes that know no way out, or is checked to be of harmless letters.
struct ProxyConfiguration: Hashable, Sendable {
    static let file = "haproxy.cfg"
    static let socket = "control.sock"
    /// Of the process that leads the others.
    static let masterSocket = "master.sock"
    /// Where it writes what was asked.
    static let requestPipe = "requests.pipe"

    /// Section with the routes to services that may sleep, each for some seconds after it was asked for.
    static let asked = "asked"
    /// A service that sleeps is tried again every second, for so long.
    static let wakeSeconds = 60

    private static let cookie = "    cookie hivemind_replica"

    /// Whether the counts of its routes alone would tell too little: services share one, or cookies choose among its servers.
    static func needsServerCounts(_ text: String) -> Bool {
        text.utf8.split(separator: UInt8(ascii: "\n")).contains { line in
            line.starts(with: cookie.utf8) || line.starts(with: ProxyServer.mark.utf8)
        }
    }

    /// Of one request. What is a little longer is told so; for much longer ones the proxy has no words.
    static let headerBytesMax = 32 << 10
    private static let rangesOfLine = 50

    var table: WebTable
    /// Where it lies, without a slash at its end.
    let directory: String
    /// Nil where another program has the port.
    let httpPort: UInt16?
    let httpsPort: UInt16?
    /// The machine has IPv6 as well.
    let hasIPv6: Bool
    var busyRate = ProxyKeeping.busyRate
    var capacity: ProxyCapacity = ProxyCapacity(memoryBytes: 1 << 30, openFiles: 20_000)

    /// Tells one configuration from another, also after the daemon has started anew. Who has which of `ProxySeats` is no part of it.
    var identity: String { String(StableHash.of(body(hasEmptySeats: true).utf8, salt: certificatesHash), radix: 16) }

    private var certificatesHash: UInt64 {
        table.certificates.sorted { $0.key < $1.key }.reduce(0) { StableHash.of($1.value.bytes, salt: $0) }
    }

    /// - Returns: content by name; certificates are in their own folder.
    var files: [(name: String, content: [UInt8])] {
        var files: [(name: String, content: [UInt8])] = [
            (Self.file, Array(text.utf8)), ("exact.map", map { !$0.isWildcard }), ("wildcard.map", map(\.isWildcard)),
            (ProxyScripts.file, Array(ProxyScripts.text.utf8)),
        ]
        guard servesHTTPS else { return files }
        var list = ""
        for (domain, certificate) in table.certificates.sorted(by: { $0.key < $1.key }) {
            let name = "certificates/\(Self.name(of: domain)).pem"
            files.append((name, certificate.bytes))
            list += "\(directory)/\(name) \(domain)\n"
        }
        files.append(("certificates.list", Array(list.utf8)))
        return files
    }

    private var servesHTTPS: Bool { httpsPort != nil && !table.certificates.isEmpty }

    private func map(_ isIn: (WebAddress) -> Bool) -> [UInt8] {
        let choices = ProxyChoices(table.targets.map(\.address))
        // The slash at the end keeps `/api` from being `/apis`.
        var bytes: [UInt8] = []
        for place in choices.places where isIn(place) {
            bytes += ProxyPath.key(place.description)
            bytes += Array("/ \(choices.section(of: place))\n".utf8)
        }
        return bytes
    }

    /// No two have the same: what is cut off is in the hash.
    static func name(of domain: String) -> String {
        "\(domain.replacing("*", with: "any").prefix(60))-\(String(StableHash.of(domain.utf8), radix: 16))"
    }

    static func backend(_ address: WebAddress) -> String {
        "\(prefix)\(String(StableHash.of(address.description.utf8), radix: 16))"
    }
    private static let prefix = "route_"

    /// In quotes within which nothing means anything, but for the format of logs, which many values are.
    static func quoted(_ text: String, isFormat: Bool = true) -> String {
        (isFormat ? text.replacingBytes("%", with: "%%") : text).singleQuoted
    }

    /// A condition that is met by addresses of these ranges.
    /// - Parameter fetch: where the address comes from.
    static func list(_ name: String, _ fetch: String, _ ranges: [IPSubnet]) -> [String] {
        // A line has at most 64 words; lines of one name are one list.
        stride(from: 0, to: ranges.count, by: rangesOfLine).map { start in
            let some = ranges[start..<min(start + rangesOfLine, ranges.count)].map(\.description)
            return "    acl \(name) \(fetch) \(some.joined(separator: " "))"
        }
    }

    /// The route that a line of the configuration is about; nil for what all share.
    func target(ofLine number: Int) -> WebTarget? {
        let before = text.split(separator: "\n", omittingEmptySubsequences: false).prefix(number)
        // What tells by headers which requests it gets stands in a section for all.
        if let own = before.last, let target = table.targets.first(where: { ProxyChoices.isAbout($0.address, own) }) {
            return target
        }
        guard let section = before.last(where: { !$0.isEmpty && !$0.hasPrefix(" ") }) else { return nil }
        return table.targets.first { section.hasSuffix(Self.backend($0.address)) }
    }

    /// What to tell a process whose requests began to wait for a service on nodes when it had no address: where it answers now.
    /// Nil for one that has none, or can always be waited for.
    static func leading(to target: WebTarget) -> String? {
        guard target.maySleep, target.isOnNodes, let server = target.servers.first else { return nil }
        return "set server \(backend(target.address))/s1 addr \(server) port \(target.port)"
    }

    // MARK: - Text

    var text: String { "global\n    description \(identity)\n\(body(hasEmptySeats: false))" }

    /// The same lines but for the one that has every certificate read: to find out whether the others are good.
    var textWithoutCertificates: String {
        text.split(separator: "\n", omittingEmptySubsequences: false).map { line in
            line.contains(" ssl crt-list ") && line.hasPrefix("    bind ") ? "    # certificates" : String(line)
        }.joined(separator: "\n")
    }

    /// By default only failed connections are retried; see `retryLines`. A connection to an app is used again only as
    /// `ProxyKeeping` says.
    private func body(hasEmptySeats: Bool) -> String {
        let logins = ProxyLogins(table.targets)
        let root: String? = ProxyDaemon.root(table, directory: directory)
        let global: [String] = ProxyScripts.lines(directory: directory) + [Self.logLine] + capacity.globalLines
        let parts: [String] = [
            global.joined(separator: "\n"), "\n",
            root.map { "    chroot \($0)\n" } ?? "",
            """
                stats socket \(directory)/\(Self.socket) mode 600 level admin expose-fd listeners
                uid 65534
                gid 65534
                hard-stop-after 24h
                expose-experimental-directives
                tune.h2.initial-window-size 1048576
                tune.http.maxhdr 2000
                tune.rcvbuf.server 524288
                tune.bufsize \(Self.headerBytesMax * 3 / 2)
                ssl-load-extra-files none
                ssl-default-bind-options ssl-min-ver TLSv1.2 no-tls-tickets
            defaults
                mode http
                balance roundrobin
                option redispatch
                option idle-close-on-response
                retries 3
                retry-on conn-failure
                timeout connect 5s
                timeout http-request 10s
                timeout http-keep-alive 60s
                timeout client 5m
                timeout server 5m
                timeout tunnel 24h
                timeout queue 10s

            """, frontend,
            """
            backend none
            \(Self.awaitingBody)
                http-request return status 404 content-type text/plain string "no route is configured for this address\\n"

            """,
            ProxyKeeping.section, sleepers, logins.sections, ProxyForwardAuth.sections(for: table.targets),
        ]
        return parts.joined() + table.targets.map { backend($0, logins, hasEmptySeats: hasEmptySeats) }.joined()
    }

    /// It is global, so that scripts can write there too.
    private static let logLine: String =
        "    log fd@\(ProxyRequests.descriptor) len \(ProxyRequestLine.bytesMax) format raw local0"

    /// Over HTTP/2, HAProxy resets a stream that it answers before the body has arrived, and some clients then discard the
    /// answer. This waits for as much of the body as the buffer holds.
    private static let awaitingBody: String =
        "    http-request wait-for-body time 5m if { fc_http_major eq 2 } { req.hdr(content-length) -m found } "
        + "!{ req.hdr(expect) -m found }"

    /// Sends a GET or HEAD to another replica when the first closed the connection without an answer. Only once, because the
    /// request may be what crashed it. HAProxy has one count for all kinds of retries.
    private static let retryLines: [String] = [
        "    retries 1", "    option redispatch 1", "    retry-on conn-failure empty-response",
        "    http-request disable-l7-retry unless METH_GET",
    ]

    private var sleepers: String {
        guard table.targets.contains(where: \.maySleep) else { return "" }
        return "backend \(Self.asked)\n    stick-table type string len 40 size 10k expire 10s store http_req_cnt\n"
    }

    private var frontend: String {
        let choices = ProxyChoices(table.targets.map(\.address))
        let isTraced: Bool = table.targets.contains { $0.traceSampleRate != nil }
        let logFormat: String = (isTraced ? ProxyTracing.logPrefix : "") + ProxyRequestLine.format
        var lines = ["frontend web"]
        // One line for both: each line reads every certificate by itself.
        func bind(_ port: UInt16) -> String { "    bind *:\(port)\(hasIPv6 ? ",:::\(port) v6only" : "")" }
        if let httpPort { lines.append(bind(httpPort)) }
        if servesHTTPS, let httpsPort {
            lines.append("\(bind(httpsPort)) ssl crt-list \(directory)/certificates.list alpn h2,http/1.1")
        }
        lines += [
            "    log global",
            "    log-format \"\(logFormat)\"",
            // Who connects and says nothing has asked nothing.
            "    option dontlognull",
        ]
        lines += capacity.frontendLines(table.fronts)
        lines += ProxyFronts(table.fronts).lines
        lines += ProxyRequestSyntax.lines
        lines += [
            // Behind a `?` there may be secrets.
            "    http-request set-var(txn.asked) path",
            #"    http-request set-var(txn.host) 'req.hdr(host),regsub("[.]?(:[0-9]*)?$",),lower'"#,
        ]
        if let path = table.checkPath {
            lines.append(
                "    http-request return status 200 content-type text/plain string ok hdr \(WebTable.checkHeader) ok "
                    + "hdr Cache-Control no-store if { path \(path) }")
        }
        if let thumbprint = table.accountThumbprint {
            lines.append(
                "    http-request return status 200 content-type text/plain lf-string "
                    + "\"%[path,field(-1,/)].\(thumbprint)\" if { path_beg /.well-known/acme-challenge/ }")
        }
        lines += [
            "    http-request return status 431 content-type text/plain string "
                + "\"the request headers are larger than \(Self.headerBytesMax >> 10) KiB: "
                + "try clearing your cookies for this site\\n\" if { req.hdrs,length gt \(Self.headerBytesMax) }"
        ]
        lines += ProxyDaemon.frontendLines(table)
        if isTraced { lines += ProxyTracing.frontendLines }
        if servesHTTPS, table.targets.contains(where: \.isSecured) { lines += ProxyFronts.noticingLines }
        lines += [
            // What a client says of itself is not believed.
            "    http-request set-header X-Forwarded-For %[src]",
            "    http-request set-header X-Real-IP %[src]",
            "    http-request set-header X-Forwarded-Host %[req.hdr(host)]",
            "    http-request del-header Forwarded",
            "    http-request del-header X_Forwarded_For",
            "    http-request del-header X-Forwarded-Port",
            "    http-request del-header X-Forwarded-Prefix",
            "    http-request set-header X-Forwarded-Proto %[var(txn.scheme)]",
        ]
        lines += ProxyLostAnswer.frontendLines
        lines += lookUp("txn.asked")
        // `allow` skips the remaining rules of this section only. Put a rule for all requests above it.
        lines += ["    http-request allow if \(ProxyPath.isNormal)", "    http-request unset-var(txn.backend)"]
        lines += ProxyPath.lines(for: choices.places)
        lines += lookUp("txn.path")
        lines += ProxyPath.refusingDetours(directory: directory)
        lines.append("    use_backend %[var(txn.backend)] if { var(txn.backend) -m beg \(Self.prefix) }")
        lines += choices.lines
        lines.append("    default_backend none")
        return lines.joined(separator: "\n") + "\n"
    }

    /// Rules that set `txn.backend` from the request's domain and the path in this variable.
    private func lookUp(_ path: String) -> [String] {
        let rule: String = "    http-request set-var(txn.backend) var(txn.host)"
        return [
            "\(rule),concat(,\(path),/),map_beg(\(directory)/exact.map)",
            "\(rule),regsub(^[^.]+,*),concat(,\(path),/),map_beg(\(directory)/wildcard.map) "
                + "if !{ var(txn.backend) -m found }",
        ]
    }

    private func backend(_ target: WebTarget, _ logins: ProxyLogins, hasEmptySeats: Bool) -> String {
        let (spec, name) = (target.spec, Self.backend(target.address))
        let servers =
            ProxySeats.areUsed(by: target)
            ? ProxySeats.all(of: target, isEmpty: hasEmptySeats) : ProxyServer.all(of: target)
        var lines = ["backend \(name)"] + ProxyLostAnswer.backendLines(isHTTP2: spec.http2 == true)
        if let rate = target.traceSampleRate { lines += ProxyTracing.backendLines(sampleRate: rate) }
        if spec.logQueries == true { lines.append("    http-request set-var(txn.asked) pathq") }
        let mayAnswer: [Bool] = [
            spec.redirect != nil, spec.maintenance == true, spec.allow != nil, spec.requestsPerSecond != nil,
            spec.users != nil, spec.bodyBytesMax != nil, target.forwardAuth != nil,
        ]
        if mayAnswer.contains(true) { lines.append(Self.awaitingBody) }
        if let allow = spec.allow {
            lines += Self.list("allowed", "src", allow)
            lines.append("    http-request deny deny_status 403 unless allowed")
        }
        if let rate = spec.requestsPerSecond {
            // Over two seconds: what comes at once may be twice as much, and no more follows then. What is refused does not count:
            // whoever goes on asking still gets his share.
            lines += [
                "    stick-table type ipv6 size 100k expire 60s store gpc0,gpc0_rate(2s)",
                "    http-request deny deny_status 429 if { src_gpc0_rate ge \(rate * 2) }",
                "    http-request set-var(txn.counted) src_inc_gpc0",
            ]
        }
        if target.isSecured, servesHTTPS {
            let (port, isOpen) = (httpsPort.flatMap { $0 == 443 ? nil : $0 }, "{ var(txn.scheme) -m str http }")
            lines.append("    http-request set-var(txn.bounced) var(txn.forwarded) if \(isOpen)")
            if let port {
                // Whoever came by a front goes back there, and that has its own ports.
                lines.append(
                    "    http-request redirect code 308 location https://%[var(txn.host)]:\(port)%[capture.req.uri] "
                        + "if \(isOpen) !{ var(txn.front) -m found }")
            }
            lines.append("    http-request redirect scheme https code 308 if \(isOpen)")
        }
        if target.isDaemon { return (lines + ProxyDaemon.backendLines).joined(separator: "\n") + "\n" }
        lines += logins.lines(for: target)
        lines += ProxyForwardAuth.lines(for: target)
        if spec.maintenance == true {
            lines.append(
                "    http-request return status 503 content-type \"text/html; charset=utf-8\" hdr Retry-After 60 string "
                    + Self.quoted(Self.maintenancePage, isFormat: false))
        }
        if spec.stripPath == true, target.address.path != "/" {
            lines += ProxyPath.stripping(target.address.path)
        }
        if let redirect = spec.redirect {
            // The path of the request begins with a slash.
            let prefix = redirect.hasSuffix("/") ? String(redirect.dropLast()) : redirect
            lines.append("    http-request redirect code 308 prefix \(Self.quoted(prefix))")
        }
        if let bytes = spec.bodyBytesMax {
            lines += ProxyBodyLimit.lines(bytesMax: bytes, passesGRPC: spec.http2 == true)
        }
        lines += Self.setting(spec.headers, by: "http-request")
        // These rules also cover the proxy's own answers, such as redirects.
        lines += Self.setting(spec.responseHeaders, by: "http-after-response")
        if spec.compress == true { lines += ProxyCompression.lines }
        if target.maySleep {
            // Whoever was refused before this wakes nobody.
            lines.append("    http-request track-sc2 str(\(name)) table \(Self.asked)")
            // With several servers it is awake, and another one takes over from one that is gone.
            if servers.count < 2, !target.hasSeveralReplicas {
                lines += [
                    // One that is chosen again each time may have got another address meanwhile.
                    target.isOnNodes ? "    option redispatch 1" : "    no option redispatch",
                    "    retries \(Self.wakeSeconds)",
                    "    http-error status 503 content-type text/plain string "
                        + "\"this app is not ready yet: try again in a few seconds\\n\" hdr Retry-After 10",
                ]
            }
        }
        if target.hasSeveralReplicas { lines += Self.retryLines }
        if let time = spec.timeoutMilliseconds { lines.append("    timeout server \(time)ms") }
        if let address = ProxyKeeping.address(of: target) {
            lines += ProxyKeeping.lines(to: address, port: target.port, busyRate: busyRate)
            return lines.joined(separator: "\n") + "\n"
        }
        lines += ["    option http-server-close", "    http-reuse never"]
        if ProxyDraw.isUsed(by: target) { lines += ProxyDraw.lines(for: target, servers) }
        if spec.balance == .leastConnections, !ProxyDraw.hasRivals(target) { lines.append("    balance leastconn") }
        let isSticky = spec.sticky == true && servers.count > 1
        if isSticky {
            // Browsers keep one cookie of a name for the whole domain.
            let isWhole: Bool = target.address.path == "/" && target.address.match == nil
            let suffix: String = isWhole ? "" : "_\(name.dropFirst(Self.prefix.count))"
            lines.append("\(Self.cookie)\(suffix) insert indirect nocache httponly")
        }
        let isBySource: Bool = ProxyAffinity.isUsed(by: target) && servers.count > 1
        let numbers: [UInt32] = isBySource ? ProxyAffinity.numbers(of: servers) : []
        if isBySource { lines += ProxyAffinity.lines }
        var backups: [String] = []
        for (index, server) in servers.enumerated() {
            var line = " \(server.address):\(server.port)"
            if let weight = server.weight { line += " weight \(weight)" }
            if isBySource, server.weight == nil { line += " weight \(ProxyAffinity.weight)" }
            let transport: String =
                (spec.http2 == true ? " proto h2" : "") + (spec.proxyProtocol == true ? " send-proxy-v2" : "")
            var breaker: String = ""
            if let errors = spec.circuitBreaker, servers.count > 1 {
                breaker = " \(Self.breakerOptions) error-limit \(errors)"
                // Otherwise a request that fails on every replica would let any client take the whole route down.
                backups.append("    server \(server.name)_backup\(line)\(transport) backup")
            }
            if isBySource { line += " id \(numbers[index])" }
            line += transport
            if isSticky { line += " cookie \(String(StableHash.of("\(server.address)".utf8), radix: 16))" }
            if server.isFree { line += " disabled" }
            lines.append("    server \(server.name)\(line)\(breaker)")
        }
        if !backups.isEmpty { lines += ["    option allbackups"] + backups }
        return lines.joined(separator: "\n") + "\n"
    }

    private static func setting(_ headers: [String: String]?, by rule: String) -> [String] {
        (headers ?? [:]).sorted { $0.key < $1.key }.map { name, value in
            value.isEmpty ? "    \(rule) del-header \(name)" : "    \(rule) set-header \(name) \(quoted(value))"
        }
    }

    /// A server that was marked down returns after four connections have succeeded, which takes 15 to 20 seconds.
    private static let breakerOptions: String = "check inter 5s rise 4 observe layer7 on-error mark-down"

    private static let maintenancePage = """
        <!doctype html><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>Back soon</title>\
        <body style="font:1.2em system-ui;margin:20vh auto;max-width:30em;text-align:center">\
        <h1>Back soon</h1><p>This site is down for maintenance.</p>
        """
}
