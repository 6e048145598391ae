// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

extension Row {
    func text(_ column: String) -> String { self[column] }
    func optionalText(_ column: String) -> String? { self[column] }
    func integer(_ column: String) -> Int { self[column] }
    func optionalInteger(_ column: String) -> Int? { self[column] }
    func time(_ column: String) -> Timestamp { Timestamp(milliseconds: self[column]) }
    func optionalTime(_ column: String) -> Timestamp? { (self[column] as Int64?).map(Timestamp.init(milliseconds:)) }
    func index(_ column: String) -> UInt64 { UInt64(bitPattern: self[column] as Int64) }
    func flag(_ column: String) -> Bool { (self[column] as Int) != 0 }

    var reason: Reason? {
        guard let code = optionalText("reason_code") else { return nil }
        let advice: Hint? = optionalText("reason_hint").map { Hint(text: $0, actions: actions("reason_actions")) }
        return Reason(
            Reason.Code(rawValue: code) ?? .internal, optionalText("reason_message") ?? "", advice: advice,
            cause: optionalText("reason_cause").map(Problem.Cause.init(rawValue:)),
            subject: optionalText("reason_subject"))
    }
}

/// A stored value no longer fits its type: the file was changed by hand or by another version.
struct CorruptRow: Error, CustomStringConvertible {
    var description: String
    init(_ table: String, _ value: String) { description = "cannot read a row of state table \(table): \(value)" }
}

func encodeText(_ value: some Encodable) throws -> String { String(decoding: try JSON.encode(value), as: UTF8.self) }
