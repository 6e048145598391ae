// SPDX-License-Identifier: Apache-2.0
package import BaseText
package import Model

extension ServedModelDefinition {
    /// The definition that results in this service: the inverse of `service()`.
    /// - Returns: nil if the service is no model, or if no definition results in its command.
    package init?(_ spec: ServiceSpec) {
        guard let label = ServedModelLabel(spec) else { return nil }
        self.init()
        (name, runtime, image, replicas) = (spec.name, label.runtime, spec.image, spec.replicas)
        (file, fetch, context, order) = (label.file, label.fetch, label.context, spec.update?.order)
        if let named = label.volume, named.hasPrefix("model-") {
            weights = String(named.dropFirst(6))
        } else {
            volume = label.volume
        }
        (cpuMillis, memoryBytes) = (spec.resources.cpuMillis, spec.resources.memoryBytes)
        gpus = spec.resources.reservedDevices?.first?.count
        devices = spec.options?.devices?.map(\.source) ?? []
        loadMilliseconds = spec.health?.startPeriodMilliseconds ?? loadMilliseconds
        environment = spec.environment
        for secret in spec.secrets ?? [] { if let variable = secret.variable { secrets[variable] = secret.name } }
        let isCustom: Bool = runtime == ServedModelRuntime.custom
        for mounted in spec.mounts {
            guard case .volume(let source) = mounted.source else { continue }
            if source == label.volume, isCustom { mount = mounted.target }
            if source != label.volume, fetch != nil, !isCustom { cache = cache ?? source }
        }
        if isCustom {
            (port, called) = (Int(label.port), label.called == name ? nil : label.called)
            if case .http(let path, _, _, _)? = spec.health?.probe { health = path }
        }
        // The runtime's own words come first. The fewest further arguments that give the same command are the user's.
        let words: [String] = spec.command ?? []
        var split: Int = words.count
        repeat {
            guard split >= 0 else { return nil }
            arguments = Array(words[split...])
            if isCustom { command = split == 0 ? nil : Array(words[..<split]) }
            split -= 1
        } while (try? service())?.command ?? [] != words
        // A variable that `context` or `cpus` sets would override a later change of that key.
        let all: [String: String] = environment
        for key in all.keys.sorted() {
            environment[key] = nil
            let without: ServiceSpec? = try? service()
            if without?.environment != all || without?.command ?? [] != words { environment[key] = all[key] }
        }
    }

    /// The content of a file that `ModelServeFile` reads.
    package var fileContent: JSONValue {
        func object(_ members: [String: JSONValue?]) -> JSONValue? {
            let present: [String: JSONValue] = members.compactMapValues(\.self)
            return present.isEmpty ? nil : .object(present)
        }
        func text(_ value: String?) -> JSONValue? { value.map { .text($0) } }
        func number(_ value: Int?) -> JSONValue? { value.map { .integer(Int64($0)) } }
        func list(_ values: [String]) -> JSONValue? { values.isEmpty ? nil : .array(values.map { .text($0) }) }
        let memory: String? = memoryBytes.map { $0 % (1 << 20) == 0 ? "\($0 >> 20)m" : "\($0)b" }
        let cpus: JSONValue? = cpuMillis.map { $0 % 1000 == 0 ? .integer(Int64($0 / 1000)) : .real(Double($0) / 1000) }
        let members: [String: JSONValue?] = [
            "name": text(name), "runtime": text(runtime), "image": text(image), "weights": text(weights),
            "volume": text(volume), "fetch": text(fetch), "file": text(file), "cache": text(cache),
            "context": number(context), "replicas": number(replicas), "order": text(order?.rawValue),
            "load_time": text(DurationText.text(milliseconds: loadMilliseconds)), "devices": list(devices),
            "resources": object(["cpus": cpus, "memory": text(memory), "gpus": number(gpus)]),
            "env": object(environment.mapValues(text)), "secrets": object(secrets.mapValues(text)),
            "arguments": list(arguments), "command": list(command ?? []), "port": number(port), "health": text(health),
            "mount": text(mount), "called": text(called),
        ]
        return object(members) ?? .null
    }
}
