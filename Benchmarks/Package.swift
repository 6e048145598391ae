// swift-tools-version: 6.1
// SPDX-License-Identifier: Apache-2.0
import PackageDescription

// Apart from the product's package: drives the real binaries from outside, builds in seconds. The one room it drives by
// itself, because no command leads there alone, is the network's, seen through `Rooms`.
let strict: [SwiftSetting] = [
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .unsafeFlags(["-warnings-as-errors"]),
]

let package = Package(
    name: "hivemind-bench",
    targets: [
        .executableTarget(
            name: "Bench", dependencies: ["Model", "ContainerNetwork"], path: "Sources/Bench",
            swiftSettings: [.unsafeFlags(["-warnings-as-errors"])]),
        .target(
            name: "Model", dependencies: ["ByteText", "JSONTree"], path: "Rooms/Model",
            exclude: [
                "API", "BackupFormat", "ByteText", "CCrashReports", "JSONTree", "Programs", "Spelling", "Threads",
            ],
            swiftSettings: strict),
        .target(name: "ByteText", path: "Rooms/Model/ByteText", swiftSettings: strict),
        .target(name: "JSONTree", path: "Rooms/Model/JSONTree", swiftSettings: strict),
        .target(name: "Threads", path: "Rooms/Model/Threads", swiftSettings: strict),
        .target(name: "Programs", dependencies: ["CLinux"], path: "Rooms/Model/Programs", swiftSettings: strict),
        .target(name: "CLinux", path: "Rooms/Network/CLinux"),
        .systemLibrary(name: "CNetlink", path: "Rooms/Network/CNetlink", pkgConfig: "libnl-route-3.0"),
        .systemLibrary(name: "CNftables", path: "Rooms/Network/CNftables", pkgConfig: "libnftables"),
        .target(
            name: "ContainerNetwork",
            dependencies: ["Model", "ByteText", "JSONTree", "Programs", "Threads", "CLinux", "CNetlink", "CNftables"],
            path: "Rooms/Network", exclude: ["CLinux", "CNetlink", "CNftables"], swiftSettings: strict),
    ],
    swiftLanguageModes: [.v6]
)
