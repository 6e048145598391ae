// swift-tools-version: 6.1
// SPDX-License-Identifier: Apache-2.0
import PackageDescription

// One line declares a module: its name, its folder below Sources, and the modules directly below it. A module may import
// those and everything that they use. docs/reference/modules.md states each module's job.
let targets: [Target] = [
    // C.
    c("CLinux", "Base/CLinux"),
    c("CCurl", "Base/CCurl", links: ["dl"]),
    c("CUnpack", "Base/CUnpack", links: ["z", "dl"]),
    c("CRE2", "Base/CRE2", links: [":libre2.a"]),
    c("CBuildStamp", "Base/CBuildStamp"),
    c("CCrashReports", "Base/CCrashReports"),
    c("CICUData", "Base/CICUData"),
    c("CAllocator", "Executables/CAllocator"),
    c("CConformances", "Executables/CConformances"),
    c("CProfiler", "Daemon/Monitoring/CProfiler", links: ["dl"]),
    c("CLauncher", "Daemon/Core/Support/Runner/CLauncher"),
    c("CSocketMount", "Daemon/Server/Docker/CSocketMount"),
    .systemLibrary(name: "CNetlink", path: "Sources/Network/CNetlink", pkgConfig: "libnl-route-3.0"),
    .systemLibrary(name: "CNftables", path: "Sources/Network/CNftables", pkgConfig: "libnftables"),
    .systemLibrary(name: "CSeccomp", path: "Sources/Runtime/CSeccomp", pkgConfig: "libseccomp"),

    // These embed the web UIs and the programs in Sources/Python.
    c("PageFiles", "Daemon/Server/Page", data: "Assets"),
    c("CReplica", "Daemon/Data/Databases/CReplica"),
    c("CStorePage", "Hops/Embedded/CStorePage", data: "Assets"),
    c("CHopsSpark", "Hops/Embedded/CHopsSpark"),
    c("CHopsUDF", "Hops/Embedded/CHopsUDF"),
    c("CPredictor", "Hops/Embedded/CPredictor"),

    // Small libraries that know no Hivemind type.
    module("AcceptedConnections", "Base/AcceptedConnections", [.loose], uses: "HummingbirdCore Logging NIOCore"),
    module("AWSSigning", "Base/AWSSigning", uses: "Crypto"),
    module("BaseText", "Base/Text", [.optimized]),
    module("Dockerfiles", "Base/Dockerfiles", [.optimized], uses: "BaseText"),
    module("Idioms", "Base/Idioms"),
    module("Programs", "Base/Programs", [.optimized], uses: "CLinux"),
    module("Archive", "Base/Archive", [.optimized], uses: "CUnpack Programs"),
    module("HTTPClient", "Base/HTTPClient", [.optimized], uses: "CCurl Programs"),

    // Specs, validation and the API that clients and the daemon share.
    module("Model", "Model", [.optimized], uses: "BaseText CRE2"),
    module("BackupFormat", "Model/BackupFormat", uses: "Model Crypto"),
    module("APIModel", "API/Core", [.optimized], uses: "Model"),
    module("APIClient", "API/Client", [.optimized, .loose], uses: "APIModel HTTPClient Idioms Crypto"),
    module("Admission", "API/Admission", uses: "APIModel"),
    module("FeatureAPI", "API/Features", uses: "APIModel CBuildStamp Dockerfiles Idioms Programs"),
    module("ResourceAPI", "API/Resources", uses: "APIModel Idioms"),

    // The files that users write. The CLI and the daemon both read them.
    module("Compose", "Formats/Compose", uses: "BaseText Idioms Yams"),
    module("YAMLOutput", "Formats/YAML", [.optimized], uses: "BaseText Yams"),
    module("Parse", "Formats/Parse", uses: "APIClient Compose"),
    module("Projects", "Formats/Projects", uses: "Admission Archive FeatureAPI Parse YAMLOutput"),
    module("Kubernetes", "Formats/Kubernetes", uses: "Projects ResourceAPI"),

    // The steps of imports and Helm operations. The daemon takes them; the CLI only for dry runs and older daemons.
    module("Deploys", "API/Deploys", uses: "Kubernetes"),

    // Consensus, its log, and the replicated state.
    module("Raft", "Raft/Consensus", [.optimized]),
    module("RaftLog", "Raft/Log", [.optimized], uses: "Model Programs Raft"),
    module("Store", "State", [.optimized], uses: "RaftLog Crypto GRDB"),

    // Effects on one machine.
    module("ContainerdAPI", "Runtime/ContainerdAPI", [.generated], data: "protos", uses: "GRPCCore SwiftProtobuf"),
    module("TaskInspection", "Runtime/TaskInspection", uses: "Model"),
    module("TaskLogs", "Runtime/TaskLogs", [.optimized, .loose], uses: "CUnpack Idioms Workers"),
    module("Workers", "Runtime/Workers", uses: "Model Programs"),
    module(
        "ContainerRuntime", "Runtime/ContainerRuntime", [.loose],
        uses: "Archive CSeccomp ContainerdAPI HTTPClient TaskInspection TaskLogs Workers Crypto "
            + "GRPCCore GRPCNIOTransportHTTP2 GRPCProtobuf Logging NIOCore SwiftProtobuf Yams"),
    module("ContainerNetwork", "Network", [.optimized], uses: "CNetlink CNftables Model Programs"),
    module("Volumes", "Volumes", uses: "Model Programs"),
    module("Discovery", "Discovery", [.optimized, .loose], uses: "Idioms Model Programs NIOCore NIOPosix"),

    // The daemon's core.
    module(
        "DaemonSupport", "Daemon/Core/Support", [.loose],
        uses:
            "APIModel CLauncher ContainerNetwork HTTPClient Idioms Store Logging NIOCore NIOPosix NIOSSL NIOTLS "
            + "ServiceLifecycle"
    ),
    module("Orchestrator", "Daemon/Core/Orchestrator", [.optimized], uses: "Store"),
    module(
        "Replication", "Daemon/Core/Replication", [.optimized, .loose],
        uses: "DaemonSupport Orchestrator UnixSignals X509"),
    module("Control", "Daemon/Core/Control", [.loose], uses: "HTTPClient Replication"),
    module("ClusterMembership", "Daemon/Core/Membership", [.loose], uses: "Control"),
    module("Secrets", "Daemon/Core/Secrets", [.loose], uses: "Replication"),
    module("Backend", "Daemon/Core/Backend", [.loose], uses: "Admission HTTPAPI Images NodeAgent Sessions"),

    // Nodes, tokens, quotas, images and network policies.
    module("ClusterAdmin", "Daemon/Cluster", [.loose], uses: "Backend Images WebRouting"),

    // The work of each node.
    module("SimulatedEffects", "Daemon/Node/Simulated", [.loose], uses: "Idioms Model NIOPosix"),
    module(
        "OfflineTools", "Daemon/Node/Offline", [.loose], uses: "BackupFormat ContainerRuntime Discovery Replication"),
    module("Sessions", "Daemon/Node/Sessions", [.optimized, .loose], uses: "Replication Workers"),
    module("Images", "Daemon/Node/Images", [.loose], uses: "ContainerRuntime Secrets"),
    module("NodeAgent", "Daemon/Node/Agent", [.loose], uses: "ClusterMembership ContainerRuntime Secrets"),
    module(
        "WebRouting", "Daemon/Node/Web", [.optimized, .loose], uses: "ContainerRuntime Control NodeMetrics Secrets"),
    module("NodeDiscovery", "Daemon/Node/NodeDiscovery", [.loose], uses: "ClusterAdmin Discovery FeatureAPI"),
    module("ClusterDNS", "Daemon/Node/ClusterDNS", [.loose], uses: "NodeDiscovery"),
    module("NodeUpgrade", "Daemon/Node/Upgrade", [.loose], uses: "ClusterAdmin FeatureAPI"),

    // The servers of the daemon.
    module("OIDCPlan", "Daemon/Server/OIDC/Plan", uses: "FeatureAPI Store"),
    module(
        "HTTPAPI", "Daemon/Server/HTTP", [.optimized, .loose],
        uses: "AcceptedConnections HTTPClient Replication HTTPTypes HummingbirdCore NIOHTTP1 NIOWebSocket"),
    module("DockerReading", "Daemon/Server/Docker/Reading", [.loose], uses: "AppManagement"),
    module("OIDCLogin", "Daemon/Server/OIDC/Login", [.loose], uses: "ClusterAdmin OIDCPlan JWTKit"),
    module(
        "Routes", "Daemon/Server/Routes", [.loose],
        uses: "Alerts AppManagement OfflineTools PageFiles Projects Telemetry"),
    module(
        "DockerWriting", "Daemon/Server/Docker/Writing", [.loose],
        uses: "Builds CSocketMount DockerReading Crypto NIOCore NIOPosix"),
    module("Gateways", "Daemon/Server/Gateways", [.loose], uses: "AppManagement FleetLink"),

    // Features that deploy and scale apps.
    module("AppManagement", "Daemon/Apps/Management", [.loose], uses: "ClusterAdmin Findings ModelWeights"),
    module("ResourcePlan", "Daemon/Apps/Resources/Plan", uses: "ResourceAPI Store"),
    module("SizingPlan", "Daemon/Apps/Scaling/Plan", uses: "FeatureAPI"),
    module("SourcePlan", "Daemon/Apps/GitSources/Plan", uses: "Compose FeatureAPI Store"),
    module("AutomationPlan", "Daemon/Apps/Automation/Plan", uses: "StandbyPlan"),
    module("Controllers", "Daemon/Apps/Scaling/Controllers", [.loose], uses: "AppManagement SizingPlan Telemetry"),
    module(
        "CustomResources", "Daemon/Apps/Resources/Controller", [.loose],
        uses: "Backend FeatureAPI Findings ResourcePlan"),
    module("FleetLink", "Daemon/Apps/FleetLink", [.loose], uses: "ClusterAdmin FeatureAPI FleetProtocol Telemetry"),
    module(
        "Builds", "Daemon/Apps/Builds", [.loose],
        uses: "AppManagement FeatureAPI GRPCCore GRPCNIOTransportHTTP2 NIOCore NIOPosix"),
    module("ProjectDeploys", "Daemon/Apps/Projects", [.loose], uses: "Builds Projects"),
    module("GitSources", "Daemon/Apps/GitSources/Controller", [.loose], uses: "ProjectDeploys SourcePlan"),
    module("Templates", "Daemon/Apps/Templates", [.loose], uses: "GitSources"),
    module("ManifestRuns", "Daemon/Apps/Manifests", [.loose], uses: "Backend Deploys"),
    module("SecretSources", "Daemon/Apps/SecretSources", [.loose], uses: "FeatureAPI VolumeData"),
    module("Automation", "Daemon/Apps/Automation/Controller", [.loose], uses: "AppManagement AutomationPlan Standby"),

    // Features that keep data.
    module("VolumeDelta", "Daemon/Data/Volumes/Delta", [.optimized, .loose], uses: "Workers Crypto"),
    module("DatabasePlan", "Daemon/Data/Databases/Plan", uses: "FeatureAPI Store"),
    module("StandbyPlan", "Daemon/Data/Standby/Plan", uses: "FeatureAPI Orchestrator"),
    module(
        "VolumeData", "Daemon/Data/Volumes", [.loose],
        uses: "AWSSigning Backend CryptoExtras VolumeDelta Volumes"),
    module("ModelWeights", "Daemon/Data/Models", [.loose], uses: "Logs VolumeData"),
    module("Standby", "Daemon/Data/Standby/Controller", [.loose], uses: "StandbyPlan VolumeData"),
    module(
        "Databases", "Daemon/Data/Databases/Operator", [.loose],
        uses: "AppManagement CReplica CustomResources DatabasePlan"),
    module(
        "ClusterBackups", "Daemon/Data/ClusterBackups", [.loose],
        uses: "Databases GitSources OfflineTools StandbyPlan"),

    // Monitoring.
    module("NodeMetrics", "Daemon/Monitoring/Metrics", [.optimized, .loose], uses: "DaemonSupport"),
    module("Findings", "Daemon/Monitoring/Findings", uses: "APIModel Idioms Orchestrator TaskInspection"),
    module("Alerts", "Daemon/Monitoring/Alerts", [.loose], uses: "Backend Findings WebRouting"),
    module("Logs", "Daemon/Monitoring/Logs", [.optimized, .loose], uses: "WebRouting"),
    module("Telemetry", "Daemon/Monitoring/Telemetry", [.loose], uses: "Logs VolumeData"),
    module("Compliance", "Daemon/Monitoring/Compliance", [.loose], uses: "AppManagement FeatureAPI Telemetry"),
    module("Profiler", "Daemon/Monitoring/Profiler", [.loose], uses: "Backend CProfiler FeatureAPI"),

    // Creates the parts of a node and runs them.
    module(
        "Daemon", "Daemon/Wiring", [.loose],
        uses: "Automation ClusterBackups ClusterDNS Compliance Controllers DockerWriting Gateways ManifestRuns "
            + "NodeUpgrade OIDCLogin Profiler Routes SecretSources SimulatedEffects Templates"),

    // The command line.
    module(
        "Console", "CLI/Support/Console", [.optimized], uses: "APIClient BackupFormat YAMLOutput ArgumentParser"),
    module("DaemonVerbs", "CLI/Commands/Daemon", uses: "Console"),
    module("CommandSupport", "CLI/Support/Commands", uses: "Console Deploys"),
    module("ContainerCommands", "CLI/Commands/Container", uses: "CommandSupport"),
    module("MonitoringCommands", "CLI/Commands/Monitoring", uses: "CommandSupport"),
    module("NetworkCommands", "CLI/Commands/Network", uses: "CommandSupport DaemonVerbs"),
    module("ResourceCommands", "CLI/Commands/Resource", uses: "CommandSupport"),
    module("StorageCommands", "CLI/Commands/Storage", uses: "CommandSupport"),
    module(
        "AppCommands", "CLI/Commands/App", [.loose],
        uses: "MonitoringCommands StorageCommands"),
    module("ClusterCommands", "CLI/Commands/Cluster", uses: "DaemonVerbs MonitoringCommands StorageCommands"),
    module("HelmCommands", "CLI/Commands/Helm", uses: "AppCommands"),
    module(
        "RootCommand", "CLI/Commands/Root",
        uses: "ClusterCommands ContainerCommands HelmCommands NetworkCommands ResourceCommands"),

    // The hub.
    module("FleetProtocol", "Fleet/Protocol", uses: "Model"),
    module(
        "FleetServer", "Fleet/Server", [.loose],
        uses: "AcceptedConnections FleetProtocol Idioms Programs Crypto GRDB HTTPTypes HummingbirdCore NIOPosix "
            + "ServiceLifecycle"),
    module("FleetCommands", "Fleet/Commands", uses: "Archive Console FleetServer"),

    // The feature store.
    module("HopsModel", "Hops/Model", [.optimized], uses: "BaseText"),
    module("HopsFiles", "Hops/System", [.optimized], uses: "HopsModel Programs"),
    module("HopsStorage", "Hops/Storage", [.optimized], uses: "HopsFiles GRDB"),
    module("HopsTerminal", "Hops/Commands/Terminal", uses: "HopsFiles ArgumentParser"),
    module("HopsCluster", "Hops/Cluster", uses: "APIClient Archive HopsFiles"),
    module("HopsDrivers", "Hops/Drivers", uses: "AWSSigning HTTPClient HopsStorage"),
    module("HopsViews", "Hops/Views", [.optimized], uses: "CHopsUDF HopsStorage"),
    module("HopsFeatures", "Hops/Features", uses: "Compose HopsViews Crypto"),
    module(
        "HopsServer", "Hops/Server", [.optimized, .loose],
        uses: "CStorePage HopsCluster HopsStorage NIOCore NIOEmbedded NIOHTTP1"),
    module("HopsConnectors", "Hops/Connectors", uses: "HopsDrivers HopsFeatures"),
    module(
        "HopsPlatform", "Hops/Platform", uses: "CHopsSpark CPredictor HopsCluster HopsDrivers HopsFeatures HopsTerminal"
    ),
    module("HopsPlatformCommands", "Hops/Commands/Platform", uses: "HopsConnectors HopsPlatform"),
    module("HopsStoreCommands", "Hops/Commands/Store", uses: "HopsConnectors HopsServer HopsTerminal"),
    program("HopsExecutable", "Hops/Executable", uses: "CCrashReports CICUData HopsPlatformCommands HopsStoreCommands"),

    // Programs.
    program("LogCapture", "Executables/hivemind-log", [.optimized], uses: "CCrashReports"),
    program("FleetExecutable", "Executables/hivemind-fleet", uses: "CCrashReports CICUData FleetCommands"),
    program("ClientExecutable", "Executables/hivemind", uses: "CConformances CCrashReports CICUData RootCommand"),
    module("DaemonTools", "Executables/DaemonTools", uses: "Daemon DaemonVerbs Yams"),
    program(
        "DaemonExecutable", "Executables/hivemindd", uses: "CAllocator CConformances CCrashReports CICUData DaemonTools"
    ),

    // Tests.
    module("Expectations", "../Tests/Expectations"),
    module("TestSupport", "../Tests/Support", [.optimized], uses: "Model Raft"),
    tests("ComposeTests", "Formats/Compose", uses: "Compose TestSupport"),
    tests("FormatTests", "Formats/Projects", uses: "Projects TestSupport"),
    tests("DiscoveryTests", "Discovery", uses: "Discovery TestSupport"),
    tests("IntegrationTests", "Integration", uses: "TestSupport"),
    tests("ModelTests", "Model", uses: "APIModel Programs TestSupport"),
    tests("NetworkTests", "Network", uses: "ContainerNetwork TestSupport"),
    tests("RaftTests", "Raft", data: "Scenarios", uses: "TestSupport"),
    tests("VolumesTests", "Volumes", uses: "TestSupport Volumes"),
    module("DiskSimulation", "../Tests/Simulation/Disk", [.optimized], uses: "RaftLog TestSupport"),
    tests("RuntimeTests", "Runtime", uses: "ContainerRuntime TestSupport GRPCCore SwiftProtobuf"),
    tests("OrchestratorTests", "Daemon/Orchestrator", uses: "Findings TestSupport"),
    tests("SimulationTests", "Simulation/Nodes", uses: "Orchestrator"),
    tests("StoreTests", "State", uses: "DiskSimulation Store GRDB"),
    program(
        "simulate", "../Tests/Simulation/Cluster", [.optimized],
        uses: "AutomationPlan DatabasePlan DiskSimulation OIDCPlan SourcePlan"),
    tests(
        "FeatureTests", "Daemon/Features",
        uses: "AutomationPlan Builds Compliance Controllers DatabasePlan FleetProtocol HelmCommands NodeDiscovery "
            + "OIDCPlan Profiler ResourcePlan SecretSources SourcePlan TestSupport VolumeDelta"),
    tests("DaemonTests", "Daemon", [.loose], uses: "Daemon TestSupport HummingbirdCore"),
    tests("CLITests", "CLI", data: "Golden", uses: "DaemonTools RootCommand TestSupport"),
    module("FuzzGenerator", "../Tests/Fuzz/Generator", [.optimized], uses: "TestSupport"),
    tests(
        "FuzzTests", "Fuzz", [.loose], data: "Grammars",
        uses: "Console Daemon FuzzGenerator HopsFeatures Projects"),
]

