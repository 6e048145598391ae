// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Model
import Testing

@testable import HTTPAPI

/// The published schema says what the encoder writes and the rules allow.
@Suite struct AppSchemaTests {
    /// Everything that can be said of a service, once.
    private static var full: ServiceSpec {
        var spec = ServiceSpec(
            name: "web", image: "nginx", imageDigest: "sha256:\(String(repeating: "0a", count: 32))", replicas: 2,
            entrypoint: ["a"], command: ["b"], environment: ["A": "b"], user: "1:1", workingDirectory: "/w",
            hostname: "h", labels: ["a": "b"],
            mounts: [
                MountSpec(source: .volume("data-{replica}"), target: "/d", readOnly: true),
                MountSpec(source: .tmpfs(sizeBytes: 4096), target: "/t", mode: "0700"),
                MountSpec(source: .nfs(NFSExport(source: "nas:/x", options: ["soft"])), target: "/n"),
            ],
            ports: [PortSpec(hostPort: 1, containerPort: 2, mode: .host, hostAddress: IPAddress("127.0.0.1"))],
            resources: Resources(
                cpuMillis: 100, memoryBytes: 8 << 20, pidsMax: 9, reservedCpuMillis: 10, reservedMemoryBytes: 1,
                reservedDevices: [
                    DeviceReservation(kind: "nvidia.com/gpu", count: 1),
                    DeviceReservation(kind: "x.com/y", names: ["0"]),
                ]),
            restart: .onFailure, endpointMode: .dnsrr, readOnlyRoot: true, capabilitiesAdd: ["CAP_NET_ADMIN"],
            capabilitiesDrop: ["ALL"], stopSignal: "SIGTERM", stopTimeoutMilliseconds: 5)
        spec.placement = Placement(
            constraints: ["node.labels.a == b"], spread: ["rack"], tolerations: ["gpu"], maxReplicasPerNode: 1)
        (spec.imageOwner, spec.imageArchitectures) = ("team", ["arm64"])
        spec.mode = .replicated
        spec.noNewPrivileges = true
        spec.health = HealthCheck(.http(path: "/", port: 80))
        spec.attach = .pipes
        spec.secrets = [FileSpec(name: "a", target: "/a", variable: "A", version: 1)]
        spec.configs = [FileSpec(name: "a/b", target: "/b", mode: "555")]
        spec.options = ContainerOptions(
            sysctls: ["net.a": "1"], ulimits: ["nofile": ResourceLimit(soft: 1, hard: -1)], shmSize: 4096,
            extraHosts: [ExtraHost(name: "a", address: "192.0.2.1")], groupAdd: ["7"],
            devices: [DeviceSpec(source: "/dev/null")], privileged: true, initProcess: true, network: .host,
            networkOf: "db", facts: ["NODE": .node], hostProcesses: true, logSize: 1 << 20, dns: ["192.0.2.53"],
            dnsSearch: ["lan"], dnsOptions: ["ndots:2"], unconfined: [.seccomp])
        spec.aliases = ["front"]
        (spec.mounts[0].propagation, spec.mounts[0].noCopy, spec.mounts[0].flags) = (.rslave, true, ["exec"])
        var options = spec.options ?? ContainerOptions()
        (options.cpuShares, options.cpuset, options.memorySwapBytes, options.swappiness) = (2, "0", -1, 1)
        (options.oomScoreAdjustment, options.oomKillDisabled, options.ioWeight, options.nonRoot) = (1, true, 10, true)
        (options.deviceCgroupRules, options.hostNamespaces, options.ipcShareable) = (["a *:* r"], [.uts], true)
        (options.ipcOf, options.processesOf, options.macAddress) = ("db", "db", "02:00:00:00:00:01")
        var (limit, timing) = (IOLimit(device: "/dev/sda"), HealthTiming())
        (limit.weight, limit.readBytes, limit.writeBytes, limit.readOperations, limit.writeOperations) = (
            10, 1, 1, 1, 1
        )
        (timing.intervalMilliseconds, timing.timeoutMilliseconds) = (100, 10)
        (timing.retries, timing.startPeriodMilliseconds) = (1, 1)
        (options.ioLimits, options.healthTiming, options.unsetVariables, options.restartsMax) = (
            [limit], timing, ["A"], 1
        )
        spec.options = options
        spec.options?.ordinals = Ordinals(prefix: "web", start: 1)
        spec.options?.domainName = "peers"
        spec.options?.expand = ["NODE"]
        spec.options?.postStart = ["a"]
        spec.options?.preStop = ["b"]
        spec.options?.dockerSocket = DockerSocket()
        var hook = LifecycleHook(command: ["a"])
        (hook.user, hook.workingDirectory, hook.environment, hook.privileged) = ("1", "/", ["A": "b"], true)
        spec.options?.postStartHooks = [hook]
        spec.options?.preStopHooks = [hook]
        spec.automation = try? JSON.decode(ServiceAutomation.self, from: Data(automation.utf8))
        spec.routes = try? JSON.decode([DeclaredRoute].self, from: Data(routes.utf8))
        spec.discovery = ServiceDiscovery(
            headless: ["a"], unready: ["b"], ports: [.init(name: "dns", port: 53, containerPort: 5353, protocol: .udp)])
        spec.dependsOn = [ServiceDependency(service: "db", condition: .healthy, restart: true, required: false)]
        spec.networks = ["shop_back"]
        spec.confined = true
        spec.update = UpdateRules(
            parallelism: 2, delayMilliseconds: 5, order: .stopFirst, failureAction: .pause, monitorMilliseconds: 5,
            maxFailurePermille: 100, mode: .blueGreen, keepOldMilliseconds: 5)
        spec.beforeRelease = ReleaseCommand(command: ["a"], timeoutMilliseconds: 1000)
        spec.rollback = UpdateRules(parallelism: 0)
        spec.identity = .viewer
        spec.balance = .source
        spec.reloadSignal = "SIGHUP"
        var scratch = MountSpec(source: .emptyDirectory(EmptyDirectory(name: "e", isInMemory: true)), target: "/e")
        (scratch.subPath, scratch.subPathExpression) = ("a", "$(A)")
        var other = ServiceSpec(name: "prep", image: "a", mounts: [scratch], configs: spec.configs)
        other.configs?[0].owner = "0:1"
        spec.pod = PodSpec(containerName: "main", fileGroup: 1)
        spec.add(other, as: .initial)
        return spec
    }

