// SPDX-License-Identifier: Apache-2.0
internal import BaseText
import Yams

/// Makes values of Yams' nodes: anchors and `<<` are put in, variables replaced, lines kept.
struct ValueBuilder {
    let file: String
    /// Nil: the file has no variables, and scalars are what they look like, whatever their key.
    var interpolation: Interpolation?
    var findings: Findings
    /// See `TemplateSyntax.read`.
    var mergesLists: Bool = false

    private var trail = Trail()
    /// What has an anchor is built once: uses share it, so a file that multiplies itself costs no memory.
    private var anchored: [ObjectIdentifier: (value: Value, size: Int)] = [:]
    /// Those of each anchored scalar, which count again under the key of every alias.
    private var anchoredBlanks: [ObjectIdentifier: [String]] = [:]
    /// Unset variables that there is a remark of.
    private var noted = 0

    init(file: String, interpolation: Interpolation?, findings: Findings) {
        self.file = file
        self.interpolation = interpolation
        self.findings = findings
    }

    /// - Returns: the value, and how many it consists of; nil after a fault that says that there are too many.
    @inline(never) mutating func build(_ node: Yams.Node) -> (value: Value, size: Int)? {
        let anchor = node.anchor.map { ObjectIdentifier($0) }
        if let anchor, let known = anchored[anchor] {
            findings.add(blanks: anchoredBlanks[anchor] ?? [], in: known.value.text ?? "", at: trail)
            return known
        }
        guard let built = content(of: node) else { return nil }
        if let anchor { anchored[anchor] = built }
        return built
    }

    @inline(never) private mutating func content(of node: Yams.Node) -> (value: Value, size: Int)? {
        let place = place(node)
        switch node {
        case .scalar(let scalar):
            let tag = tag(scalar.tag.rawValue, at: place)
            let content = text(scalar, at: place)
            return (Value(content, at: place, tag: tag), Value.size(of: content))
        case .sequence(let sequence):
            var list: [Value] = []
            list.reserveCapacity(sequence.count)
            var size = 1
            for (index, node) in sequence.enumerated() {
                trail.enter(index)
                defer { trail.leave() }
                guard let built = build(node) else { return nil }
                size = size &+ built.size
                if built.value.tag != .reset { list.append(built.value) }
            }
            return checked(Value(.list(list), at: place, tag: tag(sequence.tag.rawValue, at: place)), size)
        case .mapping(let mapping):
            guard let (map, size) = map(mapping) else { return nil }
            return checked(Value(.map(map), at: place, tag: tag(mapping.tag.rawValue, at: place)), size)
        case .alias: return nil  // Only in trees made by hand.
        }
    }

    /// A tree of anchors that multiplies itself ends here, before anybody walks through it.
    private mutating func checked(_ value: Value, _ size: Int) -> (value: Value, size: Int)? {
        guard size <= Documents.expandedMax else {
            findings.fail(
                .tooLarge, "the file has more than \(Documents.expandedMax) values after expanding anchors",
                at: value.place, hint: "use fewer nested anchors")
            return nil
        }
        return (value, size)
    }

    @inline(never) private mutating func map(_ mapping: Yams.Node.Mapping) -> (Mapping, size: Int)? {
        var map = Mapping()
        var merged: [Value] = []
        var size = 1
        for (keyNode, node) in mapping {
            guard case .scalar(let key) = keyNode else {
                findings.fail(.wrongType, "a key must be a string", key: trail, at: place(keyNode))
                continue
            }
            trail.enter(key.string)
            defer { trail.leave() }
            guard let built = build(node) else { return nil }
            var value = built.value
            size = size &+ built.size &+ Value.size(of: key.string)
            if key.string == "<<", key.style == .plain {
                merged.append(value)
            } else {
                value.place = place(keyNode)
                map[key.string] = value
            }
        }
        for value in merged { merge(value, into: &map) }
        return (map, size)
    }

    /// `<<`: the keys of another map, where this one does not have them. Of several maps, the first one counts.
    private mutating func merge(_ value: Value, into map: inout Mapping) {
        switch value.content {
        case .map(let other):
            for (key, value) in other.entries where map[key] == nil { map[key] = value }
        case .list(let list) where list.allSatisfy({ $0.map != nil }):
            for value in list { merge(value, into: &map) }
        case .list(let list) where mergesLists:
            for value in list { map["\(TemplateSyntax.mergedPrefix)\(map.count)"] = value }
        default:
            findings.fail(
                .wrongType, "`<<` requires a map or a list of maps", key: trail, at: value.place,
                hint: "use `<<: *name`")
        }
    }

    // MARK: Scalars

    private mutating func text(_ scalar: Yams.Node.Scalar, at place: Place) -> Value.Content {
        let written = scalar.string
        guard interpolation != nil, written.utf8.contains(UInt8(ascii: "$")) else {
            // What stands in quotes has a tag that says so.
            guard scalar.style == .plain, !scalar.tag.rawValue.hasSuffix(":str") else { return .text(written) }
            if interpolation == nil { return PlainScalar.resolve(written) }
            return switch written {
            case "", "~", "null", "Null", "NULL": .null
            default: .plain(written)
            }
        }
        do throws(Interpolation.Failure) {
            let expanded = try interpolation?.expand(written) ?? written
            noteUnset(at: place)
            let blanks: [String] = interpolation?.blanks ?? []
            findings.add(blanks: blanks, in: expanded, at: trail)
            if let anchor = scalar.anchor { anchoredBlanks[ObjectIdentifier(anchor)] = blanks }
            return .text(expanded)
        } catch {
            let hint: String? =
                switch error {
                case .required(let name, _): "set \(name) in the shell or in `.env`"
                case .tooLarge: nil
                case .invalid, .nestedTooDeeply: "use `$$` for a literal dollar sign"
                }
            findings.fail(error.code, error.message, key: trail, at: place, hint: hint)
            return .text("")
        }
    }

    private mutating func noteUnset(at place: Place) {
        let unset = interpolation?.unset ?? []
        for name in unset.dropFirst(noted) {
            findings.note(
                .unsetVariable, "environment variable `\(name)` is not set and defaults to an empty string", key: trail,
                at: place)
        }
        noted = unset.count
    }

    // MARK: Tags and places

    private mutating func tag(_ name: String, at place: Place) -> Value.Tag {
        switch name {
        case "", "!": return .none
        case _ where name.hasPrefix("tag:yaml.org"): return .none
        case "!reset": return .reset
        case "!override": return .override
        default:
            let hint =
                Suggestion.nearest(to: name, among: ["!reset", "!override"]).map { "; did you mean `\($0)`?" } ?? ""
            findings.note(.ignored, "unknown tag `\(name)` is ignored\(hint)", key: trail, at: place)
            return .none
        }
    }

    private func place(_ node: Yams.Node) -> Place { Place(file: file, line: node.mark?.line ?? 1) }
}
