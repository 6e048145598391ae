// swift-tools-version: 6.1
// SPDX-License-Identifier: Apache-2.0
import PackageDescription

// Builds the protoc plugin that `scripts/generate-protos` needs. A package of its own, so that nobody who only builds
// the product compiles it. Versions follow the root package: generated code must match the libraries it links.
let package = Package(
    name: "generators",
    platforms: [.macOS(.v15)],
    dependencies: [
        .package(url: "https://github.com/apple/swift-protobuf", from: "1.39.0", traits: [])
    ],
    targets: [
        .target(
            name: "Generators",
            dependencies: [
                .product(name: "protoc-gen-swift", package: "swift-protobuf")
            ]
        )
    ]
)