    private static let automation = """
        {"schedules": [{"name": "a", "schedule": "@daily", "zone": "UTC", "overlap": "wait", "retries": 1,
            "window_milliseconds": 1000, "retry_pause_milliseconds": 1, "deadline_milliseconds": 1000, "user": "1",
            "command": ["a"], "entrypoint": ["b"], "working_directory": "/", "environment": {"A": "b"}}],
         "backups": [{"mount": "/d", "rule": {"schedule": "@daily", "zone": "UTC", "directory": "/b", "creates": true,
            "bucket": {"credentials": "a", "endpoint": "b", "region": "c", "cluster": true},
            "freeze": true, "keep_only": true, "test_schedule": "@daily", "before": "a", "after": "b"}}],
         "standbys": [{"mount": "/d", "every_seconds": 60, "failover": "auto", "node": "a"}],
         "no_cluster_backup": ["/d"], "auto_update": "@daily",
         "autoscale": {"min": 0, "max": 2, "cpu_percent": 1, "memory_percent": 1, "requests_per_second": 1,
            "command": ["a"], "per_replica": 1, "command_service": "a", "idle_milliseconds": 60000}}
        """

    private static let routes = """
        [{"address": "a.example", "spec": {"app": "web", "service": "web", "port": 80, "weight": 1, "https": "only",
            "shares": [{"app": "next", "service": "a", "port": 80, "weight": 1}], "certificate": "a", "users": "b",
            "strip_path": true, "redirect": "https://b.example", "maintenance": true, "timeout_milliseconds": 1000,
            "body_bytes_max": 1, "requests_per_second": 1, "allow": ["192.0.2.0/24"], "sticky": true, "http2": true,
            "balance": "service", "headers": {"A": "b"}, "proxy_protocol": true, "log_queries": true,
            "tracing": true, "trace_sample_rate": 0.5, "circuit_breaker": 5, "public": true, "compress": true,
            "forward_auth": "http://a/", "forward_auth_headers": ["A"], "response_headers": {"A": "b"}},
          "keeps_users": true, "keeps_forward_auth": true, "keeps_allow": true}]
        """

    private static let probes: [HealthCheck.Probe] = [
        .http(path: "/", port: 80), .command(["a"]), .tcp(port: 1), .disabled, .grpc(port: 1, service: "a"),
        .http(path: "/", port: 443, https: true, headers: [.init(name: "Host", value: "a")]),
    ]

    /// A reader of the words that the schema uses, which also notes the fields it saw.
    private struct Reader {
        let definitions: [String: Any]
        var seen: [String: Set<String>] = [:]

