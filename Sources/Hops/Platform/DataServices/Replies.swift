// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

extension Value {
    /// Nil for anything but a string.
    var text: String? { if case .text(let text) = self { text } else { nil } }
    var texts: [String] { list?.compactMap(\.text) ?? [] }

    /// An object in which the member has this value. Nil removes the member.
    func setting(_ name: String, to value: Value?) -> Value {
        .object((members ?? []).filter { $0.name != name } + (value.map { [Member(name, $0)] } ?? []))
    }
}

/// An empty name would select another endpoint.
func requireName(_ name: String, of noun: String) throws {
    guard (1...2000).contains(name.utf8.count) else {
        throw HopsError(.invalid, "the name of the \(noun) must have 1 to 2000 bytes")
    }
}
