// SPDX-License-Identifier: Apache-2.0
internal import Compose

/// Amounts as Kubernetes writes them: `500m`, `1.5`, `64Mi`, `1G`, `1e3`.
enum KubeQuantity {
    private static let units: [String: Double] = [
        "": 1, "n": 1e-9, "u": 1e-6, "m": 1e-3, "k": 1e3, "M": 1e6, "G": 1e9, "T": 1e12, "P": 1e15, "E": 1e18,
        "Ki": 1024, "Mi": 1_048_576, "Gi": 1_073_741_824, "Ti": 1_099_511_627_776, "Pi": 1_125_899_906_842_624,
        "Ei": 1_152_921_504_606_846_976,
    ]

    /// Nil for what is none, and what is below zero.
    static func value(_ value: Value) -> Double? {
        switch value.content {
        case .integer(let number): number < 0 ? nil : Double(number)
        case .number(let number): number.isFinite && number >= 0 ? number : nil
        case .text(let text), .plain(let text): self.value(text)
        default: nil
        }
    }

    static func value(_ text: String) -> Double? {
        func number(_ text: Substring) -> Double? {
            guard text.first?.isNumber == true || text.first == "." || text.first == "+" else { return nil }
            return text.allSatisfy({ $0.isASCII && ($0.isNumber || ".+-eE".contains($0)) }) ? Double(text) : nil
        }
        let unit = text.reversed().prefix { $0.isLetter }.reversed()
        let amount =
            number(text[...])
            ?? units[String(unit)].flatMap { scale in
                number(text.dropLast(unit.count)).map { $0 * scale }
            }
        return amount.flatMap { $0.isFinite && $0 < 9e18 ? $0 : nil }
    }

    /// Ignores the error of binary fractions, which makes 700 times 0.001 times 1000 a little more than 700.
    static func roundedUp(_ amount: Double) -> Int64 {
        let nearest = amount.rounded()
        return Int64(min(9e18, abs(amount - nearest) <= 4 * amount.ulp ? nearest : amount.rounded(.up)))
    }

    /// Bytes, or whatever is counted, rounded up.
    static func whole(_ node: KubeNode?) -> Int64? { node.flatMap { value($0.value) }.map(roundedUp) }

    /// Thousandths of a core.
    static func millis(_ node: KubeNode?) -> Int? {
        node.flatMap { value($0.value) }.flatMap { $0 < 1e9 ? Int(roundedUp($0 * 1000)) : nil }
    }
}
