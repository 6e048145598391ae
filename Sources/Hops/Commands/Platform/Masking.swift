// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsModel
internal import HopsPlatform

/// Masks what `Secrets.masked` does, and the values of an app's own secret variables wherever they appear.
struct Masker: Sendable {
    /// Longest first, because one value can contain another.
    private let values: [String]

    /// - Parameter description: any JSON with `environment` objects in it.
    init(for description: Value) {
        func secrets(in value: Value) -> [String] {
            let own = (value["environment"]?.members ?? []).filter { variable in
                let name = variable.name.uppercased()
                let isPath = name == "PWD" || ["_FILE", "_DIR", "_PATH"].contains(where: name.hasByteSuffix)
                return !isPath && Secrets.masked(variable.value.plainText, named: name) == Secrets.mask
            }
            let children = value.list ?? value.members?.map(\.value) ?? []
            return own.map(\.value.plainText) + children.flatMap(secrets)
        }
        // A shorter value would match ordinary text.
        values = Set(secrets(in: description)).filter { $0.utf8.count >= 4 }.sorted { $0.utf8.count > $1.utf8.count }
    }

    func masked(_ text: String) -> String { Secrets.masked(withoutValues(text)) }

    func masked(_ value: Value) -> Value { Secrets.masked(value.mappingText { text, _ in withoutValues(text) }) }

    private func withoutValues(_ text: String) -> String {
        values.reduce(text) { $0.replacingBytes($1, with: Secrets.mask) }
    }
}

extension Value {
    /// Changes each text. `change` also gets the name of the text's member.
    func mappingText(named name: String = "", _ change: (_ text: String, _ name: String) -> String) -> Value {
        switch self {
        case .text(let text): .text(change(text, name))
        case .list(let values): .list(values.map { $0.mappingText(named: name, change) })
        case .object(let members): .object(members.map { .init($0.name, $0.value.mappingText(named: $0.name, change)) })
        default: self
        }
    }
}
