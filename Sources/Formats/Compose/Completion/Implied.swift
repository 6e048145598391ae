// SPDX-License-Identifier: Apache-2.0

extension Completion {
    /// A service with what Compose takes as said: dependencies that come of other keys, the network `default`, places of secrets.
    func withImplied(_ service: Value) -> Value {
        guard var map = service.map else { return service }
        let place = service.place
        func value(_ content: Value.Content) -> Value { Value(content, at: place) }

        if map["pull_policy"]?.text == "if_not_present" { map["pull_policy"]?.content = .text("missing") }
        if let build = map["build"] { map["build"] = withImplied(build: build) }
        if let environment = map["environment"]?.map {
            map["environment"]?.content = .map(filled(environment, keepsUnset: true))
        }
        if map["network_mode"] == nil, map["provider"] == nil, map["networks"]?.map?.isEmpty ?? true {
            map["networks"] = value(.map(Mapping([("default", value(.null))])))
        }
        if let scale = map["scale"], let deploy = map["deploy"], deploy.map != nil, deploy["replicas"] == nil {
            map["deploy"]?[key: "replicas"] = scale
            map["deploy"] = map["deploy"].map { ordered($0, Schema.deploy) }
        }
        let needs = dependencies(map, place)
        if !needs.isEmpty { map["depends_on"] = Value(.map(needs.sorted()), at: map["depends_on"]?.place ?? place) }
        map["volumes"]?.changeEntries { mount in
            if let target = mount["target"]?.text { mount[key: "target"]?.content = .text(PathText.clean(target)) }
            // True also when nothing is said, and therefore never said.
            if mount["bind"]?["create_host_path"]?.bool == true { mount[key: "bind"]?[key: "create_host_path"] = nil }
        }
        map["secrets"]?.changeEntries { secret in
            guard secret["target"] == nil, let source = secret["source"]?.text else { return }
            secret[key: "target"] = Value(.text("/run/secrets/\(source)"), at: secret.place)
            secret = ordered(secret, Schema.fileUse)
        }
        map["gpus"]?.changeEntries(count)
        if map["deploy"]?["resources"]?["reservations"]?["devices"] != nil {
            map["deploy"]?[key: "resources"]?[key: "reservations"]?[key: "devices"]?.changeEntries(count)
        }
        if let options = map["provider"]?["options"]?.map {
            map["provider"]?[key: "options"]?.content = .map(options.compactMapValues { listed($0.value) }.sorted())
        }
        return ordered(Value(.map(map), at: place), Schema.service)
    }

    /// Devices that are neither counted nor named are all there are.
    private func count(_ device: inout Value) {
        if device["count"] == nil, device["device_ids"] == nil {
            device[key: "count"] = Value(.integer(-1), at: device.place)
        }
        device = ordered(device, Schema.deviceRequest)
    }

    /// An option of a provider may be given several times.
    private func listed(_ option: Value) -> Value {
        var texts: [Value] = []
        for entry in option.list ?? [option] {
            texts.append(PlainScalar.text(entry.content).map { Value(.text($0), at: entry.place) } ?? entry)
        }
        return Value(.list(texts), at: option.place)
    }

    private func withImplied(build: Value) -> Value {
        var build = build
        if build["dockerfile"] == nil, build["dockerfile_inline"] == nil {
            build[key: "dockerfile"] = Value(.text("Dockerfile"), at: build.place)
        }
        if let arguments = build["args"]?.map {
            build[key: "args"]?.content = .map(filled(arguments, keepsUnset: false))
        }
        return ordered(build, Schema.build)
    }

    /// Names without a value take that of the shell or of `.env`.
    private func filled(_ pairs: Mapping, keepsUnset: Bool) -> Mapping {
        let filled = variables.filled(pairs)
        return keepsUnset ? filled : filled.compactMapValues { $0.value.isNull ? nil : $0.value }
    }

    private func dependencies(_ map: Mapping, _ place: Place) -> Mapping {
        var needs = Mapping()
        func add(_ name: String, restarts: Bool, _ cause: Value) {
            guard needs[name] == nil else { return }
            var need = Mapping([("condition", Value(.text("service_started"), at: cause.place))])
            if restarts { need["restart"] = Value(.bool(true), at: cause.place) }
            need["required"] = Value(.bool(true), at: cause.place)
            needs[name] = Value(.map(need), at: cause.place)
        }
        for (name, value) in map["depends_on"]?.map?.entries ?? [] {
            var need = value
            if need["condition"] == nil { need[key: "condition"] = Value(.text("service_started"), at: value.place) }
            if need["required"] == nil { need[key: "required"] = Value(.bool(true), at: value.place) }
            needs[name] = ordered(need, Schema.dependency)
        }
        for link in map["links"]?.list ?? [] {
            if let name = link.text?.split(separator: ":").first { add(String(name), restarts: true, link) }
        }
        for key in ["network_mode", "ipc", "pid", "uts", "cgroup"] {
            if let value = map[key], let text = value.text, text.hasPrefix("service:") {
                add(String(text.dropFirst("service:".count)), restarts: true, value)
            }
        }
        for source in map["volumes_from"]?.list ?? [] {
            guard let text = source.text, !text.hasPrefix("container:") else { continue }
            if let name = text.split(separator: ":").first { add(String(name), restarts: false, source) }
        }
        return needs
    }

    @inline(never) func ordered(_ value: Value, _ keys: Keys) -> Value {
        guard let map = value.map else { return value }
        var last = 0
        let isOrdered = map.entries.allSatisfy { entry in
            let position = keys.position(of: entry.key) ?? .max
            defer { last = position }
            return last <= position
        }
        if isOrdered { return value }
        let entries = map.entries.enumerated().sorted { one, other in
            (keys.position(of: one.element.key) ?? .max, one.offset)
                < (keys.position(of: other.element.key) ?? .max, other.offset)
        }
        return Value(.map(Mapping(entries.map(\.element))), at: value.place)
    }
}

extension Value {
    mutating func changeEntries(_ change: (inout Value) -> Void) {
        guard var list else { return }
        content = .null
        for index in list.indices { change(&list[index]) }
        content = .list(list)
    }
}
