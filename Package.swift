// swift-tools-version: 6.1
// SPDX-License-Identifier: Apache-2.0
import PackageDescription

// Defects to be found by the simulation, in builds of their own: `make planted-bugs`.
let planted: [SwiftSetting] =
    Context.environment["HIVEMIND_PLANTED_BUGS"] == nil ? [] : [.define("PLANTED_BUGS")]

let strict: [SwiftSetting] =
    planted + [
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .enableUpcomingFeature("InternalImportsByDefault"),
        .unsafeFlags(["-warnings-as-errors"]),
    ]

// The rooms that simulated clusters are made of, and step through by the million, are optimised in debug builds too: one build
// runs every test.
let quick: [SwiftSetting] = [
    .unsafeFlags(
        ["-O", "-whole-module-optimization", "-num-threads", "2", "-disable-batch-mode"], .when(configuration: .debug))
]

// What runs once for a command, or only carries messages to containerd, is optimised for size.
let small: [SwiftSetting] = [.unsafeFlags(["-Osize"], .when(configuration: .release))]

// A type that is found by its name has the runtime search all conformances of the program, hundreds of times in a short command.
// Not for a module with a `Mutex`: on that the compiler of Swift 6.3 crashes.
let direct: [SwiftSetting] = [
    .unsafeFlags(
        ["-Xfrontend", "-disable-concrete-type-metadata-mangled-name-accessors"], .when(configuration: .release))
]

// The toolchain's own linker, so that equal functions are folded alike on every system.
let linked: [LinkerSetting] = [
    .unsafeFlags(
        ["-use-ld=lld", "-Xlinker", "--script=\(Context.packageDirectory)/packaging/release.ld"],
        .when(configuration: .release))
]

// With MemberImportVisibility the compiler takes `struct stat` for CoreFoundation's whenever a dependency loaded that first:
// whether a file compiles then depends on what was compiled before it. Modules that meet both do without.
let strictButMembers: [SwiftSetting] = [
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .unsafeFlags(["-warnings-as-errors"]),
]

// Generated code is not ours to restyle: it keeps the language mode, not the strict features.
let generated: [SwiftSetting] = small

let argumentParser = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let certificates = Target.Dependency.product(name: "X509", package: "swift-certificates")
let crypto = Target.Dependency.product(name: "Crypto", package: "swift-crypto")
let grdb = Target.Dependency.product(name: "GRDB", package: "GRDB.swift")
let grpcCore = Target.Dependency.product(name: "GRPCCore", package: "grpc-swift-2")
let grpcProtobuf = Target.Dependency.product(name: "GRPCProtobuf", package: "grpc-swift-protobuf")
let grpcTransport = Target.Dependency.product(name: "GRPCNIOTransportHTTP2", package: "grpc-swift-nio-transport")
let hummingbird = Target.Dependency.product(name: "Hummingbird", package: "hummingbird")
let hummingbirdCore = Target.Dependency.product(name: "HummingbirdCore", package: "hummingbird")
let httpTypes = Target.Dependency.product(name: "HTTPTypes", package: "swift-http-types")
let lifecycle = Target.Dependency.product(name: "ServiceLifecycle", package: "swift-service-lifecycle")
let signals = Target.Dependency.product(name: "UnixSignals", package: "swift-service-lifecycle")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nioHTTP1 = Target.Dependency.product(name: "NIOHTTP1", package: "swift-nio")
let nioPosix = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")
let nioSSL = Target.Dependency.product(name: "NIOSSL", package: "swift-nio-ssl")
let nioTLS = Target.Dependency.product(name: "NIOTLS", package: "swift-nio")
let nioWebSocket = Target.Dependency.product(name: "NIOWebSocket", package: "swift-nio")
let protobuf = Target.Dependency.product(name: "SwiftProtobuf", package: "swift-protobuf")
let yams = Target.Dependency.product(name: "Yams", package: "Yams")

