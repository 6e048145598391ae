// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct ValidationTests {
    private let key = ObjectKey(name: "shop")

    private func refusal(of service: ServiceSpec) -> Problem? {
        do {
            _ = try Validation.app(AppSpec(key: key, services: [service]))
            return nil
        } catch { return error }
    }

    @Test(arguments: ["a", "web-1", "0", String(repeating: "x", count: 40)])
    func `a DNS label of at most 40 characters is a name`(text: String) throws {
        try Validation.name(text, kind: "app")
    }

    @Test(arguments: ["", "-a", "a-", "Web", "a_b", "a.b", "a/b", "ü", "a\n", String(repeating: "x", count: 41)])
    func `anything else is refused as a name`(text: String) {
        let problem = #expect(throws: Problem.self) { try Validation.name(text, kind: "app") }
        expectEqual(problem?.code, .invalidName)
        #expect(problem?.hint != nil)
        expectEqual(problem?.detail.contains("\n"), false)
    }

    @Test func `a config name may have slashes, dots and capitals but no spaces`() throws {
        try Validation.configName("Team/app_1.json")
        #expect(throws: Problem.self) { try Validation.configName("a b") }
        #expect(throws: Problem.self) { try Validation.configName("") }
        #expect(throws: Problem.self) { try Validation.configName(String(repeating: "a", count: 201)) }
    }

    @Test func `a config of more than 1 MiB is too large`() throws {
        try Validation.configData(String(repeating: "a", count: 1 << 20))
        let problem = #expect(throws: Problem.self) {
            try Validation.configData(String(repeating: "a", count: 1 << 20 + 1))
        }
        expectEqual(problem?.status, 413)
    }

    static let faults: [(String, @Sendable (inout ServiceSpec) -> Void)] = [
        ("name", { $0.name = "Web" }),
        ("image", { $0.image = "" }),
        ("image", { $0.image = "a b" }),
        ("image_digest", { $0.imageDigest = "sha256:12" }),
        ("replicas", { $0.replicas = -1 }),
        ("replicas", { $0.replicas = 1001 }),
        ("command", { $0.command = ["a\0b"] }),
        ("entrypoint", { $0.entrypoint = [""] }),
        ("environment", { $0.environment = ["A=B": "1"] }),
        ("environment", { $0.environment = ["": "1"] }),
        ("environment", { $0.environment = ["A": "\0"] }),
        ("labels", { $0.labels = ["a b": "1"] }),
        ("user", { $0.user = "a:b:c" }),
        ("user", { $0.user = "4294967296" }),
        ("working_directory", { $0.workingDirectory = "tmp" }),
        ("hostname", { $0.hostname = "a..b" }),
        ("mounts", { $0.mounts = [MountSpec(source: .volume("data"), target: "data")] }),
        ("mounts", { $0.mounts = [MountSpec(source: .volume("data"), target: "/a/../b")] }),
        ("mounts", { $0.mounts = [MountSpec(source: .volume("Data"), target: "/data")] }),
        ("mounts", { $0.mounts = [MountSpec(source: .bind("data"), target: "/data")] }),
        ("mounts", { $0.mounts = [MountSpec(source: .tmpfs(sizeBytes: 1), target: "/t")] }),
        ("mounts", { $0.mounts = [MountSpec(source: .tmpfs(sizeBytes: nil), target: "/")] }),
        ("mounts", { $0.mounts = [MountSpec(source: .bind("/srv"), target: "/proc")] }),
        (
            "mounts",
            {
                $0.mounts = [
                    MountSpec(source: .volume("a"), target: "/data"), MountSpec(source: .volume("b"), target: "/data/"),
                ]
            }
        ),
        ("ports", { $0.ports = [PortSpec(hostPort: 0, containerPort: 80)] }),
        ("ports", { $0.ports = [PortSpec(hostPort: nil, containerPort: 0)] }),
        (
            "ports",
            { $0.ports = [PortSpec(hostPort: 80, containerPort: 80), PortSpec(hostPort: 80, containerPort: 81)] }
        ),
        ("ports", { $0.ports = [PortSpec(hostPort: 80, containerPort: 80, hostAddress: IPAddress("224.0.0.1"))] }),
        (
            "ports",
            { $0.ports = [PortSpec(hostPort: 53, containerPort: 53, hostAddress: .v4(AddressRanges.nameServer))] }
        ),
        ("ports", { $0.ports = [PortSpec(hostPort: 80, containerPort: 80, hostAddress: IPAddress("ff02::1"))] }),
        ("ports", { $0.ports = [PortSpec(hostPort: 80, containerPort: 80, hostAddress: IPAddress("fe80::1"))] }),
        (
            "ports",
            { $0.ports = [PortSpec(hostPort: 80, containerPort: 80, hostAddress: IPAddress("::ffff:10.0.0.1"))] }
        ),
        ("mounts", { $0.mounts = [MountSpec(source: .volume("data"), target: "/data", mode: "700")] }),
        ("mounts", { $0.mounts = [MountSpec(source: .tmpfs(sizeBytes: nil), target: "/t", mode: "0x7")] }),
        ("resources.cpu_millis", { $0.resources.cpuMillis = 9 }),
        ("resources.memory_bytes", { $0.resources.memoryBytes = 4 << 20 - 1 }),
        ("resources.pids_max", { $0.resources.pidsMax = 0 }),
        ("resources.reserved_devices", { $0.resources.reservedDevices = [DeviceReservation(kind: "gpu", count: 1)] }),
        (
            "resources.reserved_devices",
            { $0.resources.reservedDevices = [DeviceReservation(kind: "nvidia.com/gpu", count: 0)] }
        ),
        (
            "resources.reserved_devices",
            { $0.resources.reservedDevices = [DeviceReservation(kind: "nvidia.com/gpu", count: 1, names: ["0"])] }
        ),
        (
            "resources.reserved_devices",
            { $0.resources.reservedDevices = [DeviceReservation(kind: "nvidia.com/gpu", names: ["a b"])] }
        ),
        (
            "resources.reserved_devices",
            { $0.resources.reservedDevices = Array(repeating: DeviceReservation(kind: "nvidia.com/gpu"), count: 2) }
        ),
        ("capabilities_add", { $0.capabilitiesAdd = ["FLY"] }),
        ("capabilities_drop", { $0.capabilitiesDrop = [""] }),
        ("stop_signal", { $0.stopSignal = "SIGNOT" }),
        ("options.sysctls", { $0.options = ContainerOptions(sysctls: ["vm.max_map_count": "262144"]) }),
        ("options.ulimits", { $0.options = ContainerOptions(ulimits: ["files": ResourceLimit(soft: 1, hard: 1)]) }),
        ("options.ulimits", { $0.options = ContainerOptions(ulimits: ["nofile": ResourceLimit(soft: -1, hard: 1)]) }),
        ("options.shm_size", { $0.options = ContainerOptions(shmSize: 1) }),
        ("options.log_size", { $0.options = ContainerOptions(logSize: 1) }),
        ("options.dns", { $0.options = ContainerOptions(dns: ["ns.example"]) }),
        ("options.dns", { $0.options = ContainerOptions(dns: ["0.0.0.0"]) }),
        ("options.dns", { $0.options = ContainerOptions(dns: ["::ffff:127.0.0.1"]) }),
        ("options.dns_search", { $0.options = ContainerOptions(dnsSearch: ["a b"]) }),
        ("options.dns_options", { $0.options = ContainerOptions(dnsOptions: ["a\nb"]) }),
        ("options.extra_hosts", { $0.options = ContainerOptions(extraHosts: [ExtraHost(name: "a", address: "b")]) }),
        (
            "options.extra_hosts",
            { $0.options = ContainerOptions(extraHosts: [ExtraHost(name: "a b", address: "::1")]) }
        ),
        ("options.group_add", { $0.options = ContainerOptions(groupAdd: ["a:b"]) }),
        ("identity", { $0.identity = .admin }),
        (
            "identity",
            {
                $0.identity = .viewer
                $0.mounts = [MountSpec(source: .tmpfs(sizeBytes: nil), target: "/run/hivemind")]
            }
        ),
        ("options.facts", { $0.options = ContainerOptions(facts: ["A=B": .node]) }),
        ("options.devices", { $0.options = ContainerOptions(devices: [DeviceSpec(source: "dev/null")]) }),
        (
            "options.devices",
            { $0.options = ContainerOptions(devices: [DeviceSpec(source: "/dev/a", permissions: "x")]) }
        ),
        ("aliases", { $0.aliases = ["a..b"] }),
        ("aliases", { $0.aliases = ["a b"] }),
        ("depends_on", { $0.dependsOn = [ServiceDependency(service: "none")] }),
        ("stop_timeout_milliseconds", { $0.stopTimeoutMilliseconds = Validation.stopTimeoutMillisecondsMax + 1 }),
        ("update.parallelism", { $0.update = UpdateRules(parallelism: -1) }),
        ("update.delay_milliseconds", { $0.update = UpdateRules(delayMilliseconds: 86_400_001) }),
        ("update.max_failure_permille", { $0.update = UpdateRules(maxFailurePermille: 1001) }),
        (
            "update.order",
            {
                $0.mounts = [MountSpec(source: .volume("data"), target: "/data")]
                $0.update = UpdateRules(order: .startFirst)
            }
        ),
        ("rollback", { $0.rollback = UpdateRules(failureAction: .pause) }),
    ]

    @Test(arguments: faults.indices)
    func `a fault of a service is refused with its field`(index: Int) {
        let (field, change) = Self.faults[index]
        var service = ServiceSpec(name: "web", image: "nginx")
        expectEqual(refusal(of: service), nil)
        change(&service)
        let problem = refusal(of: service)
        expectEqual(problem?.code, .invalidSpec)
        expectEqual(problem?.detail.contains("services.\(service.name).\(field): "), true, "\(problem?.detail ?? "-")")
    }

    @Test func `all faults are told at once`() {
        var service = ServiceSpec(name: "web", image: "", replicas: 2000)
        service.stopSignal = "NOPE"
        let detail = refusal(of: service)?.detail ?? ""
        for words in ["image:", "replicas: 2000", "stop_signal: `NOPE`"] { #expect(detail.contains(words)) }
    }

    @Test func `tcp and udp may publish the same number`() {
        var service = ServiceSpec(name: "dns", image: "coredns")
        service.ports = [
            PortSpec(hostPort: 53, containerPort: 53), PortSpec(hostPort: 53, containerPort: 53, protocol: .udp),
        ]
        expectEqual(refusal(of: service), nil)
    }

    @Test func `two services of an app cannot publish one port`() {
        let port = PortSpec(hostPort: 80, containerPort: 80)
        let problem = #expect(throws: Problem.self) {
            try Validation.app(
                AppSpec(
                    key: key,
                    services: [
                        ServiceSpec(name: "a", image: "x", ports: [port]),
                        ServiceSpec(name: "b", image: "x", ports: [port]),
                    ]))
        }
        expectEqual(problem?.detail.contains("`a` and `b` both publish 80/tcp"), true)
    }

    @Test func `an app has 1 to 100 services with names of their own`() {
        #expect(throws: Problem.self) { try Validation.app(AppSpec(key: key, services: [])) }
        let many = (0..<101).map { ServiceSpec(name: "s\($0)", image: "x") }
        #expect(throws: Problem.self) { try Validation.app(AppSpec(key: key, services: many)) }
        let same = [ServiceSpec(name: "a", image: "x"), ServiceSpec(name: "a", image: "y")]
        let problem = #expect(throws: Problem.self) { try Validation.app(AppSpec(key: key, services: same)) }
        expectEqual(problem?.detail.contains("two services are named `a`"), true)
    }

    @Test func `services that wait for one another are refused`() throws {
        func app(_ last: [ServiceDependency]?) throws -> AppSpec {
            var services = ["a", "b", "c"].map { ServiceSpec(name: $0, image: "x") }
            services[0].dependsOn = [ServiceDependency(service: "b"), ServiceDependency(service: "c")]
            services[1].dependsOn = [ServiceDependency(service: "c", condition: .healthy)]
            services[2].dependsOn = last
            return try Validation.app(AppSpec(key: key, services: services))
        }
        _ = try app(nil)
        let problem = #expect(throws: Problem.self) { try app([ServiceDependency(service: "a")]) }
        expectEqual(problem?.detail.contains("have a dependency cycle"), true)
        #expect(throws: Problem.self) { try app([ServiceDependency(service: "c")]) }
    }

    @Test func `spellings are made one`() throws {
        var service = ServiceSpec(name: "web", image: "nginx")
        service.capabilitiesAdd = ["net_admin", "CAP_CHOWN", "cap_net_admin"]
        service.capabilitiesDrop = ["all"]
        service.stopSignal = "quit"
        service.workingDirectory = "/srv/"
        service.mounts = [MountSpec(source: .volume("data"), target: "/data/")]
        service.resources = Resources(cpuMillis: 0, memoryBytes: 0)
        service.options = ContainerOptions(sysctls: [:], groupAdd: [], privileged: false)
        service.aliases = ["Web_Server", "web_server"]
        service.dependsOn = []
        let result = try Validation.service(service)
        expectEqual(result.options, nil)
        expectEqual(result.aliases, ["web_server"])
        expectEqual(result.dependsOn, nil)
        expectEqual(result.capabilitiesAdd, ["CAP_CHOWN", "CAP_NET_ADMIN"])
        expectEqual(result.capabilitiesDrop, ["ALL"])
        expectEqual(result.stopSignal, "SIGQUIT")
        expectEqual(result.workingDirectory, "/srv")
        expectEqual(result.mounts.first?.target, "/data")
        expectEqual(result.resources, Resources())
        try expectEqual(Validation.service(result), result)
    }

    /// The kernel counts the name, `=` and the zero at the end; who is refused by it only learns so on the node.
    @Test func `variables that Linux starts no program with are refused by name`() throws {
        func refusal(_ environment: [String: String], stack: Int64? = nil) -> String? {
            var service = ServiceSpec(name: "web", image: "nginx", environment: environment)
            if let stack {
                service.options = ContainerOptions(ulimits: ["stack": ResourceLimit(soft: stack, hard: -1)])
            }
            return self.refusal(of: service)?.detail
        }
        let longest = String(repeating: "x", count: 131_072 - "BIG=".utf8.count - 1)
        expectEqual(refusal(["BIG": longest]), nil)
        expectEqual(refusal(["BIG": longest + "x"])?.contains("`BIG` has 131072 bytes including its name"), true)
        let many = Dictionary(uniqueKeysWithValues: (10..<26).map { ("B\($0)", longest) })
        expectEqual(refusal(many)?.contains("the environment variables and the command total"), true)
        expectEqual(refusal(many, stack: -1), nil, "a program with more room for its stack takes more")
        expectEqual(refusal(["BIG": longest], stack: 65_536)?.contains("more than the Linux limit of 131072"), true)
    }

    @Test(arguments: [
        ("15", "SIGTERM"), ("term", "SIGTERM"), ("SIGRTMIN+3", "SIGRTMIN+3"), ("9", "SIGKILL"),
        ("37", "SIGRTMIN+3"), ("34", "SIGRTMIN"), ("rtmax-1", "SIGRTMIN+29"), ("64", "SIGRTMIN+30"), ("cld", "SIGCHLD"),
    ])
    func `signals are known by name and number`(text: String, name: String) {
        expectEqual(SignalName.normalised(text), name)
    }

    @Test(arguments: ["", "0", "32", "65", "SIG", "SIGRTMAX-31", "SIGRTMAX+1", "SIGRTMIN+31", "SIGRTMIN-1", "TERM "])
    func `other words are no signals`(text: String) {
        expectEqual(SignalName.normalised(text), nil)
    }
}
