// swift-tools-version: 6.1
// SPDX-License-Identifier: Apache-2.0
import PackageDescription

// The release configuration is the one build that is tested and packaged: docs/decisions/0020-one-build.md.
// The job of each module is in docs/explanation/architecture.md.

/// The products of dependencies, with their packages.
let libraries = [
    "ArgumentParser": "swift-argument-parser",
    "Crypto": "swift-crypto",
    "GRDB": "GRDB.swift",
    "GRPCCore": "grpc-swift-2",
    "GRPCNIOTransportHTTP2": "grpc-swift-nio-transport",
    "GRPCProtobuf": "grpc-swift-protobuf",
    "HTTPTypes": "swift-http-types",
    "Hummingbird": "hummingbird",
    "HummingbirdCore": "hummingbird",
    "JWTKit": "jwt-kit",
    "Logging": "swift-log",
    "NIOCore": "swift-nio",
    "NIOEmbedded": "swift-nio",
    "NIOHTTP1": "swift-nio",
    "NIOPosix": "swift-nio",
    "NIOSSL": "swift-nio-ssl",
    "NIOTLS": "swift-nio",
    "NIOWebSocket": "swift-nio",
    "ServiceLifecycle": "swift-service-lifecycle",
    "SwiftProtobuf": "swift-protobuf",
    "UnixSignals": "swift-service-lifecycle",
    "X509": "swift-certificates",
    "Yams": "Yams",
]

enum Imports {
    case strict
    /// Without MemberImportVisibility. With it, the compiler takes `struct stat` for CoreFoundation's whenever a
    /// dependency loaded that first, so whether a file compiles depends on what was compiled before it.
    case loose
    /// Generated code keeps the defaults that its generator expects.
    case generated
}

/// - Parameter optimized: for modules that run per byte, per request or per task. Optimizing triples the compile time.
func settings(optimized: Bool, _ imports: Imports) -> [SwiftSetting] {
    var features: [String] = imports == .generated ? [] : ["ExistentialAny", "InternalImportsByDefault"]
    if imports == .strict { features.append("MemberImportVisibility") }
    let release: [String] = ["-enable-testing"] + (optimized ? [] : ["-Onone"])
    // Defects that the simulation must find, in a build of their own: `make planted-bugs`.
    let planted: [SwiftSetting] = Context.environment["HIVEMIND_PLANTED_BUGS"] == nil ? [] : [.define("PLANTED_BUGS")]
    return features.map { .enableUpcomingFeature($0) } + planted
        + [.unsafeFlags(release, .when(configuration: .release))]
}

func dependencies(_ names: [String]) -> [Target.Dependency] {
    names.map { name in libraries[name].map { .product(name: name, package: $0) } ?? .target(name: name) }
}

/// The toolchain's own linker is several times as fast as the default one.
let linker = LinkerSetting.unsafeFlags(["-use-ld=lld"])

/// Programs contain the Swift runtime, so they run on a machine without Swift. SwiftPM's `--static-swift-stdlib` would
/// apply to the tests too, and Swift Testing has no static library.
let staticRuntime = LinkerSetting.unsafeFlags(
    [
        "-static-stdlib", "-lCoreFoundation", "-l_FoundationICU", "-l_FoundationCShims", "-l_FoundationCollections",
        "-lswiftSynchronization", "-Xlinker", "--no-export-dynamic",
    ], .when(configuration: .release))

func module(
    _ name: String, _ path: String, optimized: Bool = false, imports: Imports = .strict, exclude: [String] = [],
    uses: [String] = []
) -> Target {
    .target(
        name: name, dependencies: dependencies(uses), path: path, exclude: exclude,
        swiftSettings: settings(optimized: optimized, imports))
}

func program(_ name: String, _ path: String, optimized: Bool = false, uses: [String]) -> Target {
    .executableTarget(
        name: name, dependencies: dependencies(uses), path: path,
        swiftSettings: settings(optimized: optimized, .strict), linkerSettings: [linker, staticRuntime])
}

func tests(_ name: String, imports: Imports = .strict, exclude: [String] = [], uses: [String]) -> Target {
    // A separate job for the module's interface would expand every test macro a second time.
    let oneJob = SwiftSetting.unsafeFlags(["-no-emit-module-separately-wmo"], .when(configuration: .release))
    return .testTarget(
        name: name, dependencies: dependencies(uses), exclude: exclude,
        swiftSettings: settings(optimized: false, imports) + [oneJob], linkerSettings: [linker])
}

func systemLibrary(_ name: String, _ path: String, pkgConfig: String, apt: [String]) -> Target {
    .systemLibrary(name: name, path: path, pkgConfig: pkgConfig, providers: [.apt(apt)])
}

