// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
package import ArgumentParser
internal import Model

/// `--route`: the way to ask for an app's name below the cluster domain.
package struct RouteOption: ParsableArguments {
    @Flag(help: "Make the app public at APP.DOMAIN, below the cluster domain.")
    package var route: Bool = false

    package init() {}

    /// - Parameter domains: the values of `--domain`.
    package func adding(to domains: [String], app: String, environment: String? = nil, _ client: Client) async throws
        -> [String]
    {
        guard route else { return domains }
        let free: String = try await client.call(RouteAPI.appDomain, app).value.domain
        // The cluster adds the environment to a host.
        let name: String = environment == nil ? free : app
        return domains.contains(name) ? domains : domains + [name]
    }
}
