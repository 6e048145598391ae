// SPDX-License-Identifier: Apache-2.0
internal import BaseText

extension Project {
    /// The project as `docker compose config --format json` writes it: same keys, same order, `$` as `$$`.
    public var canonicalJSON: String {
        var json = JSONWriter()
        json.put(Value(.map(shown), at: Place(file: "", line: 1)))
        var text = ""
        // These characters occur only inside strings. Go escapes them so that JSON is safe in HTML.
        for scalar in String(decoding: JSONWriter.indented(json.bytes), as: UTF8.self).unicodeScalars {
            switch scalar {
            case "$": text += "$$"
            case "<", ">", "&": text += "\\u00" + String(scalar.value, radix: 16)
            case "\u{2028}", "\u{2029}": text += "\\u" + String(scalar.value, radix: 16)
            default: text.unicodeScalars.append(scalar)
            }
        }
        return text
    }

    /// Services by name: a project has them in the order of its files.
    var sortedValues: Mapping {
        var top = values
        if let services = top["services"]?.map { top["services"]?.content = .map(services.sorted()) }
        return top
    }

    /// With the keys that JSON has also when nothing is said, and without notes within services.
    private var shown: Mapping {
        let nowhere = Place(file: "", line: 1)
        let (null, empty) = (Value(.null, at: nowhere), Value(.map(Mapping()), at: nowhere))
        let noCommand = Value(.map(Mapping([("command", null)])), at: nowhere)
        var top = sortedValues
        for (name, needs) in writtenNeeds {
            guard var service = top["services"]?[name] else { continue }
            service[key: "depends_on"] = nil
            service.add(["depends_on"], needs, Schema.service)
            top["services"]?[key: name] = service
        }
        top["services"]?.changeValues { service in
            service.content = .map(Mapping((service.map?.entries ?? []).filter { !$0.key.hasPrefix("x-") }))
            service.add(["command", "entrypoint"], null, Schema.service)
            if var deploy = service["deploy"] {
                deploy.add(["resources", "placement"], empty, Schema.deploy)
                service[key: "deploy"] = deploy
            }
            if var develop = service["develop"], var triggers = develop["watch"] {
                triggers.changeEntries { $0.add(["exec"], noCommand, Schema.trigger) }
                develop[key: "watch"] = triggers
                service[key: "develop"] = develop
            }
            if var mounts = service["volumes"] {
                mounts.changeEntries { $0.countMode() }
                service[key: "volumes"] = mounts
            }
            service.dropZeroLimits()
            if var build = service["build"] {
                build.dropZeroLimits()
                service[key: "build"] = build
            }
        }
        top["volumes"]?.changeValues { if $0["x-hivemind"] != nil { $0[key: "x-hivemind"] = nil } }
        top["networks"]?.changeValues { $0.add(["ipam"], empty, Schema.network) }
        return top
    }
}

extension Value {
    fileprivate mutating func changeValues(_ change: (inout Value) -> Void) {
        guard let map else { return }
        content = .map(
            map.compactMapValues { entry in
                var value = entry.value
                change(&value)
                return value
            })
    }

    /// The rights of a `tmpfs` are a number there, unlike those of secrets and configs.
    fileprivate mutating func countMode() {
        guard var options = self["tmpfs"], let text = options["mode"]?.text, let mode = Int(text, radix: 8) else {
            return
        }
        options[key: "mode"] = mode == 0 ? nil : Value(.integer(mode), at: options.place)
        self[key: "tmpfs"] = options
    }

    /// Go leaves out a limit of 0, and what is left of `core: 0` is an empty map.
    fileprivate mutating func dropZeroLimits() {
        guard var limits = self["ulimits"] else { return }
        limits.changeValues { limit in
            guard limit.integer == 0 || limit.map != nil else { return }
            let entries: [Mapping.Entry] = limit.map?.entries ?? []
            limit.content = .map(Mapping(entries.filter { $0.value.integer != 0 }))
        }
        self[key: "ulimits"] = limits
    }

    /// Adds keys where they are missing, at their places.
    fileprivate mutating func add(_ names: [String], _ value: Value, _ keys: Keys) {
        guard let map, names.contains(where: { map[$0] == nil }) else { return }
        var entries = map.entries
        for name in names where map[name] == nil {
            let position = keys.position(of: name) ?? .max
            let index = entries.firstIndex { keys.position(of: $0.key) ?? .max > position } ?? entries.endIndex
            entries.insert((name, value), at: index)
        }
        content = .map(Mapping(entries))
    }
}

extension JSONWriter {
    fileprivate mutating func put(_ value: Value) {
        switch value.content {
        case .null: put("null")
        case .bool(let bool): put(String(bool))
        case .integer(let integer): put(String(integer))
        case .number(let number) where !number.isFinite: put(quoted: NumberText.general(number))
        case .number(let number): put(NumberText.json(number))
        case .text(let text), .plain(let text): put(quoted: text)
        case .list(let list): put(array: list) { $0.put($1) }
        case .map(let map): put(object: map.entries) { $0.put($1) }
        }
    }
}
