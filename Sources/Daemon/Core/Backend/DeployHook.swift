// SPDX-License-Identifier: Apache-2.0
package import Model

/// A feature that takes part in every deploy and every plan, whichever front end sends it.
package protocol DeployHook: Sendable {
    /// Rejects or adjusts an authorized spec. It must not write.
    /// - Parameter files: the secrets and configs that come with the deploy.
    func admit(_ spec: AppSpec, files: [FileKey], _ backend: NodeBackend) async throws -> AppSpec
    /// Runs after an accepted deploy, also one that changed nothing.
    func deployed(_ app: ObjectKey, _ backend: NodeBackend) async
}