let targets: [Target] = [
    // C.
    .target(name: "CAllocator", path: "Sources/Daemon/CAllocator"),
    .target(name: "CBuildStamp", path: "Sources/CLI/CBuildStamp"),
    .target(name: "CCrashReports", path: "Sources/Model/CCrashReports"),
    .target(name: "CCurl", path: "Sources/Runtime/CCurl", linkerSettings: [.linkedLibrary("dl")]),
    .target(name: "CICUData", path: "Sources/CLI/CICUData"),
    .target(name: "CLinux", path: "Sources/Network/CLinux"),
    .target(name: "CProfiler", path: "Sources/Daemon/CProfiler", linkerSettings: [.linkedLibrary("dl")]),
    .target(
        name: "CUnpack", path: "Sources/Runtime/CUnpack", linkerSettings: [.linkedLibrary("z"), .linkedLibrary("dl")]),
    .target(name: "CReplica", path: "Sources/Daemon/Databases/CReplica", exclude: ["replica"]),
    .target(name: "PageFiles", path: "Sources/Daemon/Page", exclude: ["Assets"]),
    systemLibrary(
        "CNetlink", "Sources/Network/CNetlink", pkgConfig: "libnl-route-3.0",
        apt: ["libnl-3-dev", "libnl-route-3-dev", "libnl-nf-3-dev"]),
    systemLibrary("CNftables", "Sources/Network/CNftables", pkgConfig: "libnftables", apt: ["libnftables-dev"]),
    systemLibrary("CSeccomp", "Sources/Runtime/CSeccomp", pkgConfig: "libseccomp", apt: ["libseccomp-dev"]),

    // Shared values and small system wrappers.
    module("ByteText", "Sources/Model/ByteText", optimized: true),
    module("JSONTree", "Sources/Model/JSONTree", optimized: true),
    module("Spelling", "Sources/Model/Spelling"),
    module("Threads", "Sources/Model/Threads", optimized: true),
    module("Programs", "Sources/Model/Programs", optimized: true, uses: ["CLinux"]),
    module(
        "Model", "Sources/Model", optimized: true,
        exclude: ["API", "BackupFormat", "ByteText", "CCrashReports", "JSONTree", "Programs", "Spelling", "Threads"],
        uses: ["ByteText", "JSONTree"]),
    module("APIModel", "Sources/Model/API", optimized: true, uses: ["JSONTree", "Model"]),
    module("ScanAPI", "Sources/CLI/ScanAPI", uses: ["APIModel", "Model"]),
    module("Admission", "Sources/Admission", uses: ["APIModel", "Model", "ScanAPI"]),
    module("SecretSourceAPI", "Sources/CLI/SecretSourceAPI", uses: ["APIModel", "Model"]),
    module("AutomationAPI", "Sources/CLI/AutomationAPI", uses: ["APIModel", "Model"]),
    module("ProfileAPI", "Sources/CLI/ProfileAPI", uses: ["APIModel", "Model"]),
    module("SizingAPI", "Sources/CLI/SizingAPI", uses: ["APIModel", "Model"]),
    module("StandbyAPI", "Sources/CLI/StandbyAPI", uses: ["APIModel", "Model"]),
    module("JSONSchema", "Sources/CLI/JSONSchema", optimized: true, uses: ["JSONTree", "Model", "Spelling"]),
    module("ResourceAPI", "Sources/CLI/ResourceAPI", uses: ["APIModel", "JSONSchema", "JSONTree", "Model"]),
    module("DatabaseAPI", "Sources/CLI/DatabaseAPI", uses: ["APIModel", "Model"]),
    module("ComplianceAPI", "Sources/CLI/ComplianceAPI", uses: ["APIModel", "Model"]),
    module("NodeDiscoveryAPI", "Sources/CLI/NodeDiscoveryAPI", uses: ["APIModel", "Model"]),
    module("BuildStamp", "Sources/CLI/BuildStamp", uses: ["APIModel", "CBuildStamp", "Model"]),
    module("OIDCAPI", "Sources/CLI/OIDCAPI", uses: ["APIModel", "Model"]),
    module("SourceAPI", "Sources/CLI/SourceAPI", uses: ["APIModel", "Model"]),
    module("BackupFormat", "Sources/Model/BackupFormat", uses: ["Model", "Crypto"]),

    // Pure decisions.
    module("HelmAPI", "Sources/CLI/HelmAPI", uses: ["APIModel", "Model"]),
    module("UpgradeAPI", "Sources/CLI/UpgradeAPI", uses: ["APIModel", "Model"]),
    module("FleetProtocol", "Sources/Fleet/Protocol", uses: ["JSONTree", "Model"]),
    module("FleetLinkAPI", "Sources/Fleet/LinkAPI", uses: ["APIModel", "Model"]),
    module("FleetLinkPlan", "Sources/Fleet/LinkPlan", uses: ["FleetProtocol", "JSONTree", "Model"]),
    module("SizingPlan", "Sources/Daemon/SizingPlan", uses: ["Model", "SizingAPI"]),
    module("Raft", "Sources/Raft/Consensus", optimized: true),
    module("Store", "Sources/Raft/Store", optimized: true, uses: ["Model", "Raft", "Threads", "Crypto", "GRDB"]),
    module("Orchestrator", "Sources/Daemon/Orchestrator", optimized: true, uses: ["Model", "Raft", "Store"]),
    module(
        "StandbyPlan", "Sources/Daemon/StandbyPlan", uses: ["APIModel", "Model", "Orchestrator", "StandbyAPI", "Store"]),
    module(
        "ResourcePlan", "Sources/Daemon/ResourcePlan",
        uses: ["JSONSchema", "JSONTree", "Model", "ResourceAPI", "Store"]),
    module("DatabasePlan", "Sources/Daemon/Databases/Plan", uses: ["DatabaseAPI", "Model", "Store"]),
    module(
        "AutomationPlan", "Sources/Daemon/AutomationPlan",
        uses: ["APIModel", "AutomationAPI", "Model", "StandbyAPI", "StandbyPlan", "Store"]),
    module("SourcePlan", "Sources/Daemon/SourcePlan", uses: ["ByteText", "Model", "SourceAPI", "Store"]),
    module("OIDCPlan", "Sources/Daemon/OIDC/Plan", uses: ["JSONTree", "Model", "OIDCAPI", "Store"]),

    // Effects.
    module("HTTPClient", "Sources/Runtime/HTTPClient", optimized: true, uses: ["CCurl", "Threads"]),
    module("Archive", "Sources/Runtime/Archive", optimized: true, uses: ["CLinux", "CUnpack", "Threads"]),
    module(
        "ContainerdAPI", "Sources/Runtime/ContainerdAPI", imports: .generated, exclude: ["protos"],
        uses: ["GRPCCore", "GRPCProtobuf", "SwiftProtobuf"]),
    module(
        "ContainerRuntime", "Sources/Runtime/ContainerRuntime", optimized: true, imports: .loose,
        uses: [
            "Archive", "ByteText", "CLinux", "CSeccomp", "CUnpack", "ContainerdAPI", "HTTPClient", "Model", "Programs",
            "Threads", "Crypto", "GRPCCore", "GRPCNIOTransportHTTP2", "Logging", "NIOCore", "SwiftProtobuf", "Yams",
        ]),
    module(
        "ContainerNetwork", "Sources/Network", optimized: true, exclude: ["CLinux", "CNetlink", "CNftables"],
        uses: ["ByteText", "CLinux", "CNetlink", "CNftables", "JSONTree", "Model", "Programs", "Threads"]),
    module("Volumes", "Sources/Volumes", uses: ["CLinux", "Model", "Threads"]),
    module(
        "Discovery", "Sources/Discovery", optimized: true, imports: .loose,
        uses: ["CLinux", "Model", "Threads", "NIOCore", "NIOPosix"]),

    // The daemon.
    module(
        "DaemonSupport", "Sources/Daemon/Support", imports: .loose,
        uses: [
            "APIModel", "ByteText", "CLinux", "ContainerNetwork", "JSONTree", "Model", "Programs", "Raft", "Store",
            "Threads", "Logging",
            "NIOCore", "NIOPosix", "NIOSSL", "NIOTLS", "ServiceLifecycle",
        ]),
    module("SimulatedEffects", "Sources/Daemon/Simulated", imports: .loose, uses: ["Model", "NIOPosix"]),
    module(
        "NodeMetrics", "Sources/Daemon/Metrics", optimized: true, imports: .loose,
        uses: ["APIModel", "ByteText", "DaemonSupport", "Model"]),
    module(
        "Replication", "Sources/Daemon/Replication", optimized: true, imports: .loose,
        uses: [
            "DaemonSupport", "Model", "Orchestrator", "Raft", "Store", "Crypto", "Logging", "NIOCore", "NIOPosix",
            "NIOSSL", "NIOTLS", "ServiceLifecycle", "UnixSignals", "X509",
        ]),
    module(
        "Secrets", "Sources/Daemon/Secrets", imports: .loose,
        uses: [
            "DaemonSupport", "Model", "Orchestrator", "Raft", "Replication", "Store", "Crypto", "Logging",
            "ServiceLifecycle",
        ]),
    module(
        "Sessions", "Sources/Daemon/Sessions", optimized: true, imports: .loose,
        uses: ["APIModel", "Model", "Raft", "Replication", "Store", "Logging"]),
    module(
        "Images", "Sources/Daemon/Images", imports: .loose,
        uses: [
            "APIModel", "ContainerRuntime", "DaemonSupport", "Model", "Raft", "Replication", "Secrets", "Store",
            "Logging", "ServiceLifecycle",
        ]),
    module(
        "ClusterMembership", "Sources/Daemon/Membership", imports: .loose,
        uses: [
            "APIModel", "DaemonSupport", "HTTPClient", "Model", "NodeMetrics", "Orchestrator", "Raft", "Replication",
            "Store", "Crypto", "Logging", "NIOCore", "NIOPosix", "ServiceLifecycle", "X509",
        ]),
    module(
        "NodeAgent", "Sources/Daemon/Agent", imports: .loose,
        uses: [
            "ClusterMembership", "ContainerRuntime", "DaemonSupport", "Model", "Orchestrator", "Raft", "Replication",
            "Secrets", "Store", "Logging", "ServiceLifecycle",
        ]),
    module(
        "WebRouting", "Sources/Daemon/Web", optimized: true, imports: .loose,
        uses: [
            "APIModel", "ContainerRuntime", "DaemonSupport", "HTTPClient", "Model", "NodeMetrics", "Orchestrator",
            "Raft", "Replication", "Secrets", "Store", "Crypto", "Logging", "ServiceLifecycle", "X509",
        ]),
    module(
        "Logs", "Sources/Daemon/Logs", optimized: true, imports: .loose,
        uses: [
            "APIModel", "ContainerRuntime", "DaemonSupport", "Model", "Orchestrator", "Raft", "Replication", "Store",
            "WebRouting", "Logging", "ServiceLifecycle",
        ]),
    module(
        "LogShipper", "Sources/Daemon/Shipping", optimized: true, imports: .loose,
        uses: [
            "APIModel", "CUnpack", "ContainerRuntime", "DaemonSupport", "HTTPClient", "JSONTree", "Logs", "Model",
            "Raft", "Replication", "Secrets", "Store", "Logging", "NIOCore", "NIOPosix", "NIOSSL", "ServiceLifecycle",
        ]),
    module(
        "VolumeData", "Sources/Daemon/Volumes", imports: .loose,
        uses: [
            "APIModel", "Archive", "CLinux", "DaemonSupport", "HTTPClient", "Model", "Orchestrator", "Programs", "Raft",
            "Replication", "Secrets", "Sessions", "Store", "Threads", "Volumes", "Crypto", "Logging",
            "ServiceLifecycle",
        ]),
    module(
        "ModelWeights", "Sources/Daemon/Models", imports: .loose,
        uses: [
            "APIModel", "ContainerRuntime", "DaemonSupport", "HTTPClient", "Model", "Orchestrator", "Raft",
            "Replication", "Secrets", "Sessions", "Store", "VolumeData", "Crypto", "Logging", "ServiceLifecycle",
        ]),
    module(
        "Alerts", "Sources/Daemon/Alerts", imports: .loose,
        uses: [
            "APIModel", "ByteText", "ClusterMembership", "DaemonSupport", "HTTPClient", "Images", "Model",
            "Orchestrator",
            "Replication", "Secrets", "Store", "WebRouting", "Logging", "NIOSSL", "ServiceLifecycle",
        ]),
    module(
        "OfflineTools", "Sources/Daemon/Offline", imports: .loose,
        uses: [
            "BackupFormat", "CLinux", "ContainerNetwork", "ContainerRuntime", "DaemonSupport", "Discovery", "Model",
            "Orchestrator", "Raft", "Replication", "Store", "Threads", "Logging", "NIOPosix",
        ]),
    module(
        "AcceptedConnections", "Sources/Accept", imports: .loose, uses: ["HummingbirdCore", "Logging", "NIOCore"]),
    module(
        "HTTPAPI", "Sources/Daemon/API", optimized: true, imports: .loose,
        uses: [
            "APIModel", "AcceptedConnections", "DaemonSupport", "JSONTree", "Model", "Raft", "Replication", "Store",
            "Crypto", "HTTPTypes",
            "HummingbirdCore", "Logging", "NIOCore", "NIOHTTP1", "NIOPosix", "NIOSSL", "NIOWebSocket",
            "ServiceLifecycle",
        ]),
    module(
        "Backend", "Sources/Daemon/Backend", imports: .loose,
        uses: [
            "APIModel", "Admission", "Alerts", "ClusterMembership", "ContainerRuntime", "DaemonSupport", "HTTPAPI",
            "HTTPClient",
            "Images", "LogShipper", "Logs", "Model", "ModelWeights", "NodeAgent", "NodeMetrics", "Orchestrator", "Raft",
            "Replication", "Secrets", "Sessions", "Spelling", "Store", "VolumeData", "WebRouting", "Crypto", "Logging",
            "ServiceLifecycle", "X509",
            "JSONTree",
            "ScanAPI",
        ]),
    module(
        "Controllers", "Sources/Daemon/Controllers", imports: .loose,
        uses: [
            "APIModel", "Backend", "DaemonSupport", "Logs", "Model", "NodeAgent", "NodeMetrics", "Orchestrator",
            "Replication", "Store", "WebRouting", "Logging", "ServiceLifecycle",
            "HTTPAPI", "JSONTree", "ModelWeights",
        ]),
    module(
        "Routes", "Sources/Daemon/Routes", imports: .loose,
        uses: [
            "APIModel", "Admission", "Backend", "BackupFormat", "ByteText", "CUnpack", "ClusterMembership",
            "DaemonSupport",
            "HTTPAPI", "HTTPClient", "Logs", "Model", "NodeMetrics", "OfflineTools", "Orchestrator", "PageFiles",
            "NodeAgent", "Replication", "Sessions", "Store", "Crypto", "HTTPTypes", "NIOCore", "NIOPosix",
            "ServiceLifecycle",
            "JSONTree",
        ]),
    module(
        "NodeUpgrade", "Sources/Daemon/Upgrade", imports: .loose,
        uses: [
            "APIModel", "Backend", "ClusterMembership", "DaemonSupport", "HTTPAPI", "Model", "Programs", "Raft",
            "Replication", "Store", "UpgradeAPI", "Crypto", "HTTPTypes", "Logging", "ServiceLifecycle",
        ]),
    module(
        "FleetLink", "Sources/Daemon/Fleet", imports: .loose,
        uses: [
            "APIModel", "Backend", "ByteText", "DaemonSupport", "FleetLinkAPI", "FleetLinkPlan", "FleetProtocol",
            "HTTPAPI", "HTTPClient", "JSONTree", "Model", "NodeMetrics", "Raft", "Replication", "Secrets", "Store",
            "HTTPTypes", "Logging", "ServiceLifecycle",
        ]),
    module(
        "GitSources", "Sources/Daemon/GitSources", imports: .loose,
        uses: [
            "APIModel", "Backend", "Crypto", "DaemonSupport", "HTTPAPI", "HTTPTypes", "Images", "Logging", "Model",
            "NIOCore", "Programs", "Raft", "Replication", "Secrets", "ServiceLifecycle", "SourceAPI", "SourcePlan",
            "Store",
        ]),
    module(
        "SecretSources", "Sources/Daemon/SecretSources", imports: .loose,
        uses: [
            "APIModel", "Backend", "DaemonSupport", "HTTPAPI", "HTTPClient", "JSONTree", "Model", "Raft", "Replication",
            "SecretSourceAPI", "Secrets", "Store", "VolumeData", "HTTPTypes", "Logging", "ServiceLifecycle",
        ]),
    module(
        "Scanning", "Sources/Daemon/Scanning", imports: .loose,
        uses: [
            "APIModel", "Backend", "DaemonSupport", "HTTPAPI", "Model", "ModelWeights", "Replication", "ScanAPI",
            "Store", "HTTPTypes", "Logging", "ServiceLifecycle",
        ]),
    module(
        "Profiler", "Sources/Daemon/Profiler", optimized: true, imports: .loose,
        uses: [
            "APIModel", "Backend", "CProfiler", "DaemonSupport", "HTTPAPI", "Model", "ProfileAPI", "Replication",
            "Store", "HTTPTypes",
        ]),
    .target(name: "CSocketMount", path: "Sources/Daemon/Docker/CSocketMount"),
    module(
        "DockerHTTP", "Sources/Daemon/Docker/HTTP", optimized: true, imports: .loose,
        uses: [
            "APIModel", "ByteText", "Crypto", "DaemonSupport", "HTTPAPI", "JSONTree", "Logging", "Model", "NIOCore",
            "NIOHTTP1", "NIOPosix", "Store",
        ]),
    module(
        "DockerReading", "Sources/Daemon/Docker/Reading", optimized: true, imports: .loose,
        uses: [
            "APIModel", "Backend", "ByteText", "ContainerRuntime", "DaemonSupport", "DockerHTTP", "HTTPAPI", "JSONTree",
            "Logging", "Logs", "Model", "NodeAgent", "Orchestrator", "Replication", "Store",
        ]),
    module(
        "DockerStorage", "Sources/Daemon/Docker/Storage", imports: .loose,
        uses: [
            "APIModel", "Archive", "Backend", "ByteText", "ContainerRuntime", "DaemonSupport", "DockerHTTP",
            "DockerReading", "HTTPAPI", "JSONTree", "Model", "NIOCore", "Programs", "Replication", "Store",
        ]),
    module(
        "DockerWriting", "Sources/Daemon/Docker/Writing", imports: .loose,
        uses: [
            "APIModel", "Archive", "Backend", "ContainerRuntime", "DaemonSupport", "DockerHTTP", "DockerReading",
            "DockerStorage", "HTTPAPI", "JSONTree", "Model", "NodeAgent", "Replication", "Store",
        ]),
    module(
        "DockerSockets", "Sources/Daemon/Docker/Sockets", imports: .loose,
        uses: [
            "Backend", "CSocketMount", "DaemonSupport", "DockerHTTP", "DockerReading", "HTTPAPI", "Logging", "Model",
            "NIOCore", "NodeAgent", "ServiceLifecycle", "Store",
        ]),
    module(
        "VolumeDelta", "Sources/Daemon/VolumeDelta", optimized: true, imports: .loose,
        uses: ["CLinux", "Model", "Crypto"]),
    module("Fencing", "Sources/Daemon/Fencing", imports: .loose, uses: ["DaemonSupport", "Model", "Programs"]),
    module(
        "Standby", "Sources/Daemon/Standby", imports: .loose,
        uses: [
            "APIModel", "Backend", "ContainerRuntime", "DaemonSupport", "Fencing", "HTTPAPI", "Model", "Orchestrator",
            "Raft", "Replication", "Secrets", "Sessions", "StandbyAPI", "StandbyPlan", "Store", "VolumeDelta",
            "HTTPTypes", "Logging", "ServiceLifecycle",
        ]),
    module(
        "Sizing", "Sources/Daemon/Sizing", imports: .loose,
        uses: [
            "APIModel", "Backend", "ContainerRuntime", "DaemonSupport", "HTTPAPI", "JSONTree", "Model", "NodeMetrics",
            "Orchestrator", "Replication", "SizingAPI", "SizingPlan", "Store", "HTTPTypes", "Logging",
            "ServiceLifecycle",
        ]),
    module(
        "CustomResources", "Sources/Daemon/Resources", imports: .loose,
        uses: [
            "APIModel", "Backend", "DaemonSupport", "HTTPAPI", "JSONTree", "Model", "Replication", "ResourceAPI",
            "ResourcePlan", "Store", "HTTPTypes", "Logging", "NIOCore", "ServiceLifecycle",
        ]),
    module(
        "Databases", "Sources/Daemon/Databases/Operator", imports: .loose,
        uses: [
            "APIModel", "Backend", "CReplica", "ContainerRuntime", "CustomResources", "DaemonSupport", "DatabaseAPI",
            "DatabasePlan", "HTTPAPI", "JSONTree", "Model", "NodeAgent", "Orchestrator", "Programs", "Raft",
            "Replication", "ResourceAPI", "ResourcePlan", "Secrets", "Store", "VolumeData", "HTTPTypes", "Logging",
            "NIOCore", "ServiceLifecycle",
        ]),
    module(
        "OIDCLogin", "Sources/Daemon/OIDC/Login", imports: .loose,
        uses: [
            "APIModel", "Backend", "DaemonSupport", "HTTPAPI", "HTTPClient", "JSONTree", "Model", "OIDCAPI", "OIDCPlan",
            "Raft", "Replication", "Secrets", "Store", "Crypto", "HTTPTypes", "JWTKit", "Logging", "ServiceLifecycle",
        ]),
    module(
        "HelmReleases", "Sources/Daemon/Helm", imports: .loose,
        uses: [
            "APIModel", "Backend", "DaemonSupport", "HTTPAPI", "HelmAPI", "Model", "Raft", "Replication",
            "ResourceAPI", "ResourcePlan", "Secrets", "Store", "HTTPTypes",
        ]),
    module(
        "KubernetesAPI", "Sources/Daemon/Kubernetes", imports: .loose,
        uses: [
            "APIModel", "Backend", "DaemonSupport", "HTTPAPI", "JSONTree", "Logs", "Model", "Store", "HTTPTypes",
            "NIOCore",
        ]),
    module(
        "Compliance", "Sources/Daemon/Compliance", imports: .loose,
        uses: [
            "APIModel", "Backend", "ComplianceAPI", "DaemonSupport", "HTTPAPI", "LogShipper", "Model", "Replication",
            "ScanAPI", "Store", "HTTPTypes", "Logging", "NIOCore", "ServiceLifecycle",
        ]),
    module(
        "NodeDiscovery", "Sources/Daemon/NodeDiscovery", imports: .loose,
        uses: [
            "APIModel", "Backend", "ClusterMembership", "DaemonSupport", "Discovery", "HTTPAPI", "HTTPClient", "Model",
            "NodeDiscoveryAPI", "Replication", "Store", "HTTPTypes", "Logging", "ServiceLifecycle", "X509",
        ]),
    module(
        "Realtime", "Sources/Daemon/Realtime", imports: .loose,
        uses: [
            "APIModel", "Backend", "DaemonSupport", "FleetLink", "FleetProtocol", "HTTPAPI", "JSONTree", "Model",
            "HTTPTypes", "NIOCore",
        ]),
    module(
        "GraphQL", "Sources/Daemon/GraphQL", imports: .loose,
        uses: ["APIModel", "HTTPAPI", "JSONTree", "Model", "HTTPTypes", "NIOCore"]),
    module(
        "Automation", "Sources/Daemon/Automation", imports: .loose,
        uses: [
            "APIModel", "AutomationAPI", "AutomationPlan", "Backend", "DaemonSupport", "HTTPAPI", "Model",
            "Replication", "Standby", "StandbyAPI", "Store", "Logging", "ServiceLifecycle",
        ]),
    module(
        "Daemon", "Sources/Daemon/Wiring", imports: .loose,
        uses: [
            "GitSources",
            "DockerHTTP", "DockerReading", "DockerSockets", "DockerStorage", "DockerWriting",
            "Automation",
            "NodeDiscovery",
            "Compliance",
            "APIModel", "Alerts", "Backend", "CLinux", "ClusterMembership", "ContainerNetwork", "ContainerRuntime",
            "Sizing", "Standby",
            "Controllers", "DaemonSupport", "Databases", "Discovery", "HTTPAPI", "Images", "LogShipper", "Logs",
            "Model",
            "ModelWeights", "NodeAgent", "NodeMetrics", "OfflineTools", "Orchestrator", "Programs", "Raft",
            "BuildStamp", "CustomResources", "HelmReleases", "KubernetesAPI", "OIDCLogin", "Profiler", "Realtime",
            "Replication", "Routes", "Secrets", "Sessions", "SimulatedEffects", "Store", "Threads", "VolumeData",
            "NodeUpgrade", "FleetLink", "SecretSources",
            "Volumes", "WebRouting", "Logging", "NIOPosix", "ServiceLifecycle",
            "GraphQL",
            "Scanning",
        ]),

    // The command line.
    module("ClientPlatform", "Sources/CLI/ClientPlatform"),
    module(
        "APIClient", "Sources/CLI/APIClient", optimized: true,
        uses: ["APIModel", "ClientPlatform", "HTTPClient", "Model", "Threads", "Crypto"]),
    module(
        "SSHClient", "Sources/CLI/SSH", optimized: true,
        uses: ["APIClient", "ByteText", "ClientPlatform", "Model", "Programs", "Threads"]),
    module("Compose", "Sources/CLI/Compose", uses: ["ByteText", "JSONTree", "Spelling", "Yams"]),
    module(
        "Console", "Sources/CLI/Console", optimized: true,
        uses: [
            "APIClient", "APIModel", "BackupFormat", "ClientPlatform", "JSONTree", "Model", "Programs", "Threads",
            "ArgumentParser", "Yams",
        ]),
    module(
        "Parse", "Sources/CLI/Parse",
        uses: ["APIClient", "APIModel", "ByteText", "Compose", "Console", "Model", "ArgumentParser"]),
    module(
        "Projects", "Sources/CLI/Projects",
        uses: [
            "APIClient", "APIModel", "ByteText", "Compose", "Console", "DatabaseAPI", "JSONTree", "Model", "Parse",
            "Spelling",
            "StandbyAPI",
        ]),
    module(
        "ModelFiles", "Sources/CLI/ModelFiles",
        uses: ["APIClient", "APIModel", "Admission", "Compose", "Model", "Parse", "Projects", "Spelling", "ScanAPI"]),
    module("DaemonVerbs", "Sources/CLI/DaemonVerbs", uses: ["APIClient", "Console", "ArgumentParser"]),
    module(
        "DaemonTools", "Sources/CLI/DaemonTools",
        uses: [
            "Fencing",
            "ByteText", "APIClient", "APIModel", "BackupFormat", "Console", "Daemon", "DaemonSupport", "DaemonVerbs",
            "Model",
            "ModelFiles", "OfflineTools", "Parse", "Projects", "ArgumentParser", "Yams",
        ]),
    module(
        "Kubernetes", "Sources/CLI/Kubernetes",
        uses: [
            "APIClient", "APIModel", "ByteText", "Compose", "JSONTree", "Model", "Parse",
            "Projects", "ResourceAPI", "SizingAPI",
        ]),
    module(
        "CommandSupport", "Sources/CLI/CommandSupport",
        uses: [
            "AutomationAPI",
            "APIClient", "APIModel", "Admission", "ByteText", "Compose", "Console", "DatabaseAPI", "JSONTree", "Model",
            "Parse",
            "Projects",
            "ArgumentParser",
        ]),
    module(
        "ResourceCommands", "Sources/CLI/ResourceCommands",
        uses: [
            "APIClient", "APIModel", "CommandSupport", "Compose", "Console", "JSONTree", "Kubernetes", "Model",
            "Projects", "ResourceAPI", "ArgumentParser",
        ]),
    module(
        "Transfers", "Sources/CLI/Transfers",
        uses: [
            "APIClient", "APIModel", "Archive", "ClientPlatform", "CommandSupport", "Compose", "Console", "Model",
            "Projects", "Threads", "ArgumentParser", "Crypto",
        ]),
    module(
        "StorageCommands", "Sources/CLI/StorageCommands",
        uses: [
            "StandbyAPI",
            "APIClient", "APIModel", "Admission", "Archive", "ByteText", "CommandSupport", "Compose", "Console",
            "Model",
            "ModelFiles", "Parse",
            "Programs", "Projects", "SecretSourceAPI", "Transfers", "ArgumentParser",
            "ScanAPI",
        ]),
    module(
        "DatabaseCommands", "Sources/CLI/DatabaseCommands",
        uses: [
            "APIClient", "APIModel", "CommandSupport", "Console", "DatabaseAPI", "Model", "Parse", "Transfers",
            "ArgumentParser",
        ]),
    module(
        "NetworkCommands", "Sources/CLI/NetworkCommands",
        uses: [
            "ComplianceAPI",
            "APIClient", "APIModel", "CommandSupport", "Console", "DaemonVerbs", "Model", "Parse", "Projects",
            "ArgumentParser",
        ]),
    module(
        "MonitoringCommands", "Sources/CLI/MonitoringCommands",
        uses: [
            "ComplianceAPI",
            "SSHClient", "APIClient", "APIModel", "CommandSupport", "Console", "DatabaseAPI", "FleetLinkAPI",
            "JSONTree", "Model",
            "Parse", "Spelling", "ArgumentParser",
        ]),
    module(
        "UpgradeCommands", "Sources/CLI/UpgradeCommands",
        uses: [
            "APIClient", "APIModel", "Console", "HTTPClient", "Model", "Parse", "UpgradeAPI", "ArgumentParser",
            "Crypto",
        ]),
    module(
        "ClusterCommands", "Sources/CLI/ClusterCommands",
        uses: [
            "NodeDiscoveryAPI",
            "ByteText", "SSHClient", "APIClient", "APIModel", "Archive", "BackupFormat", "CUnpack", "ClientPlatform",
            "CommandSupport", "OIDCAPI", "ProfileAPI",
            "Console", "DaemonVerbs", "Model", "MonitoringCommands", "Parse", "StorageCommands", "UpgradeCommands",
            "ArgumentParser",
        ]),
    module(
        "SourceCommands", "Sources/CLI/SourceCommands",
        uses: ["APIClient", "APIModel", "ArgumentParser", "CommandSupport", "Console", "Model", "Parse", "SourceAPI"]),
    module(
        "AppCommands", "Sources/CLI/AppCommands",
        uses: [
            "SourceCommands",
            "AutomationAPI", "StandbyAPI",
            "ResourceAPI", "ResourceCommands",
            "APIClient", "APIModel", "CommandSupport", "Compose", "Console", "DatabaseAPI", "JSONTree", "Kubernetes",
            "Model",
            "SizingAPI",
            "MonitoringCommands", "NetworkCommands", "Parse", "Projects", "StorageCommands", "Transfers",
            "ArgumentParser",
        ]),
    module(
        "HelmCharts", "Sources/CLI/HelmCharts",
        uses: ["APIModel", "Compose", "HelmAPI", "Kubernetes", "Model", "Projects", "ResourceAPI"]),
    module(
        "HelmCommands", "Sources/CLI/HelmCommands",
        uses: [
            "APIClient", "APIModel", "AppCommands", "Archive", "CommandSupport", "Compose", "Console", "HelmAPI",
            "HelmCharts", "Kubernetes", "Model", "Parse", "Programs", "Projects", "ResourceAPI", "ResourceCommands",
            "SizingAPI", "Transfers", "ArgumentParser",
        ]),
    module(
        "ContainerCommands", "Sources/CLI/ContainerCommands",
        uses: [
            "APIClient", "APIModel", "Archive", "CommandSupport", "Console", "Model", "Parse", "Transfers",
            "ArgumentParser",
        ]),
    module(
        "FleetLinkCommands", "Sources/CLI/FleetLinkCommands",
        uses: ["APIClient", "APIModel", "Console", "FleetLinkAPI", "Model", "Parse", "ArgumentParser"]),
    module(
        "ManagerCommands", "Sources/CLI/ManagerCommands",
        uses: [
            "APIClient", "APIModel", "Admission", "CommandSupport", "Console", "HTTPClient", "Model", "ModelFiles",
            "ArgumentParser", "Crypto",
            "ScanAPI",
        ]),
    module(
        "CommitDeploy", "Sources/CLI/CommitDeploy", imports: .loose,
        uses: [
            "APIClient", "APIModel", "AppCommands", "ArgumentParser", "ByteText", "CommandSupport", "Compose",
            "Console", "Crypto", "Model", "Programs", "Projects", "SourceAPI", "Transfers",
        ]),
    module(
        "RootCommand", "Sources/CLI/RootCommand",
        uses: [
            "CommitDeploy",
            "SSHClient", "BuildStamp", "FleetLinkCommands",
            "APIClient", "APIModel", "AppCommands", "ClusterCommands", "CommandSupport", "Console", "DatabaseCommands",
            "ContainerCommands",
            "HelmCommands",
            "DaemonVerbs", "HTTPClient", "ManagerCommands", "Model", "MonitoringCommands", "NetworkCommands", "Parse",
            "ResourceCommands", "StorageCommands",
            "ArgumentParser",
        ]),

    // Programs.
    program(
        "ClientExecutable", "Sources/CLI/Executables/hivemind", uses: ["CCrashReports", "CICUData", "RootCommand"]),
    program(
        "DaemonExecutable", "Sources/CLI/Executables/hivemindd",
        uses: ["CAllocator", "CCrashReports", "CICUData", "DaemonTools"]),
    program("LogCapture", "Sources/Runtime/LogCapture", optimized: true, uses: ["CCrashReports"]),

    // The hub.
    module("FleetModel", "Sources/Fleet/Model", uses: ["FleetProtocol", "JSONTree", "Model"]),
    module(
        "FleetStore", "Sources/Fleet/Store",
        uses: ["FleetModel", "FleetProtocol", "JSONTree", "Model", "Crypto", "GRDB"]),
    module(
        "FleetServer", "Sources/Fleet/Server", imports: .loose,
        uses: [
            "AcceptedConnections", "FleetModel", "FleetProtocol", "FleetStore", "Model", "Crypto", "HTTPTypes",
            "HummingbirdCore", "Logging",
            "NIOCore", "NIOPosix", "ServiceLifecycle",
        ]),
    module(
        "FleetCommands", "Sources/Fleet/Commands",
        uses: [
            "APIClient", "Console", "FleetModel", "FleetProtocol", "FleetServer", "FleetStore", "HTTPClient",
            "JSONTree", "Model", "ArgumentParser",
        ]),
    program("FleetExecutable", "Sources/Fleet/Executable", uses: ["CCrashReports", "CICUData", "FleetCommands"]),

    // The feature store.
    .target(name: "CHopsSpark", path: "Sources/Hops/CHopsSpark", exclude: ["Assets"]),
    .target(name: "CHopsUDF", path: "Sources/Hops/CHopsUDF", exclude: ["Assets"]),
    .target(name: "CPredictor", path: "Sources/Hops/CPredictor", exclude: ["Assets"]),
    .target(name: "CStorePage", path: "Sources/Hops/CStorePage", exclude: ["Assets"]),
    module("HopsModel", "Sources/Hops/Model", optimized: true, uses: ["ByteText", "JSONTree", "Spelling"]),
    module("HopsFiles", "Sources/Hops/Files", optimized: true, uses: ["HopsModel", "Programs"]),
    module(
        "HopsCluster", "Sources/Hops/Cluster",
        uses: [
            "SSHClient", "APIClient", "APIModel", "Archive", "ByteText", "HTTPClient", "HopsFiles", "HopsModel",
            "Model", "Threads",
            "Crypto",
        ]),
    module("HopsURLs", "Sources/Hops/URLs", uses: ["ByteText", "HopsModel"]),
    module("HopsDatabases", "Sources/Hops/Databases", uses: ["ByteText", "HopsModel", "HopsURLs"]),
    module(
        "HopsStorage", "Sources/Hops/Storage", optimized: true, uses: ["ByteText", "HopsFiles", "HopsModel", "GRDB"]),
    module(
        "HopsInput", "Sources/Hops/Input", optimized: true,
        uses: ["ByteText", "HopsFiles", "HopsModel", "HopsStorage"]),
    module("HopsLibraries", "Sources/Hops/Libraries", uses: ["HopsModel", "Threads"]),
    module(
        "HopsMySQL", "Sources/Hops/MySQL", optimized: true,
        uses: ["ByteText", "HopsDatabases", "HopsLibraries", "HopsModel"]),
    module("HopsPostgres", "Sources/Hops/Postgres", uses: ["ByteText", "HopsDatabases", "HopsLibraries", "HopsModel"]),
    module(
        "HopsS3", "Sources/Hops/S3", uses: ["ByteText", "HTTPClient", "HopsFiles", "HopsModel", "HopsURLs", "Crypto"]),
    module(
        "HopsConnectors", "Sources/Hops/Connectors",
        uses: [
            "ByteText", "HopsDatabases", "HopsFiles", "HopsInput", "HopsModel", "HopsMySQL", "HopsPostgres", "HopsS3",
            "HopsStorage", "HopsURLs",
        ]),
    module("HopsGroups", "Sources/Hops/Groups", uses: ["HopsFiles", "HopsInput", "HopsModel", "HopsStorage"]),
    module("HopsInputFlags", "Sources/Hops/InputFlags", uses: ["HopsInput", "ArgumentParser"]),
    module("HopsJoins", "Sources/Hops/Joins", uses: ["ByteText", "HopsModel"]),
    module(
        "HopsTransformations", "Sources/Hops/Transformations",
        uses: ["ByteText", "CHopsUDF", "HopsFiles", "HopsModel", "HopsStorage", "Programs"]),
    module(
        "HopsViews", "Sources/Hops/Views", optimized: true,
        uses: ["HopsFiles", "HopsInput", "HopsJoins", "HopsModel", "HopsStorage", "HopsTransformations"]),
    module(
        "HopsMaterialization", "Sources/Hops/Materialization",
        uses: ["HopsConnectors", "HopsFiles", "HopsGroups", "HopsModel", "HopsStorage", "HopsViews"]),
    module(
        "HopsTerminal", "Sources/Hops/Terminal", optimized: true,
        uses: ["ByteText", "HopsFiles", "HopsModel", "ArgumentParser"]),
    module(
        "HopsConnectorCommands", "Sources/Hops/ConnectorCommands",
        uses: [
            "ByteText", "HopsConnectors", "HopsDatabases", "HopsFiles", "HopsGroups", "HopsInput", "HopsInputFlags",
            "HopsMaterialization", "HopsModel", "HopsTerminal", "HopsURLs", "ArgumentParser",
        ]),
    module(
        "HopsPlatform", "Sources/Hops/Platform",
        uses: [
            "APIClient", "APIModel", "ByteText", "HTTPClient", "HopsCluster", "HopsFiles", "HopsModel", "HopsTerminal",
            "HopsURLs", "Model", "Threads", "ArgumentParser",
        ]),
    module(
        "HopsDataServices", "Sources/Hops/DataServices",
        uses: ["APIModel", "ByteText", "HTTPClient", "HopsCluster", "HopsModel", "HopsPlatform", "HopsURLs", "Model"]),
    module(
        "HopsRegistry", "Sources/Hops/Registry",
        uses: [
            "ByteText", "HopsFiles", "HopsInput", "HopsJoins", "HopsModel", "HopsStorage", "HopsTransformations",
            "HopsViews", "Crypto",
        ]),
    module(
        "HopsFileSystems", "Sources/Hops/FileSystems",
        uses: [
            "ByteText", "HTTPClient", "HopsFiles", "HopsModel", "HopsPlatform", "HopsRegistry", "HopsStorage",
            "HopsViews",
        ]),
    module(
        "HopsRemote", "Sources/Hops/Remote",
        uses: ["ByteText", "HTTPClient", "HopsCluster", "HopsFiles", "HopsModel", "Model"]),
    module(
        "HopsDataServiceCommands", "Sources/Hops/DataServiceCommands",
        uses: [
            "HopsDataServices", "HopsFileSystems", "HopsModel", "HopsPlatform", "HopsRemote", "HopsTerminal",
            "ArgumentParser",
        ]),
    module(
        "HopsDatasets", "Sources/Hops/Datasets",
        uses: ["ByteText", "HopsFiles", "HopsJoins", "HopsModel", "HopsStorage", "HopsTransformations", "HopsViews"]),
    module("HopsDeployments", "Sources/Hops/Deployments", uses: ["HopsModel", "HopsRegistry", "HopsStorage"]),
    module(
        "HopsServing", "Sources/Hops/Serving",
        uses: [
            "APIModel", "ByteText", "CPredictor", "HTTPClient", "HopsCluster", "HopsDeployments", "HopsFiles",
            "HopsModel", "HopsRegistry", "HopsRemote", "HopsStorage", "HopsTerminal", "Model", "Programs",
        ]),
    module(
        "HopsDeploymentCommands", "Sources/Hops/DeploymentCommands",
        uses: [
            "ByteText", "HopsDeployments", "HopsFiles", "HopsModel", "HopsRegistry", "HopsServing", "HopsTerminal",
            "ArgumentParser",
        ]),
    module(
        "HopsGroupCommands", "Sources/Hops/GroupCommands",
        uses: ["HopsGroups", "HopsInput", "HopsInputFlags", "HopsModel", "HopsTerminal", "ArgumentParser"]),
    module("HopsInsights", "Sources/Hops/Insights", uses: ["HopsFiles", "HopsInput", "HopsModel", "HopsStorage"]),
    module(
        "HopsInsightCommands", "Sources/Hops/InsightCommands",
        uses: ["HopsInsights", "HopsModel", "HopsTerminal", "ArgumentParser"]),
    module("HopsKafka", "Sources/Hops/Kafka", uses: ["ByteText", "HopsLibraries", "HopsModel", "HopsURLs"]),
    module(
        "HopsKafkaCommands", "Sources/Hops/KafkaCommands",
        uses: [
            "APIModel", "ByteText", "HopsCluster", "HopsFiles", "HopsKafka", "HopsModel", "HopsPlatform",
            "HopsTerminal", "Model", "ArgumentParser",
        ]),
    module(
        "HopsPlatformCommands", "Sources/Hops/PlatformCommands",
        uses: [
            "APIClient", "APIModel", "ByteText", "HopsCluster", "HopsFiles", "HopsModel", "HopsPlatform", "HopsRemote",
            "HopsTerminal", "Model", "ArgumentParser",
        ]),
    module(
        "HopsMetricsCommands", "Sources/Hops/MetricsCommands",
        uses: [
            "APIModel", "ByteText", "HopsCluster", "HopsFiles", "HopsGroups", "HopsModel", "HopsPlatform",
            "HopsPlatformCommands", "HopsTerminal", "Model", "ArgumentParser",
        ]),
    module(
        "HopsValkey", "Sources/Hops/Valkey", uses: ["ByteText", "HopsFiles", "HopsModel", "HopsStorage", "HopsURLs"]),
    module(
        "HopsOnlineTables", "Sources/Hops/OnlineTables", optimized: true,
        uses: ["ByteText", "HopsFiles", "HopsModel", "HopsStorage", "HopsValkey"]),
    module(
        "HopsRegistryCommands", "Sources/Hops/RegistryCommands",
        uses: ["ByteText", "HopsFiles", "HopsModel", "HopsRegistry", "HopsTerminal", "ArgumentParser"]),
    module(
        "HopsRonDB", "Sources/Hops/RonDB",
        uses: ["ByteText", "HopsDatabases", "HopsFiles", "HopsModel", "HopsMySQL", "HopsTerminal"]),
    module(
        "HopsRonDBCommands", "Sources/Hops/RonDBCommands",
        uses: [
            "ByteText", "HopsDatabases", "HopsFiles", "HopsLibraries", "HopsModel", "HopsMySQL", "HopsOnlineTables",
            "HopsPlatform", "HopsRemote", "HopsRonDB", "HopsTerminal", "HopsURLs", "ArgumentParser",
        ]),
    module(
        "HopsHTTPServer", "Sources/Hops/HTTPServer", optimized: true, imports: .loose,
        uses: ["HopsModel", "Threads", "NIOCore", "NIOEmbedded", "NIOHTTP1"]),
    module("HopsOpenAPI", "Sources/Hops/OpenAPI", uses: ["ByteText", "HopsModel", "HopsRemote"]),
    module(
        "HopsServer", "Sources/Hops/Server", optimized: true,
        uses: [
            "ByteText", "CStorePage", "HopsFiles", "HopsHTTPServer", "HopsModel", "HopsOpenAPI", "HopsRemote",
            "HopsStorage", "Model", "Threads",
        ]),
    module(
        "HopsServerCommands", "Sources/Hops/ServerCommands",
        uses: [
            "ByteText", "HopsFiles", "HopsModel", "HopsRemote", "HopsServer", "HopsStorage", "HopsTerminal",
            "ArgumentParser",
        ]),
    module(
        "HopsSetup", "Sources/Hops/Setup",
        uses: [
            "APIModel", "ByteText", "HopsCluster", "HopsFiles", "HopsModel", "HopsRemote", "HopsStorage",
            "HopsTerminal", "Model", "ArgumentParser",
        ]),
    module(
        "HopsShell", "Sources/Hops/Shell",
        uses: [
            "APIClient", "APIModel", "ByteText", "HopsCluster", "HopsFiles", "HopsModel", "HopsPlatform",
            "HopsPlatformCommands", "HopsTerminal", "Model", "Threads", "ArgumentParser",
        ]),
    module(
        "HopsSpark", "Sources/Hops/Spark",
        uses: [
            "APIModel", "ByteText", "CHopsSpark", "HopsCluster", "HopsFiles", "HopsJoins", "HopsModel", "HopsStorage",
            "Model",
        ]),
    module(
        "HopsSparkServices", "Sources/Hops/SparkServices",
        uses: [
            "APIClient", "APIModel", "Archive", "ByteText", "HTTPClient", "HopsCluster", "HopsFiles", "HopsModel",
            "HopsPlatform", "HopsTerminal", "Model", "Programs",
        ]),
    module(
        "HopsSparkCommands", "Sources/Hops/SparkCommands",
        uses: [
            "ByteText", "HopsCluster", "HopsFiles", "HopsModel", "HopsPlatform", "HopsPlatformCommands", "HopsSpark",
            "HopsSparkServices", "HopsTerminal", "ArgumentParser",
        ]),
    module(
        "HopsTool", "Sources/Hops/Tool",
        uses: ["ByteText", "HopsFiles", "HopsModel", "HopsTerminal", "ArgumentParser"]),
    module(
        "HopsTransformationCommands", "Sources/Hops/TransformationCommands",
        uses: ["ByteText", "HopsFiles", "HopsModel", "HopsTerminal", "HopsTransformations", "ArgumentParser"]),
    module(
        "HopsViewCommands", "Sources/Hops/ViewCommands",
        uses: [
            "ByteText", "HopsDatasets", "HopsInputFlags", "HopsJoins", "HopsModel", "HopsTerminal",
            "HopsTransformations", "HopsViews", "ArgumentParser",
        ]),
    program(
        "HopsExecutable", "Sources/Hops/Executable",
        uses: [
            "CCrashReports", "CICUData", "HopsConnectorCommands", "HopsConnectors", "HopsDataServiceCommands",
            "HopsDataServices", "HopsDatasets", "HopsDeploymentCommands", "HopsDeployments", "HopsFileSystems",
            "HopsFiles", "HopsGroupCommands", "HopsGroups", "HopsInsightCommands", "HopsInsights", "HopsKafkaCommands",
            "HopsMaterialization", "HopsMetricsCommands", "HopsModel", "HopsOnlineTables", "HopsPlatform",
            "HopsPlatformCommands", "HopsRegistry", "HopsRegistryCommands", "HopsRemote", "HopsRonDBCommands",
            "HopsServer", "HopsServerCommands", "HopsSetup", "HopsShell", "HopsSpark", "HopsSparkCommands",
            "HopsStorage", "HopsTerminal", "HopsTool", "HopsTransformationCommands", "HopsTransformations",
            "HopsValkey", "HopsViewCommands", "HopsViews", "ArgumentParser",
        ]),

    // Tests.
    module("TestSupport", "Tests/Support", optimized: true, uses: ["Model", "Raft"]),
    module("DiskSimulation", "Tests/DiskSimulation", optimized: true, uses: ["Store", "TestSupport"]),
    program(
        "simulate", "Tests/Simulation", optimized: true,
        uses: [
            "APIModel", "AutomationAPI", "AutomationPlan", "DatabasePlan", "DiskSimulation", "Model", "OIDCPlan",
            "Orchestrator", "Raft", "SourceAPI", "SourcePlan", "StandbyAPI", "StandbyPlan", "Store", "TestSupport",
        ]),
    tests(
        "CLITests", exclude: ["Golden"],
        uses: [
            "APIClient", "APIModel", "AppCommands", "Archive", "ClientPlatform", "ClusterCommands", "CommandSupport",
            "Compose", "Console", "ContainerCommands", "DaemonSupport", "DaemonTools", "DaemonVerbs", "Kubernetes",
            "Model", "ModelFiles", "MonitoringCommands", "NetworkCommands", "Parse", "Projects", "Raft", "Replication",
            "RootCommand", "StorageCommands", "Store", "TestSupport", "Transfers", "ArgumentParser",
        ]),
    tests("ComposeTests", uses: ["ByteText", "Compose", "TestSupport"]),
    tests(
        "DaemonTests", imports: .loose,
        uses: [
            "APIModel", "Alerts", "Backend", "BackupFormat", "ByteText", "ClusterMembership", "ContainerRuntime",
            "Controllers",
            "Daemon", "DaemonSupport", "HTTPAPI", "HTTPClient", "Images", "LogShipper", "Logs", "Model", "ModelWeights",
            "NodeAgent", "NodeMetrics", "OfflineTools", "Orchestrator", "Raft", "Replication", "Routes", "Secrets",
            "Sessions", "SimulatedEffects", "Store", "TestSupport", "VolumeData", "WebRouting", "Crypto", "HTTPTypes",
            "HummingbirdCore", "Logging", "NIOCore", "NIOPosix", "NIOSSL", "ServiceLifecycle", "X509",
        ]),
    tests("DiscoveryTests", uses: ["Discovery", "Model", "TestSupport", "NIOCore", "NIOPosix"]),
    tests(
        "FeatureTests",
        uses: [
            "StandbyAPI", "StandbyPlan", "VolumeDelta",
            "SourceAPI", "SourcePlan",
            "AutomationAPI", "AutomationPlan",
            "APIClient", "APIModel", "Admission", "Backend", "Compliance", "ComplianceAPI", "Controllers",
            "DaemonSupport", "DatabaseAPI", "DatabasePlan", "Discovery", "FleetLinkAPI", "FleetLinkPlan",
            "FleetProtocol", "HTTPAPI", "HelmAPI",
            "HelmCharts", "JSONTree", "Model", "ModelFiles", "ModelWeights", "NodeDiscovery", "NodeDiscoveryAPI",
            "OIDCAPI", "OIDCPlan", "Orchestrator", "Profiler", "Raft", "Replication", "ResourceAPI", "ResourcePlan",
            "SSHClient", "ScanAPI", "Scanning", "SecretSources", "SizingAPI", "SizingPlan", "Store", "TestSupport",
            "UpgradeAPI",
        ]),
    tests("IntegrationTests", uses: ["Model", "TestSupport"]),
    tests("ModelTests", uses: ["APIModel", "ByteText", "JSONTree", "Model", "Programs", "TestSupport"]),
    tests("NetworkTests", uses: ["CLinux", "ContainerNetwork", "Model", "TestSupport"]),
    tests("OrchestratorTests", uses: ["Model", "Orchestrator", "Raft", "Store", "TestSupport"]),
    tests("RaftTests", exclude: ["Scenarios"], uses: ["Raft", "TestSupport"]),
    tests(
        "RuntimeTests",
        uses: [
            "Archive", "CLinux", "ContainerRuntime", "ContainerdAPI", "HTTPClient", "Model", "TestSupport", "Threads",
            "GRPCCore", "Logging", "SwiftProtobuf",
        ]),
    tests("SimulationTests", uses: ["Model", "Orchestrator", "Raft", "Store"]),
    tests("StoreTests", uses: ["DiskSimulation", "Model", "Raft", "Store", "TestSupport", "GRDB"]),
    tests("VolumesTests", uses: ["Model", "TestSupport", "Volumes"]),
]

