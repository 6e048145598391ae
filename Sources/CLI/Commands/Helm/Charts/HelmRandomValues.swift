// SPDX-License-Identifier: Apache-2.0
package import Compose
internal import FoundationEssentials

/// The values that a chart generates at random: those that differ between two renderings of the same input.
package struct HelmRandomValues: Sendable {
    /// One key of a Secret.
    package struct Key: Hashable, Sendable {
        package var namespace: String
        package var secret: String
        package var key: String

        package var text: String { "\(secret).\(key)" }
    }

    /// Shorter texts also occur by chance, so they are not replaced.
    private static let lengthMin: Int = 8

    /// Random keys that get their previous value back.
    package private(set) var kept: [Key] = []
    /// Random keys that the previous revision did not have.
    package private(set) var added: [Key] = []
    /// Random values that differ from the previous revision's and cannot be kept, as `Kind/name: path`.
    package private(set) var changed: [String] = []
    private var replacements: [(new: String, old: String)] = []

    /// - Parameter keeps: false reports every random value as changed.
    package init(_ first: [Value], _ second: [Value], previous: [Value], namespace: String, keeps: Bool) {
        let twins: [[String]: Value] = Self.index(second, namespace)
        let olds: [[String]: Value] = Self.index(previous, namespace)
        for (id, document) in Self.index(first, namespace).sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            guard let twin: Value = twins[id], twin != document else { continue }
            guard id[0] == "Secret" else {
                guard olds[id] != nil, let path: String = Self.difference(document, twin) else { continue }
                changed.append("\(id[0])/\(id[2]): \(path.dropFirst())")
                continue
            }
            for section in ["data", "stringData"] {
                for (name, value) in document[section]?.map?.entries ?? [] where value != twin[section]?[name] {
                    let key: Key = Key(namespace: id[1], secret: id[2], key: name)
                    guard let old: String = olds[id]?[section]?[name]?.text, !old.isEmpty else {
                        added.append(key)
                        continue
                    }
                    if keeps, keep(old, insteadOf: value.text ?? "", isBase64: section == "data") {
                        kept.append(key)
                    } else {
                        changed.append("Secret/\(id[2]): \(name)")
                    }
                }
            }
        }
    }

    /// Puts the previous values back, also where the chart repeats them outside their Secret.
    package func restore(in text: String) -> String {
        var bytes: [UInt8] = Array(text.utf8)
        for (new, old) in replacements.sorted(by: { $0.new.utf8.count > $1.new.utf8.count }) {
            bytes.replace(Array(new.utf8), with: Array(old.utf8))
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private mutating func keep(_ old: String, insteadOf new: String, isBase64: Bool) -> Bool {
        func plain(_ text: String) -> String {
            isBase64 ? String(decoding: Data(base64Encoded: text) ?? Data(), as: UTF8.self) : text
        }
        // Only such a text means the same in every YAML style.
        func isReplaceable(_ new: String, _ old: String) -> Bool {
            new.utf8.count >= Self.lengthMin
                && (new + old).allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "+/=-_".contains($0)) }
        }
        let (plainNew, plainOld): (String, String) = (plain(new), plain(old))
        // A bcrypt hash has a random salt, but the password behind it may have been changed on purpose.
        guard !plainNew.contains("$2a$"), isReplaceable(new, old) else { return false }
        replacements.append((new, old))
        if isBase64, isReplaceable(plainNew, plainOld) { replacements.append((plainNew, plainOld)) }
        return true
    }

    /// By kind, namespace and name.
    private static func index(_ documents: [Value], _ namespace: String) -> [[String]: Value] {
        var found: [[String]: Value] = [:]
        for document in documents {
            guard let kind = document["kind"]?.text, let name = document["metadata"]?["name"]?.text else { continue }
            found[[kind, document["metadata"]?["namespace"]?.text ?? namespace, name]] = document
        }
        return found
    }

    /// The first path at which two values differ. Checksums in metadata are meant to change.
    private static func difference(_ one: Value, _ other: Value?) -> String? {
        guard one != other else { return nil }
        if let map: Mapping = one.map {
            for (key, value) in map.entries where key != "metadata" {
                if let rest: String = difference(value, other?[key]) { return ".\(key)\(rest)" }
            }
            return nil
        }
        guard let list: [Value] = one.list, let others: [Value] = other?.list else { return "" }
        for (index, (item, twin)) in zip(list, others).enumerated() {
            if let rest: String = difference(item, twin) { return "[\(item["name"]?.text ?? String(index))]\(rest)" }
        }
        return nil
    }
}
