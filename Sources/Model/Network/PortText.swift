// SPDX-License-Identifier: Apache-2.0

/// A place with a port behind it, as people write them: `shop/db:5432`, `[2001:db8::7]:53/udp`.
struct PortText {
    let place: String
    /// As it was written; nil where there is none.
    let port: String?

    /// An address of IPv6 has colons of its own: with a port behind it, it stands in brackets.
    /// - Parameter colons: of a place with a port.
    init(_ text: String, colons: Int = 1) {
        if text.hasPrefix("["), let end = text.firstIndex(of: "]") {
            let rest = text[end...].dropFirst()
            if rest.isEmpty || rest.hasPrefix(":") {
                place = String(text[..<end].dropFirst())
                port = rest.isEmpty ? nil : String(rest.dropFirst())
                return
            }
        }
        guard text.count(where: { $0 == ":" }) == colons, let colon = text.lastIndex(of: ":") else {
            (place, port) = (text, nil)
            return
        }
        (place, port) = (String(text[..<colon]), String(text[colon...].dropFirst()))
    }
}

extension HostPort {
    /// `5432` or `53/udp`; nil for what is no port.
    init?(written text: String) {
        let words = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard let number = UInt16(words[0]), number > 0, words.count <= 2,
            let kind = words.count == 1 ? .tcp : PortProtocol(rawValue: words[1])
        else { return nil }
        self.init(number, protocol: kind)
    }

    /// As it stands behind a name: `:5432`, `:53/udp`.
    var suffix: String { `protocol` == .tcp ? ":\(number)" : ":\(self)" }
}
