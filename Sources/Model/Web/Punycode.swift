// SPDX-License-Identifier: Apache-2.0

/// The ASCII form of an international domain (RFC 3492).
enum Punycode {
    /// - Returns: nil if the domain is too long, or has characters that a browser would first normalise.
    static func domain(_ domain: String) -> String? {
        guard domain.unicodeScalars.count <= 253,
            !domain.unicodeScalars.contains(where: { $0.properties.changesWhenNFKCCaseFolded && $0 != "ß" }),
            !domain.unicodeScalars.contains(where: { (0x300...0x36f).contains($0.value) })
        else { return nil }
        return domain.split(separator: ".").map { label($0.unicodeScalars.map { Int($0.value) }) }
            .joined(separator: ".")
    }

    private static func label(_ points: [Int]) -> String {
        let digits: [UInt8] = Array("abcdefghijklmnopqrstuvwxyz0123456789".utf8)
        var bytes: [UInt8] = points.filter { $0 < 128 }.map(UInt8.init)
        let ascii: Int = bytes.count
        if ascii == points.count { return String(decoding: bytes, as: UTF8.self) }
        if ascii > 0 { bytes.append(UInt8(ascii: "-")) }
        var (done, last, delta, bias): (Int, Int, Int, Int) = (ascii, 128, 0, 72)
        for next in Set(points).sorted() where next >= 128 {
            delta += (next - last) * (done + 1)
            for point in points {
                if point < next { delta += 1 }
                guard point == next else { continue }
                var rest: Int = delta
                for step in 1... {
                    let threshold: Int = min(max(36 * step - bias, 1), 26)
                    if rest < threshold { break }
                    bytes.append(digits[threshold + (rest - threshold) % (36 - threshold)])
                    rest = (rest - threshold) / (36 - threshold)
                }
                bytes.append(digits[rest])
                bias = adaptedBias(delta / (done == ascii ? 700 : 2), count: done + 1)
                (delta, done) = (0, done + 1)
            }
            (delta, last) = (delta + 1, next + 1)
        }
        return "xn--" + String(decoding: bytes, as: UTF8.self)
    }

    private static func adaptedBias(_ damped: Int, count: Int) -> Int {
        var (delta, bias): (Int, Int) = (damped + damped / count, 0)
        while delta > 455 { (delta, bias) = (delta / 35, bias + 36) }
        return bias + 36 * delta / (delta + 38)
    }
}
