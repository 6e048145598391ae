// SPDX-License-Identifier: Apache-2.0
import ContainerdAPI
import Expectations
import FoundationEssentials
import Glibc
import Model
import Programs
import SwiftProtobuf
import Testing

@testable import ContainerRuntime

struct OCISpecTests {
    private static let host = HostFacts(
        capabilities: Set(Capabilities.known).subtracting(["CAP_SYS_RESOURCE"]), openFilesMax: 20_000,
        oomScoreAdjustment: -500, cgroups: CgroupFacts(isUnified: false, missing: [], limitsSwap: true))
    private static let root = OCIDocument.User(uid: 0, gid: 0, additionalGids: [0])

    private func document(
        image: ImageConfig = ImageConfig(entrypoint: ["/entry"], command: ["image"]),
        host: HostFacts = Self.host,
        mounts: [ContainerMount] = [],
        _ change: (inout ServiceSpec) -> Void = { _ in }
    ) throws -> OCIDocument {
        var service = ServiceSpec(name: "web", image: "web:1")
        change(&service)
        let container = ContainerSpec(
            id: "abc.0", task: "abc", attempt: 0, service: service, app: ObjectKey(name: "shop"), mounts: mounts,
            networkNamespace: "/run/netns/x", address: nil, nameServers: [], hostname: "web-1")
        return try OCISpec(
            container: container, image: image, user: Self.root, host: host, filesDirectory: "/data/tasks/abc.0",
            node: "n1"
        ).document()
    }

    @Test(arguments: [false, true])
    func `cgroup options reach the document as far as the cgroup version has them`(isUnified: Bool) throws {
        var host = Self.host
        (host.cgroups.isUnified, host.cgroups.weighsIO) = (isUnified, isUnified)
        var options = ContainerOptions()
        (options.cpuShares, options.cpuset, options.memorySwapBytes, options.swappiness) = (300, "0", 2 << 30, 7)
        (options.ioWeight, options.deviceCgroupRules, options.oomScoreAdjustment) = (50, ["c 189:* rw"], -900)
        options.hostNamespaces = HostNamespace.allCases
        let made = try document(host: host) { ($0.options, $0.resources.memoryBytes) = (options, 1 << 30) }
        let resources = made.linux.resources
        expectEqual(resources.cpu, .init(shares: 300, cpus: "0"))
        expectEqual(resources.memory, .init(limit: 1 << 30, swap: 2 << 30, swappiness: isUnified ? nil : 7))
        expectEqual(resources.blockIO?.weight, (isUnified ? 50 : nil))
        expectEqual(resources.devices.last, .init(allow: true, type: "c", major: 189, access: "rw"))
        expectEqual(made.linux.namespaces.map(\.type), ["mount", "pid", "network"])
        expectEqual(made.hostname, nil)
        // This host lacks the capability to go below its own score.
        expectEqual(made.process.oomScoreAdj, -500)
    }

    @Test(arguments: [-500, 0])
    func `the kernel kills background work first, then apps by what they use beyond their reservation`(own: Int) throws
    {
        var host = Self.host
        (host.oomScoreAdjustment, host.memoryBytes) = (own, 1_000 << 20)
        func score(_ change: (inout ServiceSpec) -> Void) throws -> Int {
            try document(host: host, change).process.oomScoreAdj
        }
        let plain = try score { _ in }
        expectEqual(try score { $0.isBackground = true }, 1000)
        expectEqual(try score { $0.resources.reservedMemoryBytes = 300 << 20 }, plain - 300)
        #expect(try score { $0.resources.reservedMemoryBytes = 900 << 20 } >= own)
    }

    @Test
    func `a path is on the last of the deepest mounts above it`() {
        let table = MountTable(
            text: "1 0 8:1 / / rw shared:1 - ext4 a rw\n2 1 0:2 / /no/a rw shared:2 - tmpfs a rw\n"
                + "3 2 0:3 / /no/a rw master:2 - tmpfs shared:a rw\n")
        expectEqual(table.mount(of: "/no/ab")?.isShared, true)
        expectEqual(table.mount(of: "/no/a/b")?.point, "/no/a")
        expectEqual(table.mount(of: "/no/a")?.isShared, false)
    }