// `scripts/build edit StoreTests` compiles only the named test modules and what they use.
let chosenTests = Context.environment["HIVEMIND_TEST_MODULES"]?.split(separator: " ")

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
    targets: targets.filter { !$0.isTest || chosenTests?.contains(Substring($0.name)) ?? true },
    swiftLanguageModes: [.v6]
)

// The release configuration is the one build that is tested and packaged: docs/decisions/0020-one-build.md.
enum Trait {
    /// For modules that run per byte, per request or per task. Optimizing triples the compile time.
    case optimized
    /// Without MemberImportVisibility. With it, the compiler takes `struct stat` for CoreFoundation's whenever a
    /// dependency loaded that first, so whether a file compiles depends on what was compiled before it.
    case loose
    /// Generated code keeps the defaults that its generator expects.
    case generated
}

/// - Parameter data: a subfolder with files that are not sources.
func module(_ name: String, _ folder: String, _ traits: [Trait] = [], data: String? = nil, uses: String = "") -> Target
{
    let path = folder.hasPrefix("../") ? String(folder.dropFirst(3)) : "Sources/" + folder
    return .target(
        name: name, dependencies: uses.split(separator: " ").map { dependency(String($0)) }, path: path,
        exclude: data.map { [$0] } ?? [], swiftSettings: settings(traits))
}

