// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import HTTPTypes
package import Model

/// `?dry_run=true`: the handler runs as ever up to its first write, which is tried instead of made and ends it.
package struct DryRun: Sendable {
    /// Thrown by the write, so that nothing that follows it is done.
    package struct Ended: Error {
        var changes: [DryRunView.Item]
        /// Set by a rollback.
        package var rollback: RollbackPreview?

        package init(changes: [DryRunView.Item]) {
            self.changes = changes
        }
    }

    /// The effects that a rollback would have on an app.
    package struct RollbackPreview: Sendable {
        /// The release that it restores.
        var release: Int
        var losses: [DeployLoss]
        /// Values of environment variables are hidden.
        var changes: [SpecChange]
        /// The parts that it does not restore, and the secrets that get an earlier value.
        var warnings: [Reason]

        package init(release: Int, losses: [DeployLoss], changes: [SpecChange], warnings: [Reason]) {
            (self.release, self.losses, self.changes, self.warnings) = (release, losses, changes, warnings)
        }
    }

    /// A `DryRunView`, with the preview of a rollback.
    private struct Reply: Encodable {
        let dryRun: Bool = true
        var release: Int?
        var losses: [DeployLoss]?
        var specChanges: [SpecChange]?
        var warnings: [Reason]?
        var changes: [DryRunView.Item] = []
    }

    /// Whether a route accepts `?dry_run=true`.
    package enum Support: Hashable, Sendable {
        /// For a handler that only reads before its first write, and decides nothing after it.
        case supported
        /// The handler looks at `APIRequest.dryRun`, and has its own reply.
        case handled
        case rejected(hint: String)

        package static let unsupported = rejected(
            hint: "omit dry_run to apply the change; a request with several steps cannot be simulated")
    }

    @TaskLocal package static var current: DryRun?

    /// `?without=`: apps that count as deleted, for the steps that follow a deletion.
    package var gone: [ObjectKey]

    private static let goneMax = 256

    /// Nil for a request that does not ask for one, or only reads.
    /// - Throws: `badRequest` where the route is not prepared for it.
    package static func asked(by request: APIRequest, of route: Route) throws(Problem) -> DryRun? {
        guard route.method != .get, route.reads == nil else { return nil }
        // Ignoring `dry-run` or Kubernetes' `dryRun` would make the change that the caller only wanted to see.
        for name in request.query.keys where name != "dry_run" && name.lowercased().filter(\.isLetter) == "dryrun" {
            throw Problem(
                .badRequest, "unknown parameter \(Validation.shown(name)): nothing was changed",
                hint: "write dry_run=true")
        }
        guard try request.flag("dry_run") else { return nil }
        if case .rejected(let hint) = route.dryRun {
            throw Problem(.badRequest, "this request does not support dry_run: nothing was changed", hint: hint)
        }
        let names = (request.query["without"] ?? "").split(separator: ",").map { String($0) }
        guard names.count <= goneMax else {
            throw Problem(.badRequest, "parameter `without` lists more than \(goneMax) apps")
        }
        if !names.isEmpty { try request.permit(.write, .app) }
        for name in names { try Validation.name(name, kind: "app") }
        let namespace = try request.namespace()
        return DryRun(gone: names.map { ObjectKey(namespace: namespace, name: $0) })
    }

    package func answer(_ route: Route, _ request: APIRequest) async throws -> APIReply {
        if route.dryRun == .handled { return try await route.handler(request) }
        var reply: Reply = Reply()
        do {
            // One that comes to its end found nothing to write.
            _ = try await Self.$current.withValue(self) { try await route.handler(request) }
        } catch let ended as Ended {
            if let rollback = ended.rollback {
                (reply.release, reply.losses) = (rollback.release, rollback.losses)
                (reply.specChanges, reply.warnings) = (rollback.changes, rollback.warnings)
            }
            reply.changes = ended.changes.filter { item in item.namespace.map { request.isVisible($0) } ?? true }
        }
        return try .json(reply)
    }
}