    @Test
    func `entrypoint and command combine as in Docker`() throws {
        try expectEqual(document().process.args, ["/entry", "image"])
        try expectEqual(document { $0.command = ["own"] }.process.args, ["/entry", "own"])
        try expectEqual(document { $0.entrypoint = ["/other"] }.process.args, ["/other"])
        try expectEqual(
            document {
                $0.entrypoint = ["/other"]
                $0.command = ["own"]
            }.process.args, ["/other", "own"])
        #expect(throws: RuntimeError.self) { try document(image: ImageConfig()) }
    }

    @Test
    func `a container may have the node's network, or none, and a first process that clears up`() throws {
        let own = try document()
        expectEqual(own.linux.namespaces.first { $0.type == "network" }?.path, "/run/netns/x")
        let host = try document { $0.options = ContainerOptions(network: .host) }
        #expect(!host.linux.namespaces.contains { $0.type == "network" } && host.linux.sysctl.isEmpty)
        let unfiltered = try document { $0.options = ContainerOptions(unconfined: [.seccomp]) }
        expectEqual(unfiltered.linux.seccomp, nil)
        #expect(!unfiltered.linux.maskedPaths.isEmpty)
        let unmasked = try document { $0.options = ContainerOptions(unconfined: [.systempaths]) }
        #expect(unmasked.linux.seccomp != nil && unmasked.linux.maskedPaths.isEmpty)
        let watcher = try document { $0.options = ContainerOptions(hostProcesses: true) }
        #expect(own.linux.namespaces.contains { $0.type == "pid" })
        #expect(!watcher.linux.namespaces.contains { $0.type == "pid" })
        let alone = try document { $0.options = ContainerOptions(network: ContainerNetworkMode.none) }
        #expect(alone.linux.namespaces.contains { $0.type == "network" && $0.path == nil })

        var facts = Self.host
        facts.initProgram = "/usr/bin/tini-static"
        let kept = try document(host: facts) { $0.options = ContainerOptions(initProcess: true) }
        expectEqual(kept.process.args, ["/dev/init", "--", "/entry", "image"])
        expectEqual(kept.mounts.last?.source, "/usr/bin/tini-static")
        expectEqual(kept.mounts.last?.destination, "/dev/init")
        #expect(throws: RuntimeError.self) { try document { $0.options = ContainerOptions(initProcess: true) } }
    }

    @Test
    func `the service's environment wins over the image's, which wins over ours`() throws {
        let image = ImageConfig(command: ["x"], environment: ["PATH=/image", "A=1"])
        let environment = try document(image: image) { $0.environment = ["A": "2", "B": "3=4"] }.process.env
        expectEqual(environment, ["PATH=/image", "HOSTNAME=web-1", "A=2", "B=3=4"])
    }

    @Test
    func `a container with an identity is told where the API is, and may be told otherwise`() throws {
        let environment = try document {
            $0.identity = .viewer
            $0.environment = ["HIVEMIND_SOCKET": "/mine"]
        }.process.env
        #expect(environment.contains("HIVEMIND_SOCKET=/mine"))
        #expect(environment.contains("HIVEMIND_TOKEN_FILE=/run/secrets/hivemind-token"))
    }

    @Test
    func `a variable for the node has its name, not the path of its cgroup`() throws {
        var options = ContainerOptions()
        options.facts = ["NODE": .node]
        var service = ServiceSpec(name: "web", image: "web:1")
        service.options = options
        let container = ContainerSpec(
            id: "abc.0", task: "abc", attempt: 0, service: service, app: ObjectKey(name: "shop"), mounts: [],
            networkNamespace: nil, address: nil, nameServers: [], hostname: "web-1")
        let spec = OCISpec(
            container: container, image: ImageConfig(command: ["x"], environment: []), host: Self.host,
            filesDirectory: "", node: GroupPlace(node: "n1", dataDirectory: "/data").own)
        #expect(try spec.environment().contains("NODE=n1"))
    }

