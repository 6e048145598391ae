// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Crypto
internal import FoundationEssentials
internal import Idioms
internal import Model
internal import Store

/// What a plan was made from. Its id is the digest of that, part by part: so nothing has to be kept, and a plan that does not hold any
/// more can say what is different.
///
/// What changes all the time does not count: load, heartbeats, where the tasks of others are.
struct PlanFacts: Hashable, Sendable {
    /// Of the app; 0 where there is none.
    let version: UInt64
    /// What was asked for, what the images mean, the contents of secrets and configs, nodes and volumes.
    private let parts: [String]

    private static let words = [
        "the requested services differ", "an image tag now points to a different image",
        "the content of a secret or config changed",
        "nodes or volumes changed",
    ]

    /// - Parameters:
    ///   - asked: as it was sent, after validation.
    ///   - chosen: with the digests of images.
    ///   - stored: with the versions of secrets and configs.
    ///   - salt: of this cluster: an id tells nobody else anything about what was sent.
    init(
        version: UInt64, asked: [ServiceSpec], given: [String: String], chosen: [ServiceSpec], stored: [ServiceSpec],
        places: PlanPlaces, salt: String
    ) throws {
        self.version = version
        let images = chosen.flatMap(\.containers).map { [$0.name, given["image/\($0.image)"] ?? $0.imageDigest ?? ""] }
        let files = stored.flatMap { service in
            FileKind.allCases.flatMap { kind in
                service[kind].map { file in
                    [kind.rawValue, file.name, given["\(kind.rawValue)/\(file.name)"] ?? "\(file.version ?? 0)"]
                }
            }
        }
        parts = [
            try Self.digest(PutAppRequest(services: asked, given: given), salt), try Self.digest(images, salt),
            try Self.digest(files, salt), try Self.digest(places, salt),
        ]
    }

    /// `17-3fa9c1d2-88ab01cd-0c11aa20-5b7d9e10`
    var id: String { (["\(version)"] + parts).joined(separator: "-") }

    private static func digest(_ value: some Encodable, _ salt: String) throws -> String {
        var hash = SHA256()
        hash.update(data: Data(salt.utf8))
        hash.update(data: try JSON.encode(value))
        return Hexadecimal.text(hash.finalize().prefix(4))
    }

    /// - Throws: `badRequest` for what is no id, `preconditionFailed` with what has changed since.
    func check(_ id: String, of app: ObjectKey) throws(Problem) {
        guard id != self.id else { return }
        let given = id.parts(between: "-").map(String.init)
        let isWhole = given.dropFirst().allSatisfy { $0.utf8.count == 8 && Hexadecimal.bytes($0) != nil }
        guard given.count == parts.count + 1, isWhole, let planned = UInt64(given[0]) else {
            throw Problem(
                .badRequest, "invalid plan id \(Validation.shown(id))",
                hint: "use the id that `hivemind app plan` prints at the end")
        }
        var changes = zip(zip(given.dropFirst(), parts), Self.words).filter { $0.0.0 != $0.0.1 }.map(\.1)
        if planned != version {
            changes.insert(
                version == 0
                    ? "the app was deleted"
                    : planned == 0
                        ? "the app was created" : "the app was changed (version ID \(planned), now \(version))",
                at: 0)
        }
        throw Problem(
            .preconditionFailed,
            "the plan for app `\(app)` is out of date: \(changes.joined(separator: "; ")); nothing was changed",
            hint: "create a new plan: hivemind app plan")
    }
}

/// Where tasks may go.
struct PlanPlaces: Hashable, Encodable, Sendable {
    private struct Node: Hashable, Encodable {
        var id: String
        var takesTasks: Bool
        var labels: [String: String]
        var taints: [String]
    }

    private let nodes: [Node]
    /// Where the volumes of the app are.
    private let volumes: [String: String]

    init(_ nodes: [NodeRow], volumes: [String: String]) {
        // One that is silent for a moment is still there.
        self.nodes = nodes.sorted(on: \.id).map { node in
            Node(
                id: node.id.raw, takesTasks: node.availability == .active && node.liveness != .down,
                labels: node.labels, taints: node.taints)
        }
        self.volumes = volumes
    }
}
