// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import Compose
package import FeatureAPI
package import Kubernetes

/// A revision's content, converted into objects of the cluster.
package struct HelmManifest: Codable, Sendable {
    private enum CodingKeys: CodingKey { case chart, content, inventory, plan }

    package let chart: HelmChart
    package var content: HelmContent
    /// Only the CLI has them.
    package private(set) var documents: [Value] = []
    let inventory: HelmInventory
    package var plan: KubePlan

    package init(chart: HelmChart, content: HelmContent, documents: [Value], inventory: HelmInventory, plan: KubePlan) {
        self.chart = chart
        self.content = content
        self.documents = documents
        self.inventory = inventory
        self.plan = plan
    }

    /// Every request that the manifest causes goes through the result, so that it has at most its author's permissions.
    func limiting(_ caller: ReleaseObjects) -> ReleaseObjects { caller.limited(to: content.limits) }

    package var areHooksPaused: Bool { content.hooksPaused == true }

    /// Objects that the manifest names, to be deleted with its author's permissions.
    func limiting(_ objects: [HelmObject]) -> [HelmObject] {
        objects.map { object in
            var limited: HelmObject = object
            limited.limits = content.limits
            return limited
        }
    }

    package func hasHooks(of action: KubeHook.Action) -> Bool { !hooks(of: action).isEmpty }

    package func hooks(of action: KubeHook.Action) -> [String] {
        plan.jobs.filter { $0.hook?.runs(before: action) == true || $0.hook?.runs(after: action) == true }.map(\.name)
    }

    func cancelHooks(_ caller: ReleaseObjects) async throws {
        let cluster = limiting(caller)
        do { try await KubeJobRuns.cancelHooks(of: plan, cluster.client, cluster.terminal) } catch
            where error.hasExit(.permission) && content.limits != nil
        {
            // Its author could not have started such a hook either.
        }
    }
}