    @Test
    func `secrets and configs come as read-only files or variables`() throws {
        func file(_ kind: FileKind, _ spec: FileSpec, _ text: String) -> ContainerFile {
            ContainerFile(kind: kind, spec: spec, content: SecretBytes(Array(text.utf8)))
        }
        let container = ContainerSpec(
            id: "abc.0", task: "abc", attempt: 0, service: ServiceSpec(name: "web", image: "web:1"),
            app: ObjectKey(name: "shop"), mounts: [],
            files: [
                file(.secret, FileSpec(name: "a", variable: "A"), "one\n"),
                file(.config, FileSpec(name: "b", target: "/etc/hosts"), "two"),
            ], networkNamespace: nil, address: nil, nameServers: [], hostname: "web-1")
        let document = try OCISpec(
            container: container, image: ImageConfig(command: ["x"], environment: ["A=0"]), user: Self.root,
            host: Self.host, filesDirectory: "/data/tasks/abc.0", memoryDirectory: "/data/memory/abc.0", node: "n1"
        ).document()
        expectEqual(document.process.env.last, "A=one\n")
        let mount = document.mounts.filter { $0.destination == "/etc/hosts" }
        expectEqual(mount.map(\.source), ["/data/memory/abc.0/1"])
        expectEqual(mount.first?.options.contains("ro"), true)
    }

    @Test
    func `how a container wants to end stands in its document, and its profile where the host has one`() throws {
        var document = try document(image: ImageConfig(command: ["x"], stopSignal: "SIGQUIT")) {
            $0.stopTimeoutMilliseconds = 3000
        }
        expectEqual(document.annotations, ["hivemind/stop-signal": "SIGQUIT", "hivemind/stop-timeout": "3000"])
        expectEqual(ContainerHalt.signal(document.annotations ?? [:]), SIGQUIT)
        expectEqual(ContainerHalt.grace(document.annotations ?? [:]), .seconds(3))
        expectEqual(ContainerHalt.signal([:]), SIGTERM)
        expectEqual(ContainerHalt.grace([:]), .seconds(10))
        expectEqual(document.process.apparmorProfile, nil)
        var host = Self.host
        host.appArmorProfile = AppArmor.profile
        document = try self.document(host: host)
        expectEqual(document.process.apparmorProfile, "hivemind-default")
    }

    @Test
    func `new privileges are forbidden by the service or by the node`() throws {
        #expect(try !document().process.noNewPrivileges)
        #expect(try document { $0.noNewPrivileges = true }.process.noNewPrivileges)
        var host = Self.host
        host.forbidsNewPrivileges = true
        #expect(try document(host: host).process.noNewPrivileges)
    }

    @Test
    func `limits are written as the kernel takes them`() throws {
        let resources = try document {
            $0.resources = Resources(cpuMillis: 250, memoryBytes: 1 << 20, pidsMax: 9)
        }.linux.resources
        expectEqual(resources.cpu, .init(shares: 256, quota: 25_000, period: 100_000))
        expectEqual(resources.memory, .init(limit: 1 << 20, swap: 1 << 20))
        expectEqual(resources.pids, .init(limit: 9))
        let tiny = try document { $0.resources.cpuMillis = 1 }.linux.resources
        expectEqual(tiny.cpu, .init(shares: 2, quota: 1000, period: 100_000))
        var host = Self.host
        host.cgroups.limitsSwap = false
        let unswapped = try document(host: host) { $0.resources.memoryBytes = 5 }.linux.resources
        expectEqual(unswapped.memory, .init(limit: 5, swap: nil))
        host.cgroups.missing = ["memory"]
        try expectEqual(document(host: host) { $0.resources.memoryBytes = 5 }.linux.resources.memory, nil)
    }

    @Test
    func `what this process may not grant is not asked for`() throws {
        let process = try document().process
        expectEqual(process.rlimits, [.init(type: "RLIMIT_NOFILE", hard: 20_000, soft: 20_000)])
        expectEqual(process.oomScoreAdj, 0)
        expectEqual(process.capabilities.bounding, Capabilities.standard)
        #expect(throws: RuntimeError.self) { try document { $0.capabilitiesAdd = ["SYS_RESOURCE"] } }
    }

