// SPDX-License-Identifier: Apache-2.0
package import Compose
internal import FoundationEssentials
internal import Idioms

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
    /// Keys that mix random parts with settings, and whose previous random parts cannot be found.
    package private(set) var conflicts: [Key] = []
    private var replacements: [(new: String, old: String)] = []
    /// The previous random words by the new ones.
    private var words: [[UInt8]: [UInt8]] = [:]

    /// The texts of a random key in both renderings and in the previous revision.
    private struct Entry {
        var key: Key
        var isBase64: Bool
        var new: String
        var twin: String
        var old: [UInt8]

        func plain(_ text: String) -> [UInt8] { HelmRandomValues.plain(text, isBase64: isBase64) }
    }

    /// - Parameter keeps: false reports every random value as changed.
    package init(_ first: [Value], _ second: [Value], previous: [Value], namespace: String, keeps: Bool) {
        let twins: [[String]: Value] = Self.index(second, namespace)
        let olds: [[String]: Value] = Self.index(previous, namespace)
        var entries: [Entry] = []
        for (id, document) in Self.index(first, namespace).sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            guard let twin: Value = twins[id], twin != document else { continue }
            guard id[0] == "Secret" else {
                guard olds[id] != nil, let path: String = Self.difference(document, twin) else { continue }
                changed.append("\(id[0])/\(id[2]): \(path.dropFirst())")
                continue
            }
            for section in ["data", "stringData"] {
                for (name, value) in document[section]?.map?.entries ?? [] where value != twin[section]?[name] {
                    let plain: String? = olds[id]?["stringData"]?[name]?.text
                    entries.append(
                        Entry(
                            key: Key(namespace: id[1], secret: id[2], key: name), isBase64: section == "data",
                            new: value.text ?? "", twin: twin[section]?[name]?.text ?? "",
                            old: Self.plain(plain ?? olds[id]?["data"]?[name]?.text ?? "", isBase64: plain == nil)))
                }
            }
        }
        // A key that is only a password comes before the longer ones that may contain it.
        for entry in entries.filter({ !$0.old.isEmpty }).sorted(by: { $0.plain($0.new).count < $1.plain($1.new).count })
        {
            if keeps { keep(entry) } else { changed.append("Secret/\(entry.key.secret): \(entry.key.key)") }
        }
        kept.sort { $0.text < $1.text }
        for entry in entries where entry.old.isEmpty {
            added.append(entry.key)
            guard entry.isBase64, Self.isReplaceable(entry.new, "") else { continue }
            let value: [UInt8] = HelmSecretMerge.replacing(words, in: entry.plain(entry.new))
            replacements.append((entry.new, Data(value).base64EncodedString()))
        }
    }

    /// Puts the previous values back, also where the chart repeats them outside their Secret.
    package func restore(in text: String) -> String {
        var bytes: [UInt8] = Array(text.utf8)
        for (new, old) in replacements.sorted(by: { $0.new.utf8.count > $1.new.utf8.count }) {
            bytes.replace(Array(new.utf8), with: Array(old.utf8))
        }
        return String(utf8: bytes)
    }

    private mutating func keep(_ entry: Entry) {
        guard
            let merge = HelmSecretMerge(
                entry.plain(entry.new), twin: entry.plain(entry.twin), old: entry.old, known: words)
        else { return conflicts.append(entry.key) }
        let pairs: [(new: String, old: String)] = merge.kept.map {
            (String(utf8: $0.key), String(utf8: $0.value))
        }
        let usable: [(new: String, old: String)] = pairs.filter { Self.isReplaceable($0.new, $0.old) }
        let isWhole: Bool = entry.isBase64 ? Self.isReplaceable(entry.new, "") : usable.count == pairs.count
        if entry.isBase64, isWhole { replacements.append((entry.new, Data(merge.value).base64EncodedString())) }
        replacements += usable
        words.merge(merge.kept) { first, _ in first }
        if isWhole, !pairs.isEmpty { kept.append(entry.key) }
        if !isWhole || merge.hasNewHash { changed.append("Secret/\(entry.key.secret): \(entry.key.key)") }
    }

    private static func plain(_ text: String, isBase64: Bool) -> [UInt8] {
        isBase64 ? Array(Data(base64Encoded: text.filter { !$0.isWhitespace }) ?? Data()) : Array(text.utf8)
    }

    /// Only such a text means the same in every YAML style.
    private static func isReplaceable(_ new: String, _ old: String) -> Bool {
        new.utf8.count >= lengthMin
            && (new + old).allSatisfy { $0.isASCIIAlphanumeric(or: "+/=-_") }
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
