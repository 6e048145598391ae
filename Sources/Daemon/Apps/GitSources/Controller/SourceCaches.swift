// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import Model
internal import SourcePlan
package import Store

package enum SourceCaches {
    /// The build caches of the git sources and previews that exist. Each node deletes those of other sources.
    @Sendable package static func names(in view: StateView) throws -> Set<String> {
        var names: Set<String> = []
        for source in try view.sources() {
            for deployment in source.deployments where deployment.phase == .live {
                names.insert(BuildCache.name(key: CommitRun.cacheKey(of: source), namespace: deployment.app.namespace))
            }
        }
        return names
    }
}
