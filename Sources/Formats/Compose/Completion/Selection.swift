// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Which services are there: those that profiles turn on, or of those the ones that were asked for, with what they depend on.
struct Selection {
    /// In the order of the files.
    private(set) var on: [String]
    private(set) var off: [String]

    init(_ services: Mapping, profiles: [String], wanted: [String]) throws(ComposeError) {
        // Who names a service turns its profiles on.
        var active = Set(profiles)
        for name in wanted {
            guard let service = services[name] else {
                let nearest = Suggestion.nearest(to: name, among: services.keys)
                throw ComposeError(
                    .missing, "service `\(name)` is not defined", key: "services",
                    hint: nearest.map { "did you mean `\($0)`?" }
                        ?? "use one of: \(services.keys.prefix(20).joined(separator: ", "))")
            }
            active.formUnion(service.texts("profiles"))
        }
        let isOn = { (service: Value) in
            let own = service.texts("profiles")
            return own.isEmpty || active.contains("*") || own.contains(where: active.contains)
        }
        on = services.entries.filter { isOn($0.value) }.map(\.key)
        if !wanted.isEmpty {
            var needed = Set<String>()
            var next = wanted
            while let name = next.popLast() {
                if needed.insert(name).inserted { next += services[name]?["depends_on"]?.map?.keys ?? [] }
            }
            on.removeAll { !needed.contains($0) }
        }
        let chosen = Set(on)
        off = services.keys.filter { !chosen.contains($0) }
    }

    /// A service without the dependencies that may be missing, and are.
    func withoutOff(_ service: Value) -> Value {
        guard let needs = service["depends_on"]?.map else { return service }
        let left = needs.compactMapValues {
            $0.value["required"]?.bool == false && off.contains($0.key) ? nil : $0.value
        }
        guard left.count < needs.count else { return service }
        var service = service
        if left.isEmpty {
            service[key: "depends_on"] = nil
        } else {
            service[key: "depends_on"]?.content = .map(left)
        }
        return service
    }
}

extension Value {
    func texts(_ key: String) -> [String] { self[key]?.list?.compactMap(\.text) ?? [] }
}