    @Test
    func `what few containers need is there, as far as this process may give it`() throws {
        var host = Self.host
        host.limitsMax = ["nofile": 20_000, "memlock": 8 << 20]
        var document = try document(host: host) {
            $0.options = ContainerOptions(
                sysctls: ["net.core.somaxconn": "1024", "net.ipv4.ip_unprivileged_port_start": "1024"],
                ulimits: [
                    "memlock": ResourceLimit(soft: -1, hard: -1), "nofile": ResourceLimit(soft: 1000, hard: 2000),
                    "core": ResourceLimit(soft: 0, hard: -1),
                ], shmSize: 1 << 28)
        }
        expectEqual(
            document.process.rlimits,
            [
                .init(type: "RLIMIT_CORE", hard: .max, soft: 0),
                .init(type: "RLIMIT_MEMLOCK", hard: 8 << 20, soft: 8 << 20),
                .init(type: "RLIMIT_NOFILE", hard: 2000, soft: 1000),
            ])
        expectEqual(document.linux.sysctl["net.core.somaxconn"], "1024")
        expectEqual(document.linux.sysctl["net.ipv4.ip_unprivileged_port_start"], "1024")
        expectEqual(document.mounts.first { $0.destination == "/dev/shm" }?.options.last, "size=268435456")
        document = try self.document { $0.options = ContainerOptions(privileged: true) }
        expectEqual(document.linux.seccomp, nil)
        #expect(document.linux.maskedPaths.isEmpty)
        expectEqual(document.process.capabilities.bounding, Self.host.capabilities.sorted())
        expectEqual(document.linux.resources.devices.last, .init(allow: true, access: "rwm"))
        expectEqual(document.mounts.first { $0.destination == "/sys" }?.options.contains("ro"), false)
    }

    @Test
    func `devices are found with their numbers, a directory stands for what is in it`() throws {
        func devices(_ devices: DeviceSpec...) throws -> [DeviceFiles.Device] {
            try DeviceFiles.of(ServiceSpec(name: "a", image: "a", options: ContainerOptions(devices: devices)))
        }
        let zero = try #require(
            try devices(DeviceSpec(source: "/dev/zero", target: "/dev/nil", permissions: "r")).first)
        expectEqual(zero.node.path, "/dev/nil")
        expectEqual(zero.node.type, "c")
        expectEqual(zero.permissions, "r")
        #expect((zero.node.major, zero.node.minor) == (1, 5))
        #expect(throws: RuntimeError.self) { try devices(DeviceSpec(source: "/dev/none")) }
        #expect(throws: RuntimeError.self) { try devices(DeviceSpec(source: "/etc/passwd")) }
        let all = try DeviceFiles.of(ServiceSpec(name: "a", image: "a", options: ContainerOptions(privileged: true)))
        #expect(all.contains { $0.node.path == "/dev/null" } && !all.contains { $0.node.path.hasPrefix("/dev/pts") })
    }

    @Test
    func `a mount of the service replaces ours and parents come first`() throws {
        let mounts = try document(
            mounts: [
                ContainerMount(kind: .bind(source: "/b"), target: "/data/deep/", readOnly: true),
                ContainerMount(kind: .tmpfs(sizeBytes: 64), target: "/data", readOnly: false),
                ContainerMount(kind: .bind(source: "/hosts"), target: "/etc/hosts", readOnly: false),
            ]).mounts
        expectEqual(mounts.filter { $0.destination == "/etc/hosts" }.map(\.source), ["/hosts"])
        expectEqual(mounts.suffix(3).map(\.destination), ["/data", "/data/deep", "/etc/hosts"])
        expectEqual(mounts[mounts.count - 2].options, ["rbind", "rprivate", "ro"])
        #expect(mounts[mounts.count - 3].options.contains("size=64"))
        expectEqual(mounts.first?.destination, "/proc")
    }

    @Test
    func `namespaces and cgroup path are those of the node`() throws {
        let linux = try document().linux
        expectEqual(linux.cgroupsPath, "/hivemind/n1/abc.0")
        #expect(linux.namespaces.contains(.init(type: "network", path: "/run/netns/x")))
        #expect(!linux.namespaces.contains(.init(type: "cgroup")))
        var host = Self.host
        host.cgroups.isUnified = true
        #expect(try document(host: host).linux.namespaces.contains(.init(type: "cgroup")))
    }

    @Test
    func `a relative working directory is refused`() throws {
        try expectEqual(document().process.cwd, "/")
        try expectEqual(document(image: ImageConfig(command: ["x"], workingDirectory: "/srv")).process.cwd, "/srv")
        #expect(throws: RuntimeError.self) { try document { $0.workingDirectory = "srv" } }
    }

    @Test
    func `the document has the specification's own names`() throws {
        let text = String(decoding: try JSONEncoder().encode(try document()), as: UTF8.self)
        for name in [
            "\"ociVersion\":", "\"noNewPrivileges\":false", "\"additionalGids\":", "\"cgroupsPath\":",
            "\"defaultErrnoRet\":1",
        ] {
            #expect(text.contains(name), "\(name)")
        }
    }
}

