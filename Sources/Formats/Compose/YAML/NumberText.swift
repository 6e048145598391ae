// SPDX-License-Identifier: Apache-2.0

/// Numbers with a fraction as Go writes them, so that what is printed compares.
enum NumberText {
    /// As in text: an exponent from a million on and below 0.0001.
    static func general(_ number: Double) -> String {
        if number.isNaN { return "NaN" }
        if number.isInfinite { return number > 0 ? "+Inf" : "-Inf" }
        return write(number.description, exponentBelow: -4, from: 6)
    }

    /// As in JSON: an exponent from 1e21 on and below 0.000001. Cores and ratios have the digits of 32 bits.
    static func json(_ number: Double) -> String {
        let short = Float(number)
        return write(
            Double(short) == number || abs(number) < 1e6 ? short.description : number.description, exponentBelow: -6,
            from: 21)
    }

    /// - Parameter description: the shortest digits that give the number back, as Swift writes them.
    private static func write(_ description: String, exponentBelow least: Int, from most: Int) -> String {
        let isNegative = description.hasPrefix("-")
        let parts = description.drop { $0 == "-" }.split(separator: "e", maxSplits: 1)
        let mantissa = parts[0].split(separator: ".", maxSplits: 1)
        let fraction = mantissa.count > 1 && mantissa[1] != "0" ? mantissa[1] : ""
        let whole = mantissa[0]
        // The digits, and how many of them stand before the point.
        let digits = Array((whole + fraction).drop { $0 == "0" })
        guard !digits.isEmpty else { return "0" }
        let leadingZeros = (whole + fraction).count - digits.count
        let point = whole.count - leadingZeros + (parts.count > 1 ? Int(parts[1]) ?? 0 : 0)
        let significant = String(digits).trimmingZeros
        let text: String
        if point - 1 < least || point > most {
            let rest = significant.dropFirst()
            let exponent = abs(point - 1)
            text =
                "\(significant.prefix(1))\(rest.isEmpty ? "" : ".\(rest)")e\(point > 0 ? "+" : "-")\(exponent < 10 ? "0" : "")\(exponent)"
        } else if point <= 0 {
            text = "0." + String(repeating: "0", count: -point) + significant
        } else if significant.count <= point {
            text = significant + String(repeating: "0", count: point - significant.count)
        } else {
            text = "\(significant.prefix(point)).\(significant.dropFirst(point))"
        }
        return isNegative ? "-" + text : text
    }
}

extension String {
    fileprivate var trimmingZeros: String {
        var text = self
        while text.last == "0" { text.removeLast() }
        return text
    }
}