func program(_ name: String, _ folder: String, _ traits: [Trait] = [], uses: String) -> Target {
    let base = module(name, folder, traits, uses: uses)
    // Programs contain the Swift runtime, so they run on a machine without Swift. SwiftPM's `--static-swift-stdlib` would
    // apply to the tests too, and Swift Testing has no static library.
    var runtime = [
        "-static-stdlib", "-lCoreFoundation", "-l_FoundationICU", "-l_FoundationCShims", "-l_FoundationCollections",
        "-lswiftSynchronization", "-Xlinker", "--no-export-dynamic",
    ]
    // Each container has a log writer. Without shared libraries and relocations, one needs a quarter of the memory.
    if name == "LogCapture" { runtime = ["-static-executable"] }
    // scripts/build generates these files with scripts/lib/function_order.py.
    if name == "DaemonExecutable", Context.environment["HIVEMIND_CACHED_BUILD"] != nil {
        let order = "\(Context.packageDirectory)/function-order"
        let flags = ["--script=\(order).ld", "--symbol-ordering-file=\(order).txt", "--no-warn-symbol-ordering"]
        runtime += flags.flatMap { ["-Xlinker", $0] }
    }
    if uses.contains("CConformances") {
        let functions = ["swift_conformsToProtocol", "swift_conformsToProtocolWithExecutionContext"]
        runtime += functions.flatMap { ["-Xlinker", "--wrap=\($0)"] }
    }
    return .executableTarget(
        name: name, dependencies: base.dependencies, path: base.path, swiftSettings: settings(traits),
        linkerSettings: [.unsafeFlags(linkerFlags()), .unsafeFlags(runtime, .when(configuration: .release))])
}

