// SPDX-License-Identifier: Apache-2.0

/// Puts keys in their order, takes away what says nothing, and finds keys without a value: only now is it sure that no file gives
/// them one.
struct Tidying {
    var trail = Trail()
    var findings = Findings()

    @inline(never) mutating func tidy(_ value: Value, as shape: Shape) -> Value {
        switch shape {
        case .keys(let keys), .short(let keys, _), .driven(let keys): fields(value, keys)
        case .limit: fields(value, Schema.limit)
        case .map(let shape), .names(let shape, _):
            Value(.map(entries(value, shape).sorted()), at: value.place)
        case .pairs, .contexts: Value(.map(value.map?.sorted() ?? Mapping()), at: value.place)
        case .list(let shape, _), .oneOrMore(let shape, _): list(value, shape)
        case .hosts:
            Value(.list((value.list ?? []).sorted { $0.text ?? "" < $1.text ?? "" }), at: value.place)
        default: value
        }
    }

    @inline(never) private mutating func fields(_ value: Value, _ keys: Keys) -> Value {
        guard let map = value.map else { return value }
        var found: [(position: Int, entry: Mapping.Entry)] = []
        found.reserveCapacity(map.count)
        for (name, value) in map.entries {
            trail.enter(name)
            defer { trail.leave() }
            guard let field = keys[name], let position = keys.position(of: name) else {
                // `x-…`: behind the others.
                found.append((keys.fields.count, (name, value)))
                continue
            }
            guard !value.isNull else {
                if !field.replaces, !["deploy", "develop", "pid"].contains(name) {
                    findings.fail(
                        .wrongType, "the key has no value", key: trail, at: value.place,
                        hint: "indent its value below it, or remove the key")
                }
                continue
            }
            let tidied = tidy(value, as: field.shape)
            if field.keepsZero || !tidied.saysNothing { found.append((position, (name, tidied))) }
        }
        found.sort { $0.position < $1.position }
        return Value(.map(Mapping(found.map(\.entry))), at: value.place)
    }

    @inline(never) mutating func entries(_ value: Value, _ shape: Shape) -> Mapping {
        var result = Mapping()
        for (name, value) in value.map?.entries ?? [] {
            trail.enter(name)
            defer { trail.leave() }
            result[name] = value.isNull ? value : tidy(value, as: shape)
        }
        return result
    }

    @inline(never) private mutating func list(_ value: Value, _ shape: Shape) -> Value {
        switch shape {
        case .keys, .short, .driven: break
        default: return value
        }
        var entries: [Value] = []
        for (index, entry) in (value.list ?? []).enumerated() {
            trail.enter(index)
            defer { trail.leave() }
            entries.append(tidy(entry, as: shape))
        }
        return Value(.list(entries), at: value.place)
    }
}

extension Value {
    /// What Go leaves out as empty.
    var saysNothing: Bool {
        switch content {
        case .null, .bool(false), .integer(0), .number(0), .text(""): true
        case .list(let list): list.isEmpty
        case .map(let map): map.isEmpty
        default: false
        }
    }
}
