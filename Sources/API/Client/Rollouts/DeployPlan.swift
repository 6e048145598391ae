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
        return try await client.call(AppAPI.plan, app, query: query, body: request, timeout: timeout)
    }

    /// The same plan, but a missing image or too little capacity is an error, as in the deploy.
    package var strict: DeployPlan {
        var plan: DeployPlan = self
        plan.request.strict = true
        return plan
    }

    /// Fails as the deploy would fail, and changes nothing.
    /// - Parameter login: offers a local registry login to the cluster.
    package func check(
        _ client: Client, holding id: String? = nil, login: (any LoginOffer)? = nil, timeout: Duration
    ) async throws -> AppPlanView {
        let ask: @Sendable () async throws -> Answer<AppPlanView> = { [strict] in
            try await strict.ask(client, holding: id, timeout: timeout)
        }
        do {
            guard let login else { return try await ask().value }
            return try await login.retrying(ask, clearing: {}).value
        } catch let error as CLIError {
            throw await ImageProblem.deployError(error, app: app, client: client)
        }
    }
}
