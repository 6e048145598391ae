// SPDX-License-Identifier: Apache-2.0
package import Model

/// An entry of the audit log, as it is exported and sent to log targets.
package struct AuditEntry: Hashable, Codable, Sendable {
    package enum Format: String, Sendable, CaseIterable { case jsonl, csv }

    package static let csvHeader: String = "id,at,actor,what,kind,namespace,name,app,detail,times\r\n"

    /// Unique in the cluster, so a receiver can drop duplicates.
    package var id: String
    package var at: Timestamp
    package var actor: String
    package var what: String
    package var kind: String
    package var namespace: String?
    package var name: String
    package var app: String?
    package var detail: String?
    package var times: Int = 1
    /// The client's IP address, for a request to `hivemind.DOMAIN`. The CSV format has no column for it.
    package var address: String?

    package init(id: String, at: Timestamp, actor: String, what: String, kind: String, name: String) {
        self.id = id
        self.at = at
        self.actor = actor
        self.what = what
        self.kind = kind
        self.name = name
    }

    /// A record of RFC 4180.
    package var csv: String {
        let texts: [String?] = [id, at.description, actor, what, kind, namespace, name, app, detail]
        return texts.map { Self.field($0 ?? "") }.joined(separator: ",") + ",\(times)\r\n"
    }

    /// A spreadsheet runs a cell that starts with `=`, `+`, `-` or `@` as a formula; an apostrophe makes it text. Some
    /// locales split cells at `;` or a tab, so the text after those is protected too.
    package static func field(_ text: String) -> String {
        var result: String = "\""
        var startsCell: Bool = true
        for scalar in text.unicodeScalars {
            if startsCell, "=+-@\t\r＝＋－＠".unicodeScalars.contains(scalar) { result += "'" }
            if scalar == "\"" { result += "\"" }
            result.unicodeScalars.append(scalar)
            let isPadding: Bool = scalar.properties.isWhitespace || scalar == "\""
            startsCell = ";\t\r\n".unicodeScalars.contains(scalar) || (startsCell && isPadding)
        }
        return result + "\""
    }
}

/// `GET /v1/audit/retention`.
package struct AuditRetention: Hashable, Codable, Sendable {
    /// The log is complete after this time. Nil if no entry was pruned.
    package var prunedThrough: Timestamp?
    /// Nil if they were pruned without being counted.
    package var prunedEntries: Int?

    package init(prunedThrough: Timestamp?, prunedEntries: Int?) {
        self.prunedThrough = prunedThrough
        self.prunedEntries = prunedEntries
    }

    /// Nil if the log is complete.
    package var text: String? {
        guard let prunedThrough else { return nil }
        let entries: String =
            prunedEntries.map { plural($0, "older entry was", "older entries were") }
            ?? "older entries were"
        return "\(entries) already pruned: the audit log is complete only after \(prunedThrough)"
    }
}
