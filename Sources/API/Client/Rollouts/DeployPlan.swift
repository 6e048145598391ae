// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Model

/// Repeats a request after it has given the cluster a login for the registry that denied access.
package protocol LoginOffer: Sendable {
    func retrying<Value: Sendable>(_ request: () async throws -> Value, clearing: () -> Void) async throws -> Value
}

/// The changes that a deploy would make. `CommandSupport` prints them.
package struct DeployPlan: Sendable {
    package let app: String
    package private(set) var request: PutAppRequest
    /// As `exact_size` of the deploy.
    package var isExactSize: Bool = false

    package init(app: String, request: PutAppRequest) {
        self.app = app
        self.request = request
    }

    /// - Parameter id: of an earlier plan; the daemon refuses when that does not hold any more.
    package func ask(_ client: Client, holding id: String? = nil, timeout: Duration = .seconds(300)) async throws
        -> Answer<AppPlanView>
    {
        let query: [(String, String?)] = [("plan", id), ("exact_size", isExactSize ? "true" : nil)]
        let answer: Answer<AppPlanView> = try await client.call(
            AppAPI.plan, app, query: query, body: request, timeout: timeout)
        if answer.value.losses == nil { try request.rejectForOlderDaemon() }
        return answer
    }

    /// The same plan, but a missing image or too little capacity is an error, as in the deploy.
    package var strict: DeployPlan {
        var plan: DeployPlan = self
        plan.request.strict = true
        return plan
    }

    /// Fails as the deploy would fail, and changes nothing.
    /// - Parameter login: offers a local registry login to the cluster.
    /// - Returns: nil if the daemon is too old to make plans.
    package func check(
        _ client: Client, holding id: String? = nil, login: (any LoginOffer)? = nil, timeout: Duration
    ) async throws -> AppPlanView? {
        let ask: @Sendable () async throws -> Answer<AppPlanView> = { [strict] in
            try await strict.ask(client, holding: id, timeout: timeout)
        }
        do {
            guard let login else { return try await ask().value }
            return try await login.retrying(ask, clearing: {}).value
        } catch let error as CLIError {
            // Released wording: daemons up to version 0.2.0 send no cause.
            let isUnknownPath = error.cause == .unknownPath || error.message.hasPrefix("there is nothing at ")
            // Only a daemon without the route for plans answers like this.
            guard id == nil, error.exit == .notFound, isUnknownPath else {
                throw await ImageProblem.deployError(error, app: app, client: client)
            }
            if request.newerFeature != nil, await client.featureLevel() ?? .newest < .level7 {
                try request.rejectForOlderDaemon()
            }
            return nil
        }
    }
}

extension PutAppRequest {
    /// A part of the request that an older daemon would drop in silence, in words.
    package var newerFeature: String? {
        if recreate != nil { return "--force-recreate" }
        if domains != nil || services.contains(where: { $0.routes?.isEmpty == false }) { return "routes in a deploy" }
        return services.first { service in
            var spec: ServiceSpec = service
            spec.forgetMountOrigins()
            spec.routes = nil
            return spec.level > .level6
        }.map { "some settings of service `\($0.name)`" }
    }

    package func rejectForOlderDaemon() throws(CLIError) {
        guard let newerFeature else { return }
        throw CLIError(
            .conflict, "the daemon is older than this CLI and does not support \(newerFeature): nothing was deployed",
            hint: "upgrade the daemon, or use a CLI of its version; `hivemind version` shows both versions")
    }
}
