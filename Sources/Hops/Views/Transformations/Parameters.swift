// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsModel

/// The parameters of one use of a function, as in `winsorize(p_low=5,p_high=95)`.
struct Parameters {
    var members: [Value.Member] = []

    /// Parses `name=value,...`. A value is JSON, or else text.
    static func parse(_ text: String) throws(HopsError) -> Parameters {
        var result = Parameters()
        var names: Set<String> = []
        for item in text.trimmed.isEmpty ? [] : text.splitOutsideBrackets(at: ",") {
            let parts = item.cut(at: "=")
            let name = parts.head.trimmed
            guard let value = parts.tail?.trimmed, !name.isEmpty else {
                throw HopsError(.invalid, "invalid parameter `\(item)`", hint: "write NAME=VALUE")
            }
            guard names.insert(name).inserted else { throw HopsError(.invalid, "parameter `\(name)` is given twice") }
            result.members.append(.init(name, (try? Value(json: value)) ?? .text(value)))
        }
        return result
    }

    subscript(name: String) -> Value? { Value.object(members)[name] }

    func text(_ name: String) -> String? { self[name]?.plainText }

    func number(_ name: String) throws(HopsError) -> Double? {
        guard let value = self[name] else { return nil }
        guard let number = value.double, number.isFinite else {
            throw HopsError(.invalid, "parameter `\(name)` must be a finite number")
        }
        return number
    }

    func integer(_ name: String, in range: ClosedRange<Int>) throws(HopsError) -> Int? {
        guard let value = self[name] else { return nil }
        guard let number = Int(value.plainText), range.contains(number) else {
            throw HopsError(
                .invalid, "parameter `\(name)` must be an integer from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }
}
