// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Ports at which Services were asked and no container listens. A name leads to the container itself here, so that what asks it has
/// to name the container's own port.
struct KubeAddresses: Sendable {
    private struct Port: Sendable {
        var namespace: String?
        var name: String
        var asked: Int
        var real: UInt16
    }

    private var ports: [Port] = []

    mutating func add(_ names: [String], in namespace: String?, port asked: Int, leadsTo real: UInt16) {
        ports += names.map { Port(namespace: namespace, name: $0, asked: asked, real: real) }
    }

    /// Puts right what variables and words of a command say.
    /// - Returns: what was changed, `api:80`, and into what.
    func correct(_ spec: inout ServiceSpec, in namespace: String?) -> [(from: String, into: String)] {
        var changes: [(from: String, into: String)] = []
        for port in ports where port.namespace == namespace {
            func correct(_ text: String) -> String {
                let found = Self.correct(text, port)
                if found != text { changes.append(("\(port.name):\(port.asked)", "\(port.name):\(port.real)")) }
                return found
            }
            spec.environment = spec.environment.mapValues(correct)
            spec.command = spec.command.map { $0.map(correct) }
            spec.entrypoint = spec.entrypoint.map { $0.map(correct) }
        }
        for (index, var other) in spec.otherContainers.enumerated() {
            changes += correct(&other.spec, in: namespace)
            spec.pod?.containers?[index] = other
        }
        return changes
    }

    /// The same for a text by itself.
    func corrected(_ text: String, in namespace: String?) -> String {
        ports.filter { $0.namespace == namespace }.reduce(text) { Self.correct($0, $1) }
    }

    /// `api:80`, and `http://api` where 80 is meant.
    private static func correct(_ text: String, _ port: Port) -> String {
        func isOfName(_ character: Character?) -> Bool {
            character.map { $0.isLetter || $0.isNumber || "-._".contains($0) } ?? false
        }
        let scheme = [80: "http://", 443: "https://"][port.asked]
        var result = "", rest = text[...]
        while let range = rest.firstRange(of: port.name) {
            let before = text[..<range.lowerBound], after = rest[range.upperBound...]
            result += rest[..<range.upperBound]
            rest = after
            guard !isOfName(before.last) else { continue }
            if after.hasPrefix(":\(port.asked)"), after.dropFirst("\(port.asked)".count + 1).first?.isNumber != true {
                result += ":\(port.real)"
                rest = after.dropFirst("\(port.asked)".count + 1)
            } else if let scheme, before.hasSuffix(scheme), after.first != ":", !isOfName(after.first) {
                result += ":\(port.real)"
            }
        }
        return result + rest
    }
}