struct CapabilitiesTests {
    private static let all = Set(Capabilities.known)

    @Test
    func `names may lack CAP and have any case`() throws {
        let granted = try Capabilities.granted(add: ["net_admin"], drop: ["CAP_MKNOD", "chown"], available: Self.all)
        #expect(granted.contains("CAP_NET_ADMIN"))
        #expect(!granted.contains("CAP_MKNOD") && !granted.contains("CAP_CHOWN"))
        expectEqual(granted, granted.sorted())
    }

    @Test
    func `ALL drops everything that was not added, and adds everything there is`() throws {
        try expectEqual(Capabilities.granted(add: ["NET_RAW"], drop: ["ALL"], available: Self.all), ["CAP_NET_RAW"])
        try expectEqual(
            Capabilities.granted(add: ["ALL"], drop: ["SYS_ADMIN"], available: Self.all).count, Self.all.count - 1
        )
    }

    @Test
    func `an unknown name is refused`() {
        #expect(throws: RuntimeError.self) { try Capabilities.granted(add: ["FLY"], drop: [], available: Self.all) }
    }

    @Test
    func `a mask reads as names`() {
        expectEqual(Capabilities.names(mask: 1 | 1 << 24), ["CAP_CHOWN", "CAP_SYS_RESOURCE"])
    }
}

struct SeccompProfileTests {
    @Test
    func `system calls come with their capability`() {
        let plain = SeccompProfile.make(capabilities: [], isKnown: { _ in true })
        #expect(plain.syscalls[0].names.contains("openat"))
        // Of 32-bit programs.
        #expect(Set(plain.syscalls[0].names).isSuperset(of: ["_llseek", "_newselect", "fcntl64", "socketcall"]))
        #expect(!plain.syscalls[0].names.contains("mount"))
        #expect(!plain.syscalls[0].names.contains("clone"))
        #expect(plain.syscalls.contains { $0.names == ["clone3"] && $0.errnoRet == 38 })
        let admin = SeccompProfile.make(capabilities: ["CAP_SYS_ADMIN"], isKnown: { _ in true })
        #expect(admin.syscalls[0].names.contains("mount"))
        #expect(!admin.syscalls.contains { $0.names == ["clone3"] })
    }

    @Test
    func `no socket rule admits the kernel's crypto API or the hypervisor`() {
        let rules = SeccompProfile.make(capabilities: Set(Capabilities.known)).syscalls
        func admits(_ family: UInt64) -> Bool {
            rules.filter { $0.names.contains("socket") }.contains { rule in
                (rule.args ?? []).allSatisfy {
                    $0.op == "SCMP_CMP_LT" ? family < $0.value : ($0.op == "SCMP_CMP_EQ") == (family == $0.value)
                }
            }
        }
        let denied: [UInt64] = (0...45).filter { !admits($0) }
        expectEqual(denied, [38, 40])
        #expect(!admits(1 << 32 | 38) && !admits(1 << 32 | 40))
    }

    @Test
    func `names this machine does not know are left out`() {
        #expect(SeccompProfile.isKnown("openat"))
        #expect(!SeccompProfile.isKnown("no_such_call"))
        expectEqual(SeccompProfile.make(capabilities: [], isKnown: { $0 == "read" }).syscalls[0].names, ["read"])
    }
}

struct AppArmorTests {
    @Test(arguments: [true, false])
    func `the profile compiles, and pins its ABI where the host has it`(hasABI: Bool) throws {
        let text: String = AppArmor.text(hasABI: hasABI, daemonLabel: "my daemon (enforce)\n")
        expectEqual(text.hasPrefix("abi <abi/3.0>,\n"), hasABI)
        let lines: [Substring] = text.split(separator: "\n").map { $0.drop { $0 == " " } }
        #expect(lines.contains("deny network vsock,"))
        #expect(lines.contains("deny network alg,") && lines.contains("signal (receive) peer=\"my daemon\","))
        let script: String = #"printf %s "$1" | /sbin/apparmor_parser --skip-kernel-load --skip-cache --quiet"#
        let parser: Int32 = try ProgramStart("/bin/sh", ["-c", script, "sh", text]).begin()
        expectEqual(ProgramStart.wait(for: parser), 0, "the test needs the package apparmor: run scripts/setup test")
    }
}

