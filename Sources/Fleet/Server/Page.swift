// SPDX-License-Identifier: Apache-2.0
internal import FleetProtocol
internal import HTTPTypes
internal import Model
internal import NIOCore

/// The web UI. It is plain HTML without scripts, and reloads itself.
enum Page {
    static func login(wasRejected: Bool) -> Reply {
        var reply = document(
            """
            <form method="post"><label for="token">Admin token</label>
            <input id="token" name="token" type="password" required autofocus autocomplete="current-password">
            <button>Log in</button>\(wasRejected ? #"<p class="bad" role="alert">The token is not valid.</p>"# : "")</form>
            """)
        reply.status = .unauthorized
        reply.headers[.wwwAuthenticate] = "Bearer"
        return reply
    }

    static func overview(_ clusters: [AgentView], _ rollouts: [FleetRollout], now: Timestamp) -> Reply {
        func age(_ time: Timestamp) -> String {
            let milliseconds = now - time
            let unit: Int64 = [86_400_000, 3_600_000, 60_000].first { milliseconds >= 2 * $0 } ?? 1000
            return cell(DurationText.text(milliseconds: milliseconds / unit * unit) + " ago")
        }
        func isHealthy(_ cluster: AgentView) -> Bool {
            cluster.status == .connected && cluster.summary?.isReady != false
        }
        let troubled = clusters.filter { !isHealthy($0) }
        var body = "<h2>Clusters</h2><p>\(plural(clusters.count, "cluster")), "
        body +=
            "\(clusters.count { $0.status == .connected }) connected, \(plural(troubled.count, "needs", "need")) attention</p>"
        if clusters.isEmpty { body += "<p>Create a token with <code>hivemind-fleet token create</code>.</p>" }
        body += table(
            ["Name", "Status"] + StatusSummary.titles + ["Version", "Last seen", "Labels"],
            (troubled + clusters.filter(isHealthy)).map { cluster in
                let counts = cluster.summary.map { [$0.nodes, $0.apps, $0.tasks] } ?? []
                let figures = cluster.figures.enumerated().map { index, text in
                    cell(text, index < counts.count && counts[index].ready < counts[index].total ? "busy" : nil)
                }
                let status = cell(cluster.statusText, cluster.status == .connected ? "good" : "bad")
                let rest = [cell(cluster.version), age(cluster.lastSeen), cell(labelText(cluster.labels), "labels")]
                return [cell(cluster.name, "name"), status] + figures + rest
            })
        if !rollouts.isEmpty { body += "<h2>Recent rollouts</h2>" }
        let styles: [FleetRolloutState: String] = [.running: "busy", .succeeded: "good", .failed: "bad"]
        body += table(
            ["ID", "Action", "App", "State", "Clusters done", "Started", "Error"],
            rollouts.prefix(10).map {
                [
                    cell($0.id), cell($0.type), cell($0.app, "name"), cell($0.state.rawValue, styles[$0.state]),
                    cell("\($0.succeeded)/\($0.total)"), age($0.createdAt), cell($0.error, "labels"),
                ]
            })
        return document(body, head: #"<meta http-equiv="refresh" content="15">"#)
    }

    private static func table(_ titles: [String], _ rows: [[String]]) -> String {
        guard !rows.isEmpty else { return "" }
        return "<div><table><tr>" + titles.map { "<th>\($0)</th>" }.joined() + "</tr>\n"
            + rows.map { "<tr>\($0.joined())</tr>\n" }.joined() + "</table></div>"
    }

    /// Every text from a cluster or a user passes through here.
    private static func cell(_ text: String?, _ style: String? = nil) -> String {
        var bytes: [UInt8] = []
        for byte in (text ?? "").utf8 {
            if "<>&\"'".utf8.contains(byte) { bytes += "&#\(byte);".utf8 } else { bytes.append(byte) }
        }
        let escaped = bytes.isEmpty ? "–" : String(decoding: bytes, as: UTF8.self)
        return style.map { "<td class=\"\($0)\">\(escaped)</td>" } ?? "<td>\(escaped)</td>"
    }

    private static func document(_ body: String, head: String = "") -> Reply {
        let html = """
            <!doctype html><html lang="en"><meta charset="utf-8"><title>Hivemind fleet</title>\(head)
            <meta name="viewport" content="width=device-width, initial-scale=1"><link rel="icon" href="data:,">
            <style>
            :root { color-scheme: light dark; --good: #14733a; --busy: #965a00; --bad: #c02626; --dim: #5f6672 }
            @media (prefers-color-scheme: dark) { :root { --good: #5fd38d; --busy: #f0b452; --bad: #ff8585; --dim: #a3aab5 } }
            body { font: 15px/1.5 system-ui, sans-serif; max-width: 80rem; margin: 2rem auto; padding: 0 1rem }
            h1 { font-size: 1.4rem } h2 { font-size: 1.1rem; margin: 2rem 0 .25rem } p { margin: .25rem 0 }
            div { overflow-x: auto } table { border-collapse: collapse; width: 100%; font-variant-numeric: tabular-nums }
            th, td { text-align: left; padding: .45rem 1rem .45rem 0; border-bottom: 1px solid #8884; white-space: nowrap }
            th, p, .labels { color: var(--dim) } th { font-size: .85rem } .name { font-weight: 600 }
            .name, .labels { white-space: normal; overflow-wrap: anywhere; min-width: 9rem }
            .good { color: var(--good) } .busy { color: var(--busy); font-weight: 600 } .bad { color: var(--bad) }
            form { display: grid; gap: .5rem; max-width: 24rem } input, button { font: inherit; padding: .4rem }
            </style><main><h1>Hivemind fleet</h1>
            \(body)</main></html>
            """
        let policy =
            "default-src 'none'; style-src 'unsafe-inline'; img-src data:; form-action 'self'; frame-ancestors 'none'"
        return Reply(
            status: .ok, headers: [.contentType: "text/html; charset=utf-8", .contentSecurityPolicy: policy],
            body: ByteBuffer(string: html))
    }
}