// SwiftPM compiles a module again only when a direct dependency changes, but its code also depends on the layout of
// types further down. In the cache of scripts/build, indirect dependencies therefore count as direct ones.
if Context.environment["HIVEMIND_CACHED_BUILD"] != nil {
    var below: [String: Set<String>] = [:]
    // Each target is listed after the ones it uses.
    for target in targets {
        var direct: Set<String> = []
        for case .targetItem(let name, _) in target.dependencies { direct.insert(name) }
        let all: Set<String> = direct.reduce(direct) { $0.union(below[$1] ?? []) }
        below[target.name] = all
        target.dependencies += dependencies(all.subtracting(direct).sorted())
    }
}

let package = Package(
    name: "hivemind",
    platforms: [.macOS(.v15)],
    products: [
        .executable(name: "hivemind", targets: ["ClientExecutable"]),
        .executable(name: "hivemindd", targets: ["DaemonExecutable"]),
        .executable(name: "hivemind-log", targets: ["LogCapture"]),
        .executable(name: "hops", targets: ["HopsExecutable"]),
        .executable(name: "hivemind-fleet", targets: ["FleetExecutable"]),
        .library(name: "APIClient", targets: ["APIClient", "APIModel", "Model"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        .package(url: "https://github.com/apple/swift-certificates", from: "1.21.1"),
        .package(url: "https://github.com/apple/swift-crypto", from: "4.5.2"),
        .package(url: "https://github.com/apple/swift-http-types", from: "1.8.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-nio-ssl", from: "2.37.6"),
        .package(url: "https://github.com/apple/swift-protobuf", from: "1.39.0"),
        .package(url: "https://github.com/groue/GRDB.swift", from: "7.10.0"),
        .package(url: "https://github.com/grpc/grpc-swift-2", from: "2.4.3"),
        .package(url: "https://github.com/grpc/grpc-swift-nio-transport", from: "2.9.2"),
        .package(url: "https://github.com/grpc/grpc-swift-protobuf", from: "2.4.1"),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.1", traits: []),
        .package(url: "https://github.com/jpsim/Yams", from: "6.2.2"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
        .package(url: "https://github.com/vapor/jwt-kit", from: "5.7.1"),
    ],
    targets: targets,
    swiftLanguageModes: [.v6]
)