func tests(_ name: String, _ folder: String, _ traits: [Trait] = [], data: String? = nil, uses: String) -> Target {
    let base = module(name, "../Tests/" + folder, traits, data: data, uses: uses + " Expectations")
    return .testTarget(
        name: name, dependencies: base.dependencies, path: base.path, exclude: base.exclude,
        swiftSettings: settings(traits), linkerSettings: [.unsafeFlags(linkerFlags())])
}

/// scripts/coverage gives an object file that names the folder for the counts.
func linkerFlags() -> [String] {
    ["-use-ld=lld"] + (Context.environment["HIVEMIND_COVERAGE"].map { ["-profile-generate", $0] } ?? [])
}

func c(_ name: String, _ folder: String, data: String? = nil, links: [String] = []) -> Target {
    .target(
        name: name, path: "Sources/" + folder, exclude: data.map { [$0] } ?? [],
        linkerSettings: links.map { .linkedLibrary($0) })
}

func settings(_ traits: [Trait]) -> [SwiftSetting] {
    var features = traits.contains(.generated) ? [] : ["ExistentialAny", "InternalImportsByDefault"]
    if !traits.contains(.generated), !traits.contains(.loose) { features.append("MemberImportVisibility") }
    // With a section for each function, the linker can order them and drop the unused ones.
    var release = ["-enable-testing", "-Xfrontend", "-function-sections"]
    // A separate job for the module's interface would read every file and expand every macro a second time.
    if !traits.contains(.optimized) { release += ["-Onone", "-no-emit-module-separately-wmo"] }
    if Context.environment["HIVEMIND_COVERAGE"] != nil {
        // The counters live in a mapped file, so a killed daemon keeps its counts. All processes of a program share it.
        release += ["-profile-generate", "-profile-coverage-mapping"]
        release += ["-Xllvm", "-runtime-counter-relocation", "-Xllvm", "-instrprof-atomic-counter-update-all"]
    }
    // Defects that the simulation must find, in a build of their own: `make planted-bugs`.
    let planted: [SwiftSetting] = Context.environment["HIVEMIND_PLANTED_BUGS"] == nil ? [] : [.define("PLANTED_BUGS")]
    return features.map { .enableUpcomingFeature($0) } + planted
        + [.unsafeFlags(release, .when(configuration: .release))]
}

