// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Archive
internal import CUnpack
internal import Console
internal import Model

/// Files for whoever looks for a fault, as they come together.
struct SupportBundle {
    /// What could not be had, and why.
    private(set) var gaps: [String] = []
    private var members: [UInt8] = []
    /// Of a daemon that does not answer: it is not asked again and again.
    private var silence: CLIError?

    mutating func add(_ name: String, _ bytes: [UInt8]) {
        let size = Int64(bytes.count)
        members += TarMember.head("hivemind/\(name)", sizeBytes: size) + bytes
        members += TarMember.padding(size)
    }

    /// As JSON.
    mutating func add(_ name: String, _ ask: () async throws -> any Encodable) async {
        do {
            if let silence { throw silence }
            let value = try await ask()
            add(name, JSONText.pretty(Array(try JSON.encode(value))))
        } catch {
            miss(name, error)
        }
    }

    mutating func miss(_ name: String, _ error: any Error) {
        let fault = error as? CLIError
        if fault?.exit == .connection || fault?.exit == .timeout { silence = fault }
        gaps.append("\(name): \(error)")
    }

    /// All of it, with a list of what is not there.
    func packed() throws(CLIError) -> [UInt8] {
        var whole = self
        if !gaps.isEmpty { whole.add("missing.txt", Array((gaps.joined(separator: "\n") + "\n").utf8)) }
        let plain = whole.members + TarMember.end
        // What cannot be made smaller takes a little more room.
        let room = plain.count + plain.count / 256 + 4_096
        let packed = [UInt8](unsafeUninitializedCapacity: room) { buffer, count in
            plain.withUnsafeBufferPointer { all in
                count = hm_gzip(all.baseAddress, all.count, buffer.baseAddress, buffer.count, 9)
            }
        }
        guard !packed.isEmpty else { throw CLIError(.general, "cannot compress the support bundle: out of memory") }
        return packed
    }
}

/// What of an app may be shown to strangers. This type has no place for values of variables and labels, nor for commands, which
/// may have passwords in them.
struct BundledApp: Encodable, Sendable {
    struct Service: Encodable, Sendable {
        var name: String
        var image: String
        var imageDigest: String
        var replicas: ReplicaCounts
        var reason: Reason?
        var ports: [PortView]
        var resources: Resources
        var restart: RestartPolicy
        /// Names, as of all below.
        var environment: [String]
        var labels: [String]
        var secrets: [String]
        var configs: [String]
        var volumes: [String]
    }

    var name: String
    var namespace: String
    var release: Int
    var status: String
    var reason: Reason?
    var replicas: ReplicaCounts
    var rollout: RolloutView?
    var warnings: [Reason]?
    var createdAt: Timestamp
    var updatedAt: Timestamp
    var services: [Service]

    init(_ app: AppView) {
        name = app.name
        namespace = app.namespace
        release = app.release
        status = app.status.rawValue
        reason = app.reason
        replicas = app.replicas
        rollout = app.rollout
        warnings = app.warnings
        createdAt = app.createdAt
        updatedAt = app.updatedAt
        services = app.services.map { Service($0) }
    }
}

extension BundledApp.Service {
    init(_ service: ServiceView) {
        let spec = service.spec
        var volumes: [String] = []
        for mount in spec.mounts {
            if case .volume(let name) = mount.source { volumes.append(name) }
        }
        self.init(
            name: service.name, image: service.image, imageDigest: service.imageDigest, replicas: service.replicas,
            reason: service.reason, ports: service.ports, resources: spec.resources, restart: spec.restart,
            environment: spec.environment.keys.sorted(), labels: spec.labels.keys.sorted(),
            secrets: spec[.secret].map(\.name), configs: spec[.config].map(\.name), volumes: volumes)
    }
}
