// SPDX-License-Identifier: Apache-2.0

/// Sizes: `512`, `64m`, `1.5 GB`, `2KiB`. Each step is 1024, whatever the unit is called; `2Gi` is none.
enum SizeText {
    private static let factors: [Character: Double] = [
        "k": 0x1p10, "m": 0x1p20, "g": 0x1p30, "t": 0x1p40, "p": 0x1p50,
    ]

    static func bytes(_ text: String) -> Int? {
        let digits = text.prefix { $0.isASCII && ($0.isNumber || $0 == ".") }
        var unit = text.dropFirst(digits.count).lowercased()
        if unit.first == " " { unit.removeFirst() }
        guard let number = Double(digits) else { return nil }
        let factor = unit.first.flatMap { factors[$0] }
        if factor != nil { unit.removeFirst() }
        guard unit.isEmpty || unit == "b" || unit == "ib" && factor != nil else { return nil }
        let bytes = number * (factor ?? 1)
        return bytes < 9e18 ? Int(bytes) : nil
    }
}
