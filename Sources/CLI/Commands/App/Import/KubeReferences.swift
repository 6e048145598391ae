// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
internal import Console
package import Kubernetes
internal import Model
internal import Projects

extension KubeExisting {
    /// Looks in the cluster for the Secrets and ConfigMaps that a plan uses and does not define.
    /// - Parameter isLeaving: true for an object that is about to be deleted, by its kind, namespace and name.
    package static func find(
        for plan: KubePlan, client: (String?) -> Client, isLeaving: (_ isSecret: Bool, String, String) -> Bool
    ) async throws -> KubeExisting {
        var found: KubeExisting = KubeExisting()
        for (given, references) in Dictionary(grouping: plan.references, by: \.namespace) {
            let client: Client = client(given), fresh: Client.Query = [("consistency", "linearizable")]
            // Without a namespace, a client gets the objects of all namespaces that its token may read.
            var namespace: String = given ?? plan.namespace
            if client.namespace == nil {
                namespace = try await client.call(TokenAPI.whoAmI).value.namespace ?? namespace
            }
            let own: [ProjectPlan.GivenFile] = plan.files.filter { $0.namespace == given }.map(\.file)
            func isUsable(_ kind: FileKind, _ space: String, _ name: String) -> Bool {
                space == namespace && !isLeaving(kind == .secret, space, name)
                    && !own.contains { $0.kind == kind && $0.name == name }
            }
            if references.contains(where: { $0.kind == .secret }) {
                let secrets: [SecretView] = try await client.call(SecretAPI.list, query: fresh).value.items
                found.secrets[given] = Set(secrets.filter { isUsable(.secret, $0.namespace, $0.name) }.map(\.name))
            }
            for name in Set(references.map { String("\($0.name).".prefix(190)) }) {
                for config in try await client.call(ConfigAPI.list, query: [("prefix", name)] + fresh).value.items
                where isUsable(.config, config.namespace, config.name) {
                    found.configs[given, default: [:]][config.name] = config.data
                }
            }
        }
        return found
    }
}