func dependency(_ name: String) -> Target.Dependency {
    let products = [
        "GRDB.swift": "GRDB", "Yams": "Yams", "grpc-swift-2": "GRPCCore", "grpc-swift-protobuf": "GRPCProtobuf",
        "grpc-swift-nio-transport": "GRPCNIOTransportHTTP2", "hummingbird": "HummingbirdCore", "jwt-kit": "JWTKit",
        "swift-argument-parser": "ArgumentParser", "swift-certificates": "X509", "swift-crypto": "Crypto CryptoExtras",
        "swift-http-types": "HTTPTypes", "swift-log": "Logging", "swift-nio-ssl": "NIOSSL",
        "swift-nio": "NIOCore NIOEmbedded NIOHTTP1 NIOPosix NIOTLS NIOWebSocket", "swift-protobuf": "SwiftProtobuf",
        "swift-service-lifecycle": "ServiceLifecycle UnixSignals",
    ]
    let owner = products.first { $0.value.split(separator: " ").contains(Substring(name)) }
    return owner.map { .product(name: name, package: $0.key) } ?? .target(name: name)
}

let direct = Dictionary(uniqueKeysWithValues: targets.map { ($0.name, $0.dependencies) })
for target in targets {
    // A folder may hold the folder of another module.
    let prefix = (target.path ?? "") + "/"
    target.exclude += targets.compactMap(\.path).filter { $0.hasPrefix(prefix) }.map {
        String($0.dropFirst(prefix.count))
    }

    // SwiftPM compiles a module again only when a direct dependency changes, but its code also depends on the layout of
    // types further down. In the cache of scripts/build, indirect dependencies therefore count as direct ones.
    guard Context.environment["HIVEMIND_CACHED_BUILD"] != nil else { continue }
    var found: Set<String> = []
    var queue = [target.name]
    while let next = queue.popLast() {
        for case .targetItem(let name, _) in direct[next] ?? [] where found.insert(name).inserted { queue.append(name) }
    }
    for case .targetItem(let name, _) in target.dependencies { found.remove(name) }
    target.dependencies += found.sorted().map(dependency)
}
