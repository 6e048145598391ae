// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import Model
internal import SourcePlan
package import Store

package enum SourceCaches {
    /// The build caches of the previews that exist. Each node deletes the other caches of git sources.
    @Sendable package static func names(in view: StateView) throws -> Set<String> {
        var names: Set<String> = []
        for source in try view.sources() {
            for deployment in source.deployments where deployment.phase == .live && deployment.domain != nil {
                names.insert(BuildCache.name(key: CommitRun.cacheKey(of: source), namespace: deployment.app.namespace))
            }
        }
        return names
    }
}

extension StateView {
    /// Each preview has a namespace of its own. The cluster's backups leave these out.
    package func previewNamespaces() throws -> Set<String> {
        Set(try sources().flatMap { $0.deployments.dropFirst() }.map(\.app.namespace))
    }
}
