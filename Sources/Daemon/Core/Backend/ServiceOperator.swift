// SPDX-License-Identifier: Apache-2.0
package import Model
package import Store
internal import Synchronization

/// A module that manages the services with its name in `ServiceSpec.operatorLabel`. Each method throws a `Problem` to reject a request.
package protocol ServiceOperator: Sendable {
    /// Runs before the images of a deploy or a plan are looked up.
    func prepare(_ spec: AppSpec, _ backend: NodeBackend) async throws
    /// Runs before every write of the backend that can damage a managed service.
    func admit(_ operation: ChangeImpact.Operation, _ backend: NodeBackend) async throws
    /// Creates the records and secrets that an admitted change needs. A dry run does not call it.
    func provide(for change: Change, _ backend: NodeBackend) async throws
    /// The missing secrets that a deploy uses and that `provide` will create. A plan counts them as present.
    func providedSecrets(for spec: AppSpec, in view: StateView) throws -> [ObjectKey]
    func admit(overwriting volume: ObjectKey, _ backend: NodeBackend) async throws
}

extension NodeBackend {
    package func register(_ serviceOperator: any ServiceOperator) { operators.withLock { $0.append(serviceOperator) } }

    package var serviceOperators: [any ServiceOperator] { operators.withLock { $0 } }

    /// Checks that no operator depends on the files of a volume that is about to get other content.
    package func permit(toOverwrite volume: ObjectKey) async throws {
        for serviceOperator in serviceOperators { try await serviceOperator.admit(overwriting: volume, self) }
    }
}
