// SPDX-License-Identifier: Apache-2.0

extension JSONValue {
    /// Applies a JSON merge patch (RFC 7386).
    public func patched(by patch: JSONValue) -> JSONValue {
        guard case .object(let changes) = patch else { return patch }
        var result: [String: JSONValue] = if case .object(let members) = self { members } else { [:] }
        for (name, change) in changes {
            result[name] = change == .null ? nil : (result[name] ?? .null).patched(by: change)
        }
        return .object(result)
    }

    /// The merge patch that turns this value into `other`.
    public func patch(to other: JSONValue) -> JSONValue {
        guard case .object(let old) = self, case .object(let new) = other else { return other }
        var changes: [String: JSONValue] = [:]
        for name in Set(old.keys).union(new.keys) where old[name] != new[name] {
            changes[name] = (old[name] ?? .null).patch(to: new[name] ?? .null)
        }
        return .object(changes)
    }

    /// The first key with a value that `other` lacks, at any depth.
    public func firstKey(missingIn other: JSONValue) -> String? {
        switch (self, other) {
        case (.object(let mine), .object(let theirs)):
            for (key, value) in mine.sorted(by: { $0.key < $1.key }) {
                if case .null = value { continue }
                guard let counterpart = theirs[key] else { return key }
                if let inside = value.firstKey(missingIn: counterpart) { return inside }
            }
            return nil
        case (.array(let mine), .array(let theirs)):
            for (value, counterpart) in zip(mine, theirs) {
                if let inside = value.firstKey(missingIn: counterpart) { return inside }
            }
            return nil
        default: return nil
        }
    }
}
