// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Model

// Daemons before 0.4.0 ignore the fields that they do not know, and their plans name no losses. The CLI then runs the
// daemon's own pure functions, or rejects the deploy.
extension PutAppRequest {
    /// Merges the request here if the cluster may still have a node that ignores `keep`.
    /// - Returns: the version of the app on which the deploy must then be conditional.
    package mutating func mergeForOlderCluster(over current: CurrentApp?, of app: String, _ client: Client) async throws
        -> UInt64?
    {
        guard isPartial, await client.featureLevel() ?? .first < .level7 else { return nil }
        let own: Int = services.count
        services = try services(of: app, over: current?.services ?? [])
        (keep, patches) = (nil, nil)
        guard services.count > own else { return nil }
        try current?.checkThatAllIsKnown()
        return current?.version
    }
}

/// The losses and changes of a deploy for which the daemon gives none, because it is older or rejects the deploy.
package struct DeployEstimate: Sendable {
    package let losses: [DeployLoss]
    /// With the values of environment variables.
    package let changes: [SpecChange]

    /// - Parameter plan: of an older daemon.
    package init(_ request: PutAppRequest, of app: String, over current: CurrentApp?, plan: AppPlanView? = nil) throws {
        let present: [ServiceSpec] = current?.services ?? []
        let wanted: [ServiceSpec] = try request.services(of: app, over: present).map { given in
            var spec: ServiceSpec = ServiceChange.normalised(given)
            guard let old = present.first(where: { $0.name == spec.name }) else { return spec }
            spec.routes = spec.routes ?? old.routes
            if let rule: AutoscaleRequest = spec.automation?.autoscale, old.automation?.autoscale != nil {
                spec.replicas = min(max(old.replicas, rule.min, 1), rule.max)
            }
            // Its image probably declares the same volumes as before.
            let made: [MountSpec] = old.mounts.filter { current?.isOfImage($0, old.name) == true }
            spec.mounts += ImageVolumes.mounts(made.map(\.target), for: spec, of: app, kept: made)
            return spec
        }
        let planned: [SpecChange]? = plan?.services.flatMap(\.changes)
        // Only the daemon knows whether an undeclared autoscaler keeps the replicas.
        losses = DeployLoss.between(present, wanted).filter { loss in
            loss.kind != .replicas
                || planned?.contains { $0.service == loss.service && ["replicas", "mode"].contains($0.field) } ?? true
        }
        changes = try SpecChange.ofDeploy(from: present, to: wanted)
    }
}