struct UserDatabaseTests {
    private let database = UserDatabase(
        passwd: "root:x:0:0::/root:/bin/sh\nbroken line\nweb:x:1000:1001::/:/bin/sh\n",
        group: "root:x:0:\nwheel:x:10:root,web\nweb:x:1001:\nextra:x:2000:web\n")

    @Test
    func `users resolve as in Docker`() throws {
        try expectEqual(database.resolve(""), .init(uid: 0, gid: 0, additionalGids: [0, 10]))
        try expectEqual(database.resolve("web"), .init(uid: 1000, gid: 1001, additionalGids: [1001, 10, 2000]))
        try expectEqual(database.resolve("1000"), .init(uid: 1000, gid: 1001, additionalGids: [1001, 10, 2000]))
        try expectEqual(database.resolve("77"), .init(uid: 77, gid: 0, additionalGids: [0]))
        try expectEqual(database.resolve("web:extra"), .init(uid: 1000, gid: 2000, additionalGids: [2000]))
        try expectEqual(database.resolve("5:6"), .init(uid: 5, gid: 6, additionalGids: [6]))
    }

    @Test(arguments: ["nobody", "web:nobody"])
    func `an unknown name is a final reason`(text: String) throws {
        let error = #expect(throws: RuntimeError.self) { try database.resolve(text) }
        expectEqual(error?.reason.code, .userNotFound)
    }
}

struct StartFailureTests {
    @Test(
        arguments: [
            (
                "failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: exec: \"foo\": executable file not found in $PATH: unknown",
                Reason.Code.commandNotFound
            ),
            (
                "OCI runtime create failed: runc create failed: unable to start container process: exec: \"/foo\": stat /foo: no such file or directory: unknown",
                .commandNotFound
            ),
            ("OCI runtime create failed: exec: \"/etc/passwd\": permission denied: unknown", .commandNotExecutable),
            ("OCI runtime create failed: exec: \"/etc\": is a directory: permission denied", .commandNotExecutable),
            (
                "unable to start container process: error during container init: error mounting \"/src\" to rootfs at \"/dst\": stat /src: no such file or directory: unknown",
                .mountSourceMissing
            ),
            ("error mounting \"/src\" to rootfs at \"/dst\": permission denied", .startFailed),
            ("error mounting \"/src\" to rootfs at \"/etc/passwd\": not a directory", .mountSourceMissing),
            ("error during container init: mkdir /etc/passwd: not a directory", .commandNotExecutable),
            ("chdir to cwd (\"/root\") set in config.json failed: permission denied", .commandNotExecutable),
            ("mkdir /x: no space left on device", .noSpace),
            ("failed to create shim task: lstat /run/netns/gone: no such file or directory", .networkFailed),
            ("something else altogether", .startFailed),
        ] as [(String, Reason.Code)])
    func `runc's texts become reasons`(text: String, code: Reason.Code) {
        expectEqual(StartFailure.reason(text: text).code, code)
    }

    @Test
    func `messages name the thing and stay short`() {
        let reason = StartFailure.reason(text: "exec: \"foo\": executable file not found in $PATH: unknown")
        expectEqual(reason.message, "the image has no command `foo`")
        let flag = StartFailure.reason(text: "exec: \"-p\": executable file not found in $PATH: unknown")
        expectEqual(flag.hint?.contains("before the image"), true)
        let long = StartFailure.reason(text: "runc create failed: exec /bin/sh: argument list too long: unknown")
        #expect(long.code == .startFailed && long.message.contains("exceed the Linux size limit"), "\(long)")
        #expect(StartFailure.reason(text: String(repeating: "x", count: 5000)).message.count < 500)
    }
}

