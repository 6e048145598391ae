// SPDX-License-Identifier: Apache-2.0

/// Puts what a later file says over what an earlier one said. Both are in the long form.
///
/// Maps merge by key and lists are appended; what is the same entry of a list counts once. Null changes nothing, but for the keys
/// that take the place of everything: `command`, `entrypoint` and `healthcheck.test`.
enum Merge {
    @inline(never) static func merge(_ base: Value, with over: Value, as shape: Shape, replaces: Bool = false) -> Value
    {
        if over.tag != .none || base.tag == .reset { return over }
        if over.isNull { return replaces ? over : base }
        if base.isNull { return over }
        switch shape {
        case .keys(let keys), .short(let keys, _): return fields(base, over, keys)
        case .driven(let keys):
            let drivers = (base["driver"], over["driver"])
            return drivers.0 == nil || drivers.1 == nil || drivers.0 == drivers.1 ? fields(base, over, keys) : over
        case .limit: return maps(base, over) { _ in .integer }
        case .map(let shape), .names(let shape, _): return maps(base, over) { _ in shape }
        case .pairs, .contexts: return maps(base, over, replacing: true) { _ in .text }
        case .list(_, let sameness), .oneOrMore(_, let sameness): return lists(base, over, sameness)
        case .ports: return lists(base, over, .port)
        case .hosts, .gpus: return lists(base, over, .equal)
        case .anything:
            return base.map != nil ? maps(base, over) { _ in .anything } : lists(base, over, .equal)
        case .text, .flag, .integer, .count, .number, .bytes, .duration, .mode, .path, .context, .external, .command,
            .test:
            return over
        }
    }

    /// An environment that sets its routes must not lose the migration or the database beside them. So each key of its
    /// `x-hivemind` replaces only that key.
    static func keepingExtensions(of base: Value, in over: Value) -> Value {
        let key: String = "x-hivemind"
        var result: Value = over
        if let old: Value = base[key], let new: Value = over[key], new.tag == .none {
            result[key: key] = maps(old, new, replacing: true) { _ in .text }
        }
        for section in ["services", "volumes"] {
            for (name, entry) in over[section]?.map?.entries ?? [] where entry.tag == .none && entry[key] != nil {
                guard let old: Value = base[section]?[name] else { continue }
                result[key: section]?[key: name] = keepingExtensions(of: old, in: entry)
            }
        }
        return result
    }

    private static func fields(_ base: Value, _ over: Value, _ keys: Keys) -> Value {
        guard var map = base.map, let other = over.map else { return over }
        for (name, value) in other.entries {
            // What begins with `x-` is not understood, so it is not merged either.
            guard let earlier = map[name], !name.hasPrefix("x-") else {
                map[name] = value
                continue
            }
            let field = keys[name]
            map[name] = merge(
                earlier, with: value, as: field?.shape ?? .anything, replaces: field?.replaces ?? false)
        }
        return Value(.map(map), at: over.place, tag: base.tag)
    }

    private static func maps(
        _ base: Value, _ over: Value, replacing: Bool = false, _ shape: (String) -> Shape
    ) -> Value {
        guard var map = base.map, let other = over.map else { return over }
        for (name, value) in other.entries {
            map[name] = map[name].map { merge($0, with: value, as: shape(name), replaces: replacing) } ?? value
        }
        return Value(.map(map), at: over.place, tag: base.tag)
    }

    private static func lists(_ base: Value, _ over: Value, _ sameness: Sameness) -> Value {
        guard let list = base.list, let other = over.list else { return over }
        return Value(.list(sameness.unique(list + other)), at: over.place, tag: base.tag)
    }
}

extension Value {
    /// Without what `!reset` took away, and without the tags: there is nothing left for them to change.
    var settled: Value { changedBySettling ?? self }

    /// Nil when there is nothing to change, as nearly always.
    private var changedBySettling: Value? {
        @inline(never) get {
            var changed: Content?
            switch content {
            case .map(let map):
                var entries: [Mapping.Entry]?
                for (index, (key, value)) in map.entries.enumerated() {
                    let settled = value.changedBySettling
                    if entries == nil, value.tag == .reset || settled != nil { entries = Array(map.entries[..<index]) }
                    if value.tag != .reset { entries?.append((key, settled ?? value)) }
                }
                changed = entries.map { .map(Mapping($0)) }
            case .list(let list):
                // Once for each element: a second visit would double the time at each level.
                let settled = list.map { $0.changedBySettling }
                if settled.contains(where: { $0 != nil }) { changed = .list(zip(settled, list).map { $0 ?? $1 }) }
            default: break
            }
            return changed == nil && tag == .none ? nil : Value(changed ?? content, at: place)
        }
    }
}