let package = Package(
    name: "hivemind",
    platforms: [.macOS(.v15)],
    products: [
        .executable(name: "hivemind", targets: ["ClientExecutable"]),
        .executable(name: "hivemindd", targets: ["DaemonExecutable"]),
        .executable(name: "hivemind-log", targets: ["LogCapture"]),
        .library(name: "APIClient", targets: ["APIClient"]),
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
    ],
    targets: [
        // Values and pure rooms.
        .target(
            name: "Model", dependencies: ["JSONTree"],
            exclude: ["BackupFormat", "CCrashReports", "JSONTree", "Programs", "Spelling", "Threads"],
            swiftSettings: strict + quick + direct),
        .target(
            name: "BackupFormat", dependencies: ["Model", crypto], path: "Sources/Model/BackupFormat",
            swiftSettings: strict),
        .target(name: "JSONTree", path: "Sources/Model/JSONTree", swiftSettings: strict + quick),
        .target(name: "Spelling", path: "Sources/Model/Spelling", swiftSettings: strict),
        .target(name: "CCrashReports", path: "Sources/Model/CCrashReports"),
        .target(name: "Threads", path: "Sources/Model/Threads", swiftSettings: strict),
        .target(
            name: "Programs", dependencies: ["CLinux"], path: "Sources/Model/Programs", swiftSettings: strict),
        .target(name: "Raft", path: "Sources/Raft/Consensus", swiftSettings: strict + quick),
        .target(
            name: "Store",
            dependencies: ["Model", "Raft", "Threads", crypto, grdb],
            path: "Sources/Raft/Store",
            swiftSettings: strict + quick
        ),
        .target(
            name: "Orchestrator",
            dependencies: ["Model", "Raft", "Store"],
            path: "Sources/Daemon/Orchestrator",
            swiftSettings: strict + quick
        ),

        // Effect rooms.
        .target(name: "CCurl", path: "Sources/Runtime/CCurl", linkerSettings: [.linkedLibrary("dl")]),
        .target(
            name: "HTTPClient", dependencies: ["CCurl", "Threads"], path: "Sources/Runtime/HTTPClient",
            swiftSettings: strict),
        .systemLibrary(
            name: "CSeccomp",
            path: "Sources/Runtime/CSeccomp",
            pkgConfig: "libseccomp",
            providers: [.apt(["libseccomp-dev"])]
        ),
        .target(
            name: "ContainerdAPI",
            dependencies: [protobuf, grpcCore, grpcProtobuf],
            path: "Sources/Runtime/ContainerdAPI",
            exclude: ["protos"],
            swiftSettings: generated
        ),
        .target(
            name: "Archive", dependencies: ["CLinux", "CUnpack", "Threads"], path: "Sources/Runtime/Archive",
            swiftSettings: strict),
        .target(
            name: "CUnpack", path: "Sources/Runtime/CUnpack",
            linkerSettings: [.linkedLibrary("z"), .linkedLibrary("dl")]),
        .target(
            name: "ContainerRuntime",
            dependencies: [
                "Model", "ContainerdAPI", "CSeccomp", "CUnpack", "HTTPClient", "CLinux", "Programs", "Threads",
                "Archive", crypto,
                grpcCore,
                grpcProtobuf,
                grpcTransport,
                logging, nioCore, protobuf, yams,
            ],
            path: "Sources/Runtime/ContainerRuntime",
            swiftSettings: strictButMembers + small
        ),
        .executableTarget(
            name: "LogCapture", dependencies: ["CCrashReports"], path: "Sources/Runtime/LogCapture",
            swiftSettings: strict, linkerSettings: linked),
        .target(name: "CLinux", path: "Sources/Network/CLinux"),
        .systemLibrary(
            name: "CNetlink",
            path: "Sources/Network/CNetlink",
            pkgConfig: "libnl-route-3.0",
            providers: [.apt(["libnl-3-dev", "libnl-route-3-dev", "libnl-nf-3-dev"])]
        ),
        .systemLibrary(
            name: "CNftables",
            path: "Sources/Network/CNftables",
            pkgConfig: "libnftables",
            providers: [.apt(["libnftables-dev"])]
        ),
        .target(
            name: "ContainerNetwork",
            dependencies: ["Model", "JSONTree", "Programs", "Threads", "CLinux", "CNetlink", "CNftables"],
            path: "Sources/Network",
            exclude: ["CLinux", "CNetlink", "CNftables"],
            swiftSettings: strict
        ),
        .target(name: "Volumes", dependencies: ["Model", "Threads", "CLinux"], swiftSettings: strict),
        .target(
            name: "Discovery", dependencies: ["Model", "CLinux", "Threads", nioCore, nioPosix],
            swiftSettings: strictButMembers),

        // Wiring and surfaces.
        .target(
            name: "Daemon",
            dependencies: [
                "Model", "Raft", "Store", "Orchestrator", "ContainerRuntime", "ContainerNetwork", "Volumes",
                "Discovery", "Archive", "BackupFormat", "CLinux", "CUnpack", "HTTPClient", "JSONTree", "PageFiles", "Programs",
                "Spelling",
                "Threads",
                certificates, crypto, hummingbird, hummingbirdCore, httpTypes, lifecycle, logging, nioCore, nioPosix,
                nioHTTP1, nioSSL, nioTLS, nioWebSocket, signals,
            ],
            path: "Sources/Daemon",
            exclude: ["Orchestrator", "Page"],
            swiftSettings: strictButMembers
        ),
        // The web page, as it stands in the program.
        .target(name: "PageFiles", path: "Sources/Daemon/Page", exclude: ["Assets"]),
        .target(name: "CICUData", path: "Sources/CLI/CICUData"),
        .target(
            name: "APIClient", dependencies: ["Model", "HTTPClient", crypto], path: "Sources/CLI/APIClient",
            swiftSettings: strict + small),
        .target(
            name: "Compose", dependencies: ["JSONTree", "Spelling", yams], path: "Sources/CLI/Compose",
            swiftSettings: strict + quick),
        .target(
            name: "CLI",
            dependencies: [
                "APIClient", "Model", "HTTPClient", "Archive", "Compose", "Spelling", "Threads", "Daemon",
                "BackupFormat", "CUnpack",
                "JSONTree", "Programs", argumentParser, crypto, yams,
            ],
            exclude: ["APIClient", "CICUData", "Compose", "Executables"],
            swiftSettings: strict + small
        ),
        .executableTarget(
            name: "ClientExecutable", dependencies: ["CCrashReports", "CLI", "CICUData"],
            path: "Sources/CLI/Executables/hivemind",
            swiftSettings: strict, linkerSettings: linked),
        .executableTarget(
            name: "DaemonExecutable", dependencies: ["CCrashReports", "CLI", "CICUData"],
            path: "Sources/CLI/Executables/hivemindd",
            swiftSettings: strict, linkerSettings: linked),

        // Tests.
        .target(
            name: "TestSupport", dependencies: ["Model", "Raft"], path: "Tests/Support", swiftSettings: strict + quick),
        .target(
            name: "DiskSimulation", dependencies: ["Store", "TestSupport"], path: "Tests/DiskSimulation",
            swiftSettings: strict + quick),
        .executableTarget(
            name: "simulate",
            dependencies: ["DiskSimulation", "Orchestrator", "Store", "Raft", "Model", "TestSupport"],
            path: "Tests/Simulation",
            swiftSettings: strict + quick
        ),
        .testTarget(name: "ModelTests", dependencies: ["JSONTree", "Model", "Programs"], swiftSettings: strict),
        .testTarget(
            name: "RaftTests",
            dependencies: ["Raft", "TestSupport"],
            exclude: ["Scenarios"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "StoreTests", dependencies: ["DiskSimulation", "Store", "Raft", "Model", "TestSupport", grdb],
            swiftSettings: strict),
        .testTarget(
            name: "OrchestratorTests",
            dependencies: ["Orchestrator", "Store", "Raft", "Model", "TestSupport"],
            swiftSettings: strict
        ),
        .testTarget(
            name: "RuntimeTests",
            dependencies: [
                "Archive", "CLinux", "ContainerRuntime", "ContainerdAPI", "HTTPClient", "Model", "Threads",
                "TestSupport", grpcCore, logging,
                protobuf,
            ],
            swiftSettings: strict
        ),
        .testTarget(
            name: "NetworkTests", dependencies: ["ContainerNetwork", "CLinux", "Model", "TestSupport"],
            swiftSettings: strict),
        .testTarget(
            name: "VolumesTests", dependencies: ["Volumes", "Model", "TestSupport"], swiftSettings: strict),
        .testTarget(
            name: "DiscoveryTests",
            dependencies: ["Discovery", "Model", "TestSupport", nioCore, nioPosix],
            swiftSettings: strict
        ),
        .testTarget(
            name: "DaemonTests",
            dependencies: [
                "Daemon", "BackupFormat", "Store", "Orchestrator", "Model", "Raft", "TestSupport", lifecycle, logging,
                nioCore,
                nioPosix, nioSSL,
            ],
            swiftSettings: strictButMembers
        ),
        .testTarget(
            name: "CLITests",
            dependencies: [
                "APIClient", "CLI", "Compose", "Daemon", "Store", "Raft", "Model", "TestSupport", argumentParser,
            ],
            exclude: ["Golden"],
            swiftSettings: strict
        ),
        .testTarget(name: "ComposeTests", dependencies: ["Compose"], swiftSettings: strict),
        .testTarget(
            name: "SimulationTests",
            dependencies: ["Orchestrator", "Store", "Raft", "Model", "TestSupport"],
            swiftSettings: strict
        ),
        .testTarget(name: "IntegrationTests", dependencies: ["Model", "TestSupport"], swiftSettings: strict),
    ],
    swiftLanguageModes: [.v6]
)
