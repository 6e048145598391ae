// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import BaseText
internal import DaemonSupport
internal import DockerReading
internal import Glibc
internal import HTTPAPI
internal import Images
internal import Model
internal import Replication
internal import Store

/// Ping, version, info and disk usage.
struct SystemRoutes: Sendable {
    /// The Docker release with API 1.44. Clients compare this number to decide whether they can run.
    private static let engineVersion: String = "25.0.0"

    let catalog: ContainerCatalog
    let dataDirectory: String

    var routes: [DockerRoute] {
        [
            DockerRoute("HEAD", "/_ping", .read, .status) { _ in Self.ping },
            DockerRoute("GET", "/_ping", .read, .status) { _ in Self.ping },
            DockerRoute("GET", "/version", .read, .status) { _ in .json(Self.version) },
            DockerRoute("GET", "/info", .read, .status, handler: info),
            DockerRoute("GET", "/system/df", .read, .volume, handler: diskUsage),
            DockerRoute("POST", "/build/prune", .write, .image) { .json(try await buildCache.prune($0)) },
        ]
    }

    private var buildCache: DockerBuildCache { DockerBuildCache(caches: BuildCaches(beside: catalog.backend.state)) }

    private static var ping: DockerReply {
        var reply: DockerReply = DockerReply(200, type: "text/plain; charset=utf-8", bytes: Array("OK".utf8))
        reply.headers.merge(["Builder-Version": "1", "Swarm": "inactive", "Cache-Control": "no-cache"]) { $1 }
        return reply
    }

    private static let kernel: (release: String, machine: String) = {
        var name: utsname = utsname()
        uname(&name)
        func text(_ bytes: UnsafeRawBufferPointer) -> String {
            String(utf8: bytes.prefix { $0 != 0 })
        }
        return (withUnsafeBytes(of: name.release, text), withUnsafeBytes(of: name.machine, text))
    }()

    private static var version: JSONValue {
        let details: JSONValue = .texts([
            "ApiVersion": "1.\(DockerServer.versions.upperBound)",
            "MinAPIVersion": "1.\(DockerServer.versions.lowerBound)",
            "Os": "linux", "Arch": NodePlatform.architecture(named: kernel.machine), "KernelVersion": kernel.release,
            "GoVersion": "", "GitCommit": "", "BuildTime": "",
        ])
        let engine: JSONValue = ["Name": "Engine", "Version": .text(engineVersion), "Details": details]
        var all: [String: JSONValue] = details.members
        all["Version"] = .text(engineVersion)
        all["Platform"] = .texts(["Name": "Hivemind \(BuildInfo.version)"])
        all["Components"] = [engine, .texts(["Name": "Hivemind", "Version": BuildInfo.version])]
        return .object(all)
    }

    private func info(_ request: DockerRequest) async throws -> DockerReply {
        let identity: NodeIdentity = catalog.backend.identity
        let node: NodeRow? = try await catalog.backend.state.read { try $0.node(identity.id) }
        let states: [DockerContainer.State] = try await catalog.snapshot().containers(for: request).map(\.state)
        let texts: [String: String] = [
            "ID": identity.id.raw, "Name": identity.name, "ServerVersion": Self.engineVersion, "OSType": "linux",
            "OperatingSystem": "Hivemind \(BuildInfo.version)", "KernelVersion": Self.kernel.release,
            "Architecture": Self.kernel.machine, "Driver": "overlayfs", "LoggingDriver": "json-file",
            "CgroupDriver": "cgroupfs",
            "CgroupVersion": access("/sys/fs/cgroup/cgroup.controllers", F_OK) == 0 ? "2" : "1",
            "DockerRootDir": dataDirectory, "DefaultRuntime": "runc", "SystemTime": Clock.now().description,
            "IndexServerAddress": "https://index.docker.io/v1/",
        ]
        var all: [String: JSONValue] = texts.mapValues(JSONValue.text)
        for key in ["MemoryLimit", "CpuCfsPeriod", "CpuCfsQuota", "PidsLimit", "IPv4Forwarding", "LiveRestoreEnabled"] {
            all[key] = true
        }
        let unset: [String: JSONValue] = JSONValue.zeros(
            texts: "OSVersion HttpProxy HttpsProxy NoProxy Isolation InitBinary",
            numbers: "NFd NGoroutines NEventsListener",
            flags: "Debug ExperimentalBuild SwapLimit CPUShares CPUSet OomKillDisable", nulls: "GenericResources")
        all.merge(unset) { $1 }
        all["RegistryConfig"] = ["IndexConfigs": [:], "InsecureRegistryCIDRs": [], "Mirrors": []]
        for key in ["Labels", "DriverStatus", "Warnings"] { all[key] = [] }
        all["Containers"] = .number(states.count)
        all["ContainersRunning"] = .number(states.count { $0 == .running })
        all["ContainersPaused"] = .number(states.count { $0 == .paused })
        all["ContainersStopped"] = .number(states.count { $0 != .running && $0 != .paused })
        all["Images"] = .number(try await DockerImages(catalog).all(request).count)
        all["NCPU"] = .number(max(1, (node?.cpuMillis ?? 0) / 1000))
        all["MemTotal"] = .integer(node?.memoryBytes ?? 0)
        all["Runtimes"] = ["runc": ["path": "runc"]]
        all["SecurityOptions"] = ["name=seccomp,profile=builtin"]
        all["Plugins"] = ["Volume": ["local"], "Network": ["bridge", "host", "null"], "Log": ["json-file"]]
        all["Swarm"] = [
            "NodeID": "", "NodeAddr": "", "LocalNodeState": "inactive", "ControlAvailable": false, "Error": "",
        ]
        return .json(.object(all))
    }

    private func diskUsage(_ request: DockerRequest) async throws -> DockerReply {
        let asked: Set<String> = Set(request.queries("type"))
        var all: [String: JSONValue] = ["LayersSize": 0]
        for type in asked.isEmpty ? ["image", "container", "volume", "build-cache"] : asked {
            switch type {
            case "image":
                let images: [DockerImage] = try await DockerImages(catalog).all(request)
                all["Images"] = .array(images.map { .object($0.summary.members.merging(["SharedSize": 0]) { $1 }) })
                all["LayersSize"] = .integer(images.reduce(0) { $0 &+ $1.sizeBytes })
            case "container": all["Containers"] = try await ReadingRoutes.diskUsage(request, catalog)
            case "volume":
                let routes: VolumeRoutes = VolumeRoutes(volumes: DockerVolumes(catalog))
                all["Volumes"] = .array(
                    try await routes.documents(try await routes.volumes.all(request), request, measured: true))
            case "build-cache": all["BuildCache"] = await buildCache.records(request)
            default: throw DockerError(400, "unknown object type \(Validation.shown(type))")
            }
        }
        return .json(.object(all))
    }
}
