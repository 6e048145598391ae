// SPDX-License-Identifier: Apache-2.0
internal import HTTPTypes
internal import Model

/// `?dry_run=true`: the handler runs as ever up to its first write, which is tried instead of made and ends it.
struct DryRun: Sendable {
    /// Thrown by the write, so that nothing that follows it is done.
    struct Ended: Error {
        var changes: [DryRunView.Item]
    }

    @TaskLocal static var current: DryRun?

    /// `?without=`: apps that count as deleted, for the steps that follow a deletion.
    var gone: [ObjectKey]

    private static let goneMax = 256

    /// Handlers that only read before their first write, and whose first write is all they decide. All others refuse.
    private static let prepared: [HTTPRequest.Method: [String]] = [
        .post: [
            "apps/{name}/scale", "apps/{name}/restart", "apps/{name}/stop", "apps/{name}/start", "apps/{name}/rollout",
            "apps/{name}/rename", "apps/{name}/rollback", "volumes/{name}/rename", "volumes/{name}/move", "jobs",
            "jobs/{name}/cancel", "jobs/{name}/retry", "crons/{name}/pause", "crons/{name}/resume",
            "crons/{name}/trigger", "alerts/answer", "rebalance",
        ],
        .put: [
            "apps/{name}/autoscale", "secrets/{name}", "configs/{name...}", "volumes/{name}", "quotas/{name}",
            "network-policies/{name}", "egress-policies/{name}", "network-default", "routes/{name...}", "route-fronts",
            "certificate-authority", "external-services/{name}", "crons/{name}", "alert-rules/{name}",
        ],
        .patch: ["nodes/{id}"],
        .delete: [
            "apps/{name}", "apps/{name}/autoscale", "secrets/{name}", "configs/{name...}", "volumes/{name}",
            "volumes/{name}/move", "volumes/{name}/backups", "nodes/{id}", "quotas/{name}", "network-policies/{name}",
            "routes/{name...}", "route-fronts", "certificate-authority", "external-services/{name}", "jobs/{name}",
            "crons/{name}", "notify/{name}", "log-targets/{name}", "registries/{name...}", "tokens/{id}",
            "cluster/tokens/{id}", "weights/{name}",
        ],
    ]

    static func isPossible(_ route: Route) -> Bool {
        prepared[route.method, default: []].contains { Route.parts(of: "/v1/\($0)") == route.parts }
    }

    /// Nil for a request that does not ask for one, or only reads.
    /// - Throws: `badRequest` where the route is not prepared for it.
    static func asked(by request: APIRequest, of route: Route) throws(Problem) -> DryRun? {
        guard route.method != .get, route.reads == nil, try request.flag("dry_run") else { return nil }
        guard isPossible(route) else {
            let isDeploy = route.parts == Route.parts(of: "/v1/apps/{name}")
            throw Problem(
                .badRequest, "dry_run is not possible here: nothing was changed",
                hint: isDeploy
                    ? "POST the same to /v1/apps/{name}/plan"
                    : "this does more than one change of the cluster's state; leave it out to make the change")
        }
        let names = (request.query["without"] ?? "").split(separator: ",").map { String($0) }
        guard names.count <= goneMax else { throw Problem(.badRequest, "without names more than \(goneMax) apps") }
        if !names.isEmpty { try request.permit(.write, .app) }
        for name in names { try Validation.name(name, kind: "app") }
        let namespace = try request.namespaceFilter() ?? ObjectKey.defaultNamespace
        return DryRun(gone: names.map { ObjectKey(namespace: namespace, name: $0) })
    }

    func answer(_ route: Route, _ request: APIRequest) async throws -> APIReply {
        var changes: [DryRunView.Item] = []
        do {
            // One that comes to its end found nothing to write.
            _ = try await Self.$current.withValue(self) { try await route.handler(request) }
        } catch let ended as Ended {
            changes = ended.changes.filter { item in item.namespace.map { request.isVisible($0) } ?? true }
        }
        return try .json(DryRunView(changes: changes))
    }
}
