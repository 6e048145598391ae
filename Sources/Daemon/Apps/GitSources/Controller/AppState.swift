// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FeatureAPI
internal import Model
internal import SourcePlan
internal import Store

extension StateView {
    func sources(namespace: String? = nil) throws -> [Source] {
        try list(SourceStore.records, in: namespace).map(\.value)
    }

    func view(of source: Source) throws -> SourceView {
        source.view(current: try fingerprint(of: source.key), pause: try pause(of: source.production), now: Clock.now())
    }

    func fingerprint(of key: ObjectKey) throws -> AppFingerprint {
        let specs: [ServiceSpec] = try services(of: key).filter { !$0.removed }.map { row in
            var spec: ServiceSpec = row.spec
            if !spec.isGlobal { spec.replicas = row.replicas }
            return spec
        }
        var objects: [String: String] = [:]
        var automatic: [String: [String]] = [:]
        for route in try webRoutes(namespace: key.namespace) where route.app == key {
            objects["route \(route.address)"] = try exactJSON(route.spec)
        }
        for file in specs.flatMap({ $0[.config] }) where file.name.hasPrefix("\(key.name).") {
            objects["config \(file.name)"] = try config(key.sibling(file.name))?.data
        }
        for row in try autoscalers(of: key) {

            automatic[row.service] = ["replicas"]
        }
        for row in try serviceSizes(of: key) { automatic[row.service, default: []].append("resources.") }
        let rows: [ServiceRow] = try services(of: key)
        for (row, unpinned) in zip(rows, rows.withoutSharedUpdates) where row.spec != unpinned.spec {
            automatic[row.name, default: []].append("image_")
        }
        return try AppFingerprint(specs, objects: objects, automatic: automatic)
    }
}
