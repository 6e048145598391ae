// SPDX-License-Identifier: Apache-2.0
internal import Model
package import Store

extension StateView {
    /// A push must not bring back an app that a user has stopped or deleted.
    package func pause(of deployment: Deployment) throws -> String? {
        guard deployment.success != nil else { return nil }
        guard try app(deployment.app)?.deleting == false else { return "the app was deleted or renamed" }
        guard try stopTime(of: deployment.app) == nil else { return "the app is stopped" }
        return try stoppedServices(of: deployment.app).min().map { "service \($0) is stopped" }
    }
}
