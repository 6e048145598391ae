// SPDX-License-Identifier: Apache-2.0
internal import Idioms

extension Reading {
    /// `name:address` or `name=address` in a list, or a map of one or several. Becomes a list of `name=address`.
    mutating func hosts(_ value: Value) -> Value? {
        var hosts: [(name: String, address: String, place: Place)] = []
        if let map = value.map {
            for (name, value) in map.entries {
                trail.enter(name)
                defer { trail.leave() }
                for address in value.list ?? [value] {
                    if let text = text(address) { hosts.append((name, text, value.place)) }
                }
            }
        } else if let list = value.list {
            for entry in list {
                guard let text = text(entry) else { continue }
                guard let sign = text.firstIndex(of: "=") ?? text.firstIndex(of: ":"), sign != text.startIndex else {
                    findings.fail(
                        .invalidValue, "host entry `\(text)` has no address", key: trail, at: entry.place,
                        hint: "use the format NAME:ADDRESS")
                    continue
                }
                for address in text[text.index(after: sign)...].split(separator: ",") {
                    hosts.append((String(text[..<sign]), String(address), entry.place))
                }
            }
        } else {
            return wrong(value, "a list or a map")
        }
        let entries = hosts.map { host in
            let isBracketed = host.address.hasPrefix("[") && host.address.hasSuffix("]")
            let address = isBracketed ? host.address.dropFirst().dropLast() : host.address[...]
            return Value(.text("\(host.name)=\(address)"), at: host.place)
        }
        return changed(value, .list(Sameness.equal.unique(entries)))
    }
}

/// Whether a text is an IP address. What it means is nobody's business here.
enum IPAddressText {
    static func isValid(_ text: String) -> Bool { text.contains(":") ? isVersion6(text) : isVersion4(text[...]) }

    private static func isVersion4(_ text: Substring) -> Bool {
        let parts = text.parts(between: ".")
        return parts.count == 4
            && parts.allSatisfy { part in
                part.utf8.allSatisfy { (0x30...0x39).contains($0) } && (0...255).contains(Int(part) ?? -1)
            }
    }

    private static func isVersion6(_ text: String) -> Bool {
        let text = text.prefix { $0 != "%" }
        let halves = text.split(separator: "::", omittingEmptySubsequences: false)
        guard halves.count <= 2 else { return false }
        var groups = 0
        for half in halves where !half.isEmpty {
            let parts = half.parts(between: ":")
            for (index, part) in parts.enumerated() {
                if part.contains("."), index == parts.count - 1, isVersion4(part) {
                    groups += 2
                } else if (1...4).contains(part.count), part.allSatisfy(\.isHexDigit) {
                    groups += 1
                } else {
                    return false
                }
            }
        }
        return halves.count == 2 ? groups < 8 : groups == 8
    }
}