        mutating func faults(_ value: Any, _ schema: [String: Any], at path: String, in object: String = "") -> [String]
        {
            if let reference = schema["$ref"] as? String {
                let name = String(reference.dropFirst("#/$defs/".count))
                guard let target = definitions[name] as? [String: Any] else { return ["\(path): no \(name)"] }
                return faults(value, target, at: path, in: name)
            }
            if let choices = schema["anyOf"] as? [[String: Any]] {
                let all = choices.map { faults(value, $0, at: path) }
                return all.contains([]) ? [] : all.flatMap(\.self)
            }
            var found: [String] = []
            switch schema["type"] as? String {
            case "string":
                guard let text = value as? String else { return ["\(path): no text"] }
                if let words = schema["enum"] as? [String], !words.contains(text) { found.append("\(path): \(text)") }
                if let most = schema["maxLength"] as? Int, text.count > most { found.append("\(path): too long") }
                if let pattern = schema["pattern"] as? String,
                    text.range(of: pattern, options: .regularExpression) == nil
                {
                    found.append("\(path): `\(text)` is not \(pattern)")
                }
            case "integer":
                guard let number = value as? Int else { return ["\(path): no number"] }
                if let least = schema["minimum"] as? Int, number < least { found.append("\(path): \(number)") }
                if let most = schema["maximum"] as? Int, number > most { found.append("\(path): \(number)") }
            case "number": if !(value is Double) { found.append("\(path): no number") }
            case "boolean": if !(value is Bool) { found.append("\(path): no boolean") }
            case "array":
                guard let list = value as? [Any], let items = schema["items"] as? [String: Any] else {
                    return ["\(path): no list"]
                }
                for (index, item) in list.enumerated() { found += faults(item, items, at: "\(path)[\(index)]") }
            case "object":
                guard let map = value as? [String: Any] else { return ["\(path): no object"] }
                let properties = schema["properties"] as? [String: [String: Any]] ?? [:]
                for name in schema["required"] as? [String] ?? [] where map[name] == nil {
                    found.append("\(path): no \(name)")
                }
                if let choices = schema["oneOf"] as? [[String: [String]]],
                    choices.count(where: { ($0["required"] ?? []).allSatisfy { map[$0] != nil } }) != 1
                {
                    found.append("\(path): not one of several")
                }
                for (key, value) in map {
                    if let property = properties[key] ?? schema["additionalProperties"] as? [String: Any] {
                        if properties[key] != nil { seen[object, default: []].insert(key) }
                        found += faults(value, property, at: "\(path).\(key)")
                    } else {
                        found.append("\(path): \(key) is not in the schema")
                    }
                }
            default: found.append("\(path): what type is it?")
            }
            return found
        }
    }

    private static func schema() throws -> [String: Any] {
        try #require(try JSONSerialization.jsonObject(with: Data(AppSchema.document().utf8)) as? [String: Any])
    }

    private static func value(_ specs: [ServiceSpec]) throws -> Any {
        try JSONSerialization.jsonObject(with: try JSON.encode(PutAppRequest(services: specs)))
    }

    @Test func `every field of a service is in the schema, and every field of the schema is one`() throws {
        let schema = try Self.schema()
        let definitions = try #require(schema["$defs"] as? [String: [String: Any]])
        var reader = Reader(definitions: definitions)
        let specs = Self.probes.map { probe in
            var spec = Self.full
            let other = probe == .disabled ? nil : RestartProbe(probe)
            spec.health = HealthCheck(probe, separate: SeparateProbes(liveness: other, startup: other))
            return spec
        }
        expectEqual(reader.faults(try Self.value(specs), schema, at: "app"), [])
        for (name, definition) in definitions {
            let fields = Set((definition["properties"] as? [String: Any] ?? [:]).keys)
            expectEqual(reader.seen[name], fields, "\(name): \(fields.symmetricDifference(reader.seen[name] ?? []))")
        }
    }

    @Test func `the least that is taken is enough, and what is refused is out of bounds`() throws {
        let schema = try Self.schema()
        func faults(_ service: String) throws -> [String] {
            var reader = Reader(definitions: try #require(schema["$defs"] as? [String: Any]))
            let value = try JSONSerialization.jsonObject(with: Data("{\"services\":[\(service)]}".utf8))
            return reader.faults(value, schema, at: "app")
        }
        try expectEqual(faults(#"{"name": "web", "image": "nginx"}"#), [])
        let short = #"{"name": "web", "image": "nginx", "resources": {}, "ports": [{"container_port": 80}]}"#
        try expectEqual(faults(short), [])
        let spec = try JSON.decode(ServiceSpec.self, from: Data(short.utf8))
        expectEqual(spec.resources, Resources())
        expectEqual(spec.ports, [PortSpec(hostPort: nil, containerPort: 80)])
        for more in [
            #""replicas": 1001"#, #""restart": "sometimes""#, #""stop_timeout_milliseconds": -1"#, #""port": 80"#,
            #""health": {"http": {}, "tcp": {}}"#, #""ports": [{"container_port": 0, "protocol": "tcp"}]"#,
        ] {
            try expectEqual(faults("{\"name\": \"web\", \"image\": \"nginx\", \(more)}").count, 1, "\(more)")
        }
    }
}
