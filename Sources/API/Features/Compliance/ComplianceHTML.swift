// SPDX-License-Identifier: Apache-2.0
internal import Model

extension ComplianceReport {
    /// The report as one file that has no script and loads nothing.
    package var html: String {
        var page: String = """
            <!doctype html>
            <html lang="en">
            <head>
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
            <title>Compliance report of cluster \(Self.escaped(cluster))</title>
            <style>
            \(Self.style)
            </style>
            </head>
            <body>
            <h1>Compliance report</h1>
            <p>Cluster <code>\(Self.escaped(cluster))</code>, \(generatedAt), Raft index \(index)</p>
            <p><b>\(summary)</b></p>
            <h2>Checks</h2>
            <table>
            <tr><th>Result</th><th>Check</th><th>Rule</th><th>Examined</th><th>Findings</th></tr>

            """
        for check in checks {
            let count: Int = check.failed + check.unknown
            let id: String = Self.escaped(check.id)
            page += "<tr><td class=\"\(check.status.rawValue)\">\(check.status.label)</td>"
            page += count > 0 ? "<td><a href=\"#\(id)\">\(id)</a></td>" : "<td>\(id)</td>"
            page += "<td>\(Self.escaped(check.title))</td><td>\(check.examined)</td><td>\(count)</td></tr>\n"
        }
        page += "</table>\n<p>Not checked: \(Self.escaped(notChecked.joined(separator: "; "))).</p>\n"
        page += findings.isEmpty ? "<h2>No findings</h2>\n" : "<h2>Findings</h2>\n"
        if omittedFindings > 0 { page += "<p>The report omits \(plural(omittedFindings, "more finding")).</p>\n" }
        for check in checks where check.failed + check.unknown > 0 {
            page +=
                "<h3 id=\"\(Self.escaped(check.id))\">\(Self.escaped(check.id)): \(Self.escaped(check.title))</h3>\n"
            for finding in findings where finding.check == check.id { page += Self.html(finding) }
        }
        return page + "</body>\n</html>\n"
    }

    private static func html(_ finding: Finding) -> String {
        let commands: String = escaped(finding.fix.commands.joined(separator: "\n"))
        return """
            <section>
            <p><span class="\(finding.status.rawValue)">\(finding.status.label), \(finding.severity.rawValue)</span>
            <b>\(escaped(finding.subject))</b></p>
            <p>Evidence: \(escaped(finding.evidence))</p>
            <p>\(finding.fix.isManual ? "Manual fix" : "Fix"): \(escaped(finding.fix.summary))</p>
            \(commands.isEmpty ? "" : "<pre>\(commands)</pre>")
            </section>

            """
    }

    private static func escaped(_ text: String) -> String {
        var result: String = ""
        for scalar in text.unicodeScalars {
            if "&<>\"'".unicodeScalars.contains(scalar) {
                result += "&#\(scalar.value);"
            } else {
                result.unicodeScalars.append(scalar)
            }
        }
        return result
    }

    private static let style: String = """
        body { font: 15px/1.45 system-ui, sans-serif; color: #1c2128; max-width: 64rem; margin: 2rem auto;
          padding: 0 1rem; overflow-wrap: break-word }
        table { border-collapse: collapse; width: 100% }
        th, td { text-align: left; padding: .3rem .6rem; border-bottom: 1px solid #d8dee4 }
        section { border: 1px solid #d8dee4; border-radius: 6px; padding: .4rem .9rem; margin: .6rem 0;
          break-inside: avoid }
        section p { margin: .3rem 0 }
        pre { background: #f3f5f7; padding: .5rem; white-space: pre-wrap }
        .failed, .unknown, .passed { font-weight: 600 }
        .failed { color: #b3261e } .unknown { color: #8a5a00 } .passed { color: #1a7f37 }
        .not_applicable { color: #59636e; white-space: nowrap }
        """
}
