// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Adds the cluster's settings to BuildKit's two `Solve` requests. Pure.
enum SolveSettings {
    /// The numbers of the fields that name the frontend and hold its options.
    typealias Fields = (frontend: Int, options: Int)

    /// `Control.Solve` opens a build and exports its result.
    static let control: Fields = (6, 7)
    /// `LLBBridge.Solve` reads a Dockerfile for that build.
    static let gateway: Fields = (2, 3)
    /// BuildKit stores base layers only for an image with a name. One name for all lets it free the older results.
    private static let resultName: String = "hive.internal/build:latest"
    private static let (oldExporter, oldExporterOptions, entitlements, exporters): (Int, Int, Int, Int) = (3, 4, 9, 13)

    static func wantsNewBaseImages(_ request: ProtoMessage, _ fields: Fields) throws -> Bool {
        try request.map(fields.options)["image-resolve-mode"] == "pull"
    }

    /// - Parameter proxies: environment variables for the steps.
    static func withOptions(_ request: ProtoMessage, _ fields: Fields, proxies: [String: String]) throws -> ProtoMessage
    {
        guard !request.text(fields.frontend).isEmpty else { return request }
        var options = try request.map(fields.options)
        // The builder has no bridge, and its host network is that of its job.
        if options["force-network-mode"] != "none" { options["force-network-mode"] = "host" }
        // The mirror decides which image a name means.
        options["image-resolve-mode"] = "pull"
        options.merge(proxies.map { ("build-arg:\($0.key)", $0.value) }) { given, _ in given }
        return request.without(fields.options).with(fields.options, options)
    }

    /// Makes the built-in frontend read a Dockerfile that names another with `# syntax=`.
    static func ignoringSyntax(_ request: ProtoMessage) -> ProtoMessage {
        request.text(gateway.frontend) == "dockerfile.v0" ? request.with(gateway.options, ["cmdline": ""]) : request
    }

    /// Makes BuildKit leave an image uncompressed in its content store, where the node reads it.
    /// - Returns: also the names that the client gave the image; nil if it wants no image.
    static func withExporters(_ given: ProtoMessage) throws -> (request: ProtoMessage, names: [String]?) {
        var wanted = try given.messages(exporters)
        if wanted.isEmpty, !given.text(oldExporter).isEmpty {
            wanted = [ProtoMessage().with(1, given.text(oldExporter)).with(2, try given.map(oldExporterOptions))]
        }
        var request = given.without(exporters).without(oldExporter).without(oldExporterOptions)
        var names: [String]?
        for var exporter in wanted {
            if ["moby", "image"].contains(exporter.text(1)) {
                let options = try exporter.map(2)
                names = (names ?? []) + (options["name"] ?? "").splitBytes(at: ",")
                let kept = options.filter { $0.key.hasBytePrefix("annotation") || $0.key == "source-date-epoch" }
                let own = ["name": resultName, "compression": "uncompressed", "oci-mediatypes": "true"]
                exporter = ProtoMessage().with(1, "image").with(2, kept).with(2, own)
            }
            request = request.with(exporters, exporter)
        }
        return (request.with(entitlements, "network.host"), names)
    }

    /// Makes Docker's clients treat the builder like Docker's classic image store. They then add no attestations, and
    /// push through the node.
    static func withoutSnapshotterLabel(_ workers: ProtoMessage) throws -> ProtoMessage {
        try workers.messages(1).reduce(workers.without(1)) { reply, worker in
            let labels = try worker.map(2).filter { !$0.key.hasByteSuffix(".snapshotter") }
            return reply.with(1, worker.without(2).with(2, labels))
        }
    }
}
