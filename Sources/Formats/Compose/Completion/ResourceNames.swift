// SPDX-License-Identifier: Apache-2.0

extension Completion {
    /// Leaves the networks, volumes, secrets and configs that a service or its backups use, each with its real name.
    func completeResources(_ top: inout Mapping, _ services: Mapping) {
        var used: [String: Set<String>] = [:]
        for (_, service) in services.entries {
            used["networks", default: []].formUnion(service["networks"]?.map?.keys ?? [])
            for mount in service["volumes"]?.list ?? [] where mount["type"]?.text == "volume" {
                if let source = mount["source"]?.text { used["volumes", default: []].insert(source) }
            }
            for use in (service["secrets"]?.list ?? []) + (service["build"]?["secrets"]?.list ?? []) {
                if let source = use["source"]?.text { used["secrets", default: []].insert(source) }
            }
            for (_, source) in service["x-hivemind"]?["secret_env"]?.map?.entries ?? [] {
                if let source = source.text { used["secrets", default: []].insert(source) }
            }
            for use in service["configs"]?.list ?? [] {
                if let source = use["source"]?.text { used["configs", default: []].insert(source) }
            }
            used["models", default: []].formUnion(service["models"]?.map?.keys ?? [])
        }
        let backups: [Value] =
            services.entries.compactMap { $0.value["x-hivemind"]?["backups"] }
            + (used["volumes"] ?? []).compactMap { top["volumes"]?[$0]?["x-hivemind"]?["backup"] }
        for backup in backups.flatMap({ $0.list ?? [$0] }) {
            if let source = backup["credentials"]?.text { used["secrets", default: []].insert(source) }
        }
        let schemas = [
            "networks": Schema.network, "volumes": Schema.volume, "secrets": Schema.secret, "configs": Schema.config,
        ]
        for (section, keys) in schemas {
            let names = used[section] ?? []
            let place = top[section]?.place ?? top["services"]?.place ?? Place(file: "", line: 1)
            var declared = top[section]?.map ?? Mapping()
            if section == "networks", declared["default"] == nil, names.contains("default") {
                declared["default"] = Value(.null, at: place)
            }
            let kept = declared.compactMapValues { key, value in
                names.contains(key) ? ordered(named(value, key), keys) : nil
            }
            top[section] = kept.isEmpty ? nil : Value(.map(kept.sorted()), at: place)
        }
        if let models = top["models"]?.map {
            let kept = models.compactMapValues { used["models"]?.contains($0.key) == true ? $0.value : nil }
            top["models"] = kept.isEmpty ? nil : Value(.map(kept), at: top["models"]?.place ?? Place(file: "", line: 1))
        }
    }

    private func named(_ value: Value, _ key: String) -> Value {
        var resource = Value(.map(value.map ?? Mapping()), at: value.place)
        // The old form, `external: {name: …}`.
        if let name = resource["external"]?.text {
            if resource["name"] == nil { resource[key: "name"] = Value(.text(name), at: value.place) }
            resource[key: "external"]?.content = .bool(true)
        }
        if resource["name"] == nil {
            let isExternal = resource["external"]?.bool == true
            resource[key: "name"] = Value(.text(isExternal ? key : "\(name)_\(key)"), at: value.place)
        }
        return resource
    }
}
