// SPDX-License-Identifier: Apache-2.0
internal import Idioms

extension Project.Build {
    init(_ map: Mapping) {
        self.init(
            context: map.text("context") ?? "", dockerfile: map.text("dockerfile"),
            inlineDockerfile: map.text("dockerfile_inline"), arguments: map.variables("args"),
            target: map.text("target"),
            tags: map.texts("tags"), platforms: map.texts("platforms"), values: map)
    }
}

extension Project.Dependency {
    init(_ service: String, _ need: Value) {
        self.init(
            service: service, condition: need["condition"]?.text.flatMap { Condition(rawValue: $0) } ?? .started,
            restarts: need["restart"]?.bool ?? false, isRequired: need["required"]?.bool ?? true)
    }
}

extension Project.HealthCheck {
    init(_ map: Mapping) {
        let words = map.texts("test")
        let test: Test? =
            switch words.first {
            case "CMD-SHELL": .shell(words.dropFirst().joined(separator: " "))
            case "CMD": .command(Array(words.dropFirst()))
            default: nil
            }
        self.init(
            test: test, interval: map.duration("interval"), timeout: map.duration("timeout"),
            startPeriod: map.duration("start_period"), startInterval: map.duration("start_interval"),
            retries: map.integer("retries"), isDisabled: map.flag("disable") || words.first == "NONE")
    }
}

extension Project.Restart {
    /// `no`, `always`, `unless-stopped`, `on-failure` or `on-failure:3`.
    init?(_ text: String) {
        let parts = text.parts(between: ":", maxSplits: 1)
        switch parts.first {
        case "no" where parts.count == 1: self = .no
        case "always" where parts.count == 1: self = .always
        case "unless-stopped" where parts.count == 1: self = .unlessStopped
        case "on-failure":
            guard parts.count > 1 else {
                self = .onFailure(attemptsMax: nil)
                return
            }
            guard let attempts = Int(parts[1]), attempts >= 0 else { return nil }
            self = .onFailure(attemptsMax: attempts == 0 ? nil : attempts)
        default: return nil
        }
    }

    /// Without a condition the policy says only how, not whether.
    init?(_ policy: Project.Deploy.RestartPolicy) {
        switch policy.condition {
        case "any", "always": self = .always
        case "on-failure": self = .onFailure(attemptsMax: policy.attemptsMax == 0 ? nil : policy.attemptsMax)
        case "none", "no": self = .no
        case "unless-stopped": self = .unlessStopped
        default: return nil
        }
    }
}

extension Project.Port {
    init?(_ map: Mapping, _ place: Place) {
        guard let target = map.integer("target") else { return nil }
        self.init(
            target: target, published: map.text("published").flatMap { Reading.range($0) },
            hostAddress: map.text("host_ip"), kind: map.text("protocol").flatMap { Kind(rawValue: $0) } ?? .tcp,
            mode: map.text("mode") ?? "ingress", name: map.text("name"), place: place)
    }
}

extension Project.NetworkUse {
    init(_ network: String, _ map: Mapping) {
        self.init(network: network, aliases: map.texts("aliases"), values: map)
    }
}

extension Project.Device {
    init?(_ map: Mapping) {
        guard let source = map.text("source") else { return nil }
        self.init(source: source, target: map.text("target") ?? source, permissions: map.text("permissions") ?? "rwm")
    }
}

extension Project.Limit {
    init(_ value: Value) {
        let both = value.integer
        self.init(soft: both ?? value["soft"]?.integer ?? -1, hard: both ?? value["hard"]?.integer ?? -1)
    }
}

extension Project.Mount {
    init?(_ map: Mapping, _ place: Place) {
        guard let target = map.text("target") else { return nil }
        let kind = map.text("type").flatMap { Kind(rawValue: $0) } ?? .volume
        let (bind, volume) = (map["bind"], map["volume"])
        self.init(
            kind: kind, source: map.text("source"), target: target, isReadOnly: map.flag("read_only"),
            makesSource: kind == .bind && bind?["create_host_path"]?.bool != false,
            propagation: bind?["propagation"]?.text, recursion: bind?["recursive"]?.text,
            staysEmpty: volume?["nocopy"]?.bool ?? false,
            subpath: volume?["subpath"]?.text ?? map["image"]?["subpath"]?.text,
            sizeBytes: map["tmpfs"]?.map?.bytes("size"), place: place)
    }
}

extension Project.FileUse {
    /// - Parameter directory: where a relative target lies.
    init?(_ map: Mapping, directory: String) {
        guard let source = map.text("source") else { return nil }
        let target = map.text("target") ?? source
        self.init(
            source: source, target: target.hasPrefix("/") ? target : directory + target, user: map.text("uid"),
            group: map.text("gid"), mode: map.text("mode").flatMap { Int($0, radix: 8) } ?? 0o444,
            hasMode: map["mode"] != nil)
    }
}

extension Project.DeviceRequest {
    init(_ map: Mapping) {
        self.init(
            driver: map.text("driver"), count: map.integer("count"), ids: map.texts("device_ids"),
            capabilities: map.texts("capabilities"))
    }
}

extension Project.Deploy {
    init(_ map: Mapping) {
        let (resources, placement) = (map["resources"], map["placement"]?.map)
        self.init(
            mode: map.text("mode"), replicas: map.integer("replicas"), labels: map.pairs("labels"),
            limits: resources?["limits"]?.map.map(Resources.init),
            reservations: resources?["reservations"]?.map.map(Resources.init),
            restart: map["restart_policy"]?.map.map { policy in
                RestartPolicy(
                    condition: policy.text("condition"), delay: policy.duration("delay"),
                    attemptsMax: policy.integer("max_attempts"), window: policy.duration("window"))
            }, update: map["update_config"]?.map.map(Update.init),
            rollback: map["rollback_config"]?.map.map(Update.init),
            constraints: placement?.texts("constraints") ?? [],
            spreadOver: placement?.maps("preferences") { map, _ in map.text("spread") } ?? [],
            replicasPerNodeMax: placement?.integer("max_replicas_per_node"), endpointMode: map.text("endpoint_mode"),
            values: map)
    }
}

extension Project.Deploy.Resources {
    init(_ map: Mapping) {
        self.init(
            cpus: map.number("cpus"), memoryBytes: map.bytes("memory"), pidsMax: map.integer("pids"),
            devices: map.maps("devices") { map, _ in Project.DeviceRequest(map) })
    }
}

extension Project.Deploy.Update {
    init(_ map: Mapping) {
        self.init(
            parallelism: map.integer("parallelism"), delay: map.duration("delay"), monitor: map.duration("monitor"),
            failureAction: map.text("failure_action"), order: map.text("order"),
            failureRatioMax: map.number("max_failure_ratio"))
    }
}
