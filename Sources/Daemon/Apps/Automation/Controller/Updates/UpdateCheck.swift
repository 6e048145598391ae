// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import HTTPAPI
package import Model

/// Warns at each deploy of an `auto_update` that has no effect.
package struct UpdateCheck: DeployHook {
    package init() {}

    package func admit(_ spec: AppSpec, files: [FileKey], _ backend: NodeBackend) async throws -> AppSpec {
        for service in spec.services where service.automation?.autoUpdate != nil {
            let subject = "service `\(service.name)` is not updated automatically"
            if service.isDatabase {
                RequestContext.current?.warn(
                    "\(subject), because it is a database; `hivemind image outdated` reports its newer images")
            } else if service.containers.allSatisfy({ $0.image.contains("@") }) {
                RequestContext.current?.warn("\(subject), because its image is pinned to a digest")
            } else if let database = service.database(among: spec.services) {
                RequestContext.current?.warn("\(subject), because the database `\(database.name)` has the same image")
            }
        }
        return spec
    }

    package func deployed(_ app: ObjectKey, _ backend: NodeBackend) async {}
}
