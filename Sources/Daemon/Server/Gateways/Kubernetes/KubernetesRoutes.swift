// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import AppManagement
package import Backend
internal import BaseText
internal import ClusterAdmin
internal import DaemonSupport
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Store

/// `/api/k8s`: the cluster in the format of the Kubernetes API. Each route needs the permission of its `/v1` equivalent.
package enum KubernetesRoutes {
    private typealias Items = (items: [JSONValue], index: UInt64)

    private static let selectableFields: [String] = [
        "metadata.name", "metadata.namespace", "spec.nodeName", "status.phase",
    ]

    package static func routes(_ backend: NodeBackend, logs: AppLogs) -> [Route] {
        [
            list("nodes", of: "Node", .node) { _ in
                let nodes: ItemList<NodeView> = try await Nodes(backend).nodes()
                return (nodes.items.map(KubernetesObjects.node), nodes.index)
            },
            list("namespaces", of: "Namespace", .app) { request in
                var names: [String] = request.caller.namespace.map { [$0] } ?? []
                if names.isEmpty { names = try await backend.state.read { try namespaces($0) } }
                return (names.map(KubernetesObjects.namespace), backend.appliedIndex)
            },
            list("pods", of: "Pod", .task) { request in try await pods(in: try request.namespaceFilter(), backend) },
            list("deployments", of: "Deployment", .app) { request in
                let apps: ItemList<AppView> = try await Apps(backend).apps(namespace: try request.namespaceFilter())
                return (apps.items.map(KubernetesObjects.deployment), apps.index)
            },
            list("services", of: "Service", .service) { request in
                let apps: ItemList<AppView> = try await Apps(backend).apps(namespace: try request.namespaceFilter())
                return (apps.items.flatMap(KubernetesObjects.services), apps.index)
            },
            Route(PodLogs.endpoint, reads: .local) { request in try await PodLogs.reply(to: request, backend, logs) },
            Route(KubernetesProxy.endpoint) { request in try await KubernetesProxy.reply(to: request) },
        ]
    }

    private static func list(
        _ plural: String, of kind: String, _ permission: EndpointAccess.Kind,
        _ read: @escaping @Sendable (APIRequest) async throws -> Items
    ) -> Route {
        let endpoint: Endpoint<NoBody, RawBody> = Endpoint(
            .get, "/api/k8s/\(plural)", access: .read(permission), group: .events,
            summary: "List \(plural) in the format of Kubernetes", query: ["labelSelector", "fieldSelector"],
            replyType: "application/json")
        return Route(endpoint, reads: .local) { request in
            let labels: LabelSelector = try LabelSelector(request.query["labelSelector"] ?? "")
            let fields: LabelSelector = try LabelSelector(request.query["fieldSelector"] ?? "")
            if let unknown = fields.keys.first(where: { !selectableFields.contains($0) }) {
                throw Problem(
                    .badRequest, "field \(Validation.shown(unknown)) is not supported in fieldSelector",
                    hint: "use \(selectableFields.joined(separator: ", "))")
            }
            guard try !request.flag("watch") else {
                throw Problem(.badRequest, "`watch` is not supported", hint: "follow GET /api/realtime/events instead")
            }
            let all: Items = try await read(request)
            let items: [JSONValue] = all.items.filter { matches($0, labels: labels, fields: fields) }
            return .json(tree: KubernetesObjects.list(kind, items, index: all.index), index: all.index)
        }
    }

    private static func matches(_ item: JSONValue, labels: LabelSelector, fields: LabelSelector) -> Bool {
        var labelValues: [String: String] = [:], fieldValues: [String: String] = [:]
        for key in labels.keys { labelValues[key] = item.member(["metadata", "labels", key]).text }
        for key in fields.keys { fieldValues[key] = item.member(key.split(separator: ".").map(String.init)).text }
        return labels.matches(labelValues) && fields.matches(fieldValues)
    }

    private static func pods(in namespace: String?, _ backend: NodeBackend) async throws -> Items {
        let tasks: TaskListView = try await Tasks(backend).tasks(namespace: namespace, app: nil, all: false)
        let rows: [TaskRow] = try await backend.state.read { try $0.tasks(namespace: namespace) }
        let specs: [TaskID: ServiceSpec] = Dictionary(rows.map { ($0.id, $0.spec) }, uniquingKeysWith: { $1 })
        var largeBytes: [String: Int] = [:]
        let pods = tasks.items.compactMap { task -> JSONValue? in
            guard var spec = specs[task.id] else { return nil }
            // Each pod repeats them, and an error would let one namespace break the list of all.
            let bytes = spec.labels.reduce(spec.ports.count * 256) { $0 + $1.key.utf8.count + $1.value.utf8.count + 64 }
            if bytes > 16 << 10 {
                if largeBytes[task.namespace] ?? 0 > 16 << 20 { (spec.labels, spec.ports) = ([:], []) }
                largeBytes[task.namespace, default: 0] += bytes
            }
            return KubernetesObjects.pod(task, spec)
        }
        return (pods, tasks.index)
    }

    /// A namespace is no object of its own: it exists while something is in it.
    private static func namespaces(_ view: StateView) throws -> [String] {
        var names: Set<String> = [ObjectKey.defaultNamespace]
        names.formUnion(try view.apps(namespace: nil).map(\.key.namespace))
        names.formUnion(try view.jobKeys().map(\.namespace))
        names.formUnion(try view.cronResults().map(\.key.namespace))
        names.formUnion(try view.volumes().map(\.key.namespace))
        names.formUnion(try view.secrets(namespace: nil).map(\.namespace))
        names.formUnion(try view.quotas().map(\.namespace))
        // Configs can be large, so only the first one of each namespace is read.
        var after: ObjectKey?
        while let config = try view.configs(namespace: nil, prefix: "", after: after, bytesMax: 1).items.last {
            names.insert(config.namespace)
            after = ObjectKey(namespace: config.namespace, name: "\u{10FFFF}")
        }
        return names.sorted()
    }
}

extension APIReply {
    /// Kubernetes' keys are in camel case, which the API's encoder would convert.
    static func json(tree: JSONValue, index: UInt64? = nil) -> APIReply {
        var reply: APIReply = APIReply.text(tree.jsonText, type: "application/json")
        reply.headers.append(contentsOf: APIReply(.ok, index: index).headers)
        return reply
    }
}