struct ContainerdPartsTests {
    @Test
    func `the configuration keeps everything below the data directory`() throws {
        let file = try ContainerdConfigFile(dataDirectory: "/var/lib/hivemind")
        #expect(file.text.contains("root = \"/var/lib/hivemind/containerd/root\""))
        #expect(
            file.text.contains("\"io.containerd.grpc.v1.cri\"")
                && file.text.contains("\"io.containerd.cri.v1.runtime\""))
        #expect(throws: RuntimeError.self) {
            try ContainerdConfigFile(dataDirectory: "/" + String(repeating: "long/", count: 20))
        }
        for path in ["relative", "/disk/pci-0000:00:1f.2/data", "/a,b"] {
            #expect(throws: RuntimeError.self) { try ContainerdConfigFile(dataDirectory: path) }
        }
    }

    @Test
    func `signals are known by name and number`() {
        expectEqual(Signal.number("SIGTERM"), 15)
        expectEqual(Signal.number("int"), 2)
        expectEqual(Signal.number("9"), 9)
        expectEqual(Signal.number("SIGRTMIN+3"), 37)
        expectEqual(Signal.number("RTMAX-1"), 63)
        expectEqual(Signal.number("0"), nil)
        expectEqual(Signal.number("SIGNOTHING"), nil)
    }

    @Test
    func `kernel counters of both cgroup versions are read`() {
        #expect(OutOfMemory.hasKill("oom_kill_disable 0\nunder_oom 0\noom_kill 1\n"))
        #expect(!OutOfMemory.hasKill("low 0\noom 3\noom_kill 0\n"))
    }

    @Test
    func `files of etc carry the address and ask for no search`() {
        let server = AddressRanges.nameServer
        var own = ContainerOptions(dns: ["192.0.2.53"], dnsOptions: ["ndots:2"])
        expectEqual(
            TaskFiles.resolver([server], searching: [], options: own), "nameserver \(server)\noptions ndots:2\n")
        own.network = .host
        expectEqual(
            TaskFiles.resolver([server], searching: [], options: own), "nameserver 192.0.2.53\noptions ndots:2\n")
        expectEqual(TaskFiles.resolver([server], searching: []), "nameserver 169.254.20.10\noptions ndots:1\n")
        expectEqual(
            TaskFiles.resolver([server], searching: ["shop.prod.hive.internal", "lan"]),
            "nameserver 169.254.20.10\nsearch shop.prod.hive.internal lan\noptions ndots:1\n")
        expectEqual(ContainerdRuntime.escaped("/a b/ü.log"), "/a%20b/%C3%BC.log")
    }

    @Test
    func `an image is looked at without its writable layer`() {
        let several = ImageRoot.readOnly(
            .with {
                $0.type = "overlay"
                $0.options = ["index=off", "workdir=/w", "upperdir=/u", "lowerdir=/s/2/fs:/s/1/fs"]
            })
        expectEqual(several.data, "index=off,lowerdir=/s/2/fs:/s/1/fs")
        let one = ImageRoot.readOnly(
            .with {
                $0.type = "overlay"
                $0.options = ["workdir=/w", "upperdir=/u", "lowerdir=/s/1/fs"]
            })
        expectEqual(one.type, "bind")
        expectEqual(one.source, "/s/1/fs")
        let many = ImageRoot.readOnly(
            .with {
                $0.type = "overlay"
                $0.options = [
                    "lowerdir=" + (1...120).map { "/var/lib/somewhere/snapshots/\($0)/fs" }.joined(separator: ":")
                ]
            })
        expectEqual(many.workingDirectory, "/var/lib/somewhere/snapshots/")
        #expect(many.data.utf8.count < 4000)
    }

    @Test
    func `a process is told apart from a later one of the same number`() throws {
        let own = try #require(ProcessIdentity(pid: getpid()))
        #expect(own.isRunning)
        expectEqual(ProcessIdentity(text: own.text), own)
        var other = own
        other.startTicks += 1
        #expect(!other.isRunning && other.hasEnded)

        // Without descriptors nothing is known of it.
        let files = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        try #require(getrlimit(files, &limit) == 0)
        var none = rlimit(rlim_cur: 0, rlim_max: limit.rlim_max)
        try #require(setrlimit(files, &none) == 0)
        let (isRunning, hasEnded) = (own.isRunning, own.hasEnded)
        setrlimit(files, &limit)
        #expect(!isRunning && !hasEnded)
    }
}
