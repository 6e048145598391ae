// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Backend
internal import BaseText
internal import CustomResources
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import ResourceAPI
internal import ResourcePlan
internal import Store

/// Keeps each database and its custom resource in step. A new or edited resource is deployed. A change through the app,
/// such as `up` or `app scale`, is written back, so the two never undo each other.
struct DatabaseResources: Sendable {
    static let kind: String = "databases.hivemind.dev"

    private static let definition: String = """
        {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "\(kind)"},
         "spec": {"group": "hivemind.dev", "names": {"kind": "Database", "plural": "databases"}, "versions": [{
           "name": "v1",
           "additionalPrinterColumns": [
             {"name": "Status", "jsonPath": ".status.phase"}, {"name": "Primary", "jsonPath": ".status.primary"}],
           "schema": {"openAPIV3Schema": {"type": "object", "required": ["spec"], "properties": {
             "spec": {"type": "object", "properties": {
               "engine": {"type": "string", "enum": ["postgres"]}, "image": {"type": "string"},
               "replicas": {"type": "integer", "minimum": 0, "maximum": 9}}},
             "status": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}}}]}}
        """

    let backend: NodeBackend

    private var store: ResourceStore { ResourceStore(backend, for: nil) }

    /// Deploys a resource that has no database yet, or deletes it if its database was deleted.
    func reconcile(unmatched resource: Resource) async throws {
        let key: ObjectKey = ObjectKey(namespace: resource.namespace ?? "", name: resource.name)
        guard resource.deletedAt == nil else { return }
        if resource.status?["host"] != nil {
            _ = try await store.write {
                try $0.delete(Self.target(key), cascade: .background, if: .version(resource.version))
            }
        } else if Self.isEdited(resource) {
            try await deploy(resource) { spec in
                try await Deployer(backend).create(database: key, spec)
            }
        }
    }

    func reconcile(_ view: DatabaseView) async throws {
        let key: ObjectKey = ObjectKey(namespace: view.namespace, name: view.name)
        let app: ObjectKey = ObjectKey(namespace: view.namespace, name: view.app)
        let (found, owner, row, services): (Resource?, String?, AppRow?, [ServiceSpec]) = try await backend.state.read {
            state in
            (
                try state.resource(ResourceKey(definition: Self.kind, namespace: key.namespace, name: key.name))?
                    .resource,
                try state.ownedApps(namespace: key.namespace).first {
                    try $0.app.key == app && state.row(of: $0.app) != nil
                }?.app.owner,
                try state.app(app), try state.services(of: app).filter { !$0.removed }.map(\.spec)
            )
        }
        guard let row, !row.deleting, found?.deletedAt == nil,
            let index = services.firstIndex(where: { $0.name == view.service })
        else { return }
        if let found, Self.isEdited(found) {
            return try await deploy(found) { spec in
                var next: [ServiceSpec] = services
                next[index].replicas = spec.replicas ?? next[index].replicas
                if let image = spec.image, image != next[index].image {
                    (next[index].image, next[index].imageDigest) = (image, nil)
                }
                guard next != services else { return }
                var request: PutAppRequest = PutAppRequest(services: next)
                request.pull = [view.service: .missing]
                _ = try await Deployer(backend).apply(
                    request, for: app, Deployer.Options(condition: .version(row.version)))
            }
        }
        // The resource was deleted, and the garbage collector is about to delete its app.
        if found == nil, owner == "\(Self.kind)/\(key.name)" { return }
        if found == nil {
            let draft: DefinitionDraft = try DefinitionDraft(JSONValue(parsing: Self.definition) ?? .null)
            _ = try await store.write { try $0.define(draft) }
        }
        let spec: JSONValue = [
            "engine": .text(view.engine), "image": .text(services[index].image),
            "replicas": .integer(Int64(services[index].replicas)),
        ]
        if found?.content["spec"] != spec { try await write(spec, to: key, replacing: found) }
        let status: JSONValue = [
            "phase": .text(view.status.rawValue), "primary": .text(view.primary ?? ""), "host": .text(view.host),
            "readerHost": .text(view.readerHost), "secret": .text(view.secret),
        ]
        if found?.status?.patched(by: status) != found?.status ?? .null { try await patch(status, of: key) }
        if owner == nil, services.count == 1, view.app == view.service {
            _ = try await store.write { try $0.own(app: view.app, by: Self.target(key)) }
        }
    }

    /// Holds the spec that the operator has seen last. It is written together with the spec, which a status could not be.
    private static let observed: String = "hivemind.dev/observed-spec"

    private static func isEdited(_ resource: Resource) -> Bool {
        resource.annotations[observed] != resource.content["spec"]?.jsonText
    }

    private static func target(_ key: ObjectKey) -> ResourcePlanner.Target {
        ResourcePlanner.Target(kind: kind, namespace: key.namespace, name: key.name)
    }

    /// Records a rejected spec in `status.error`. Other failures are tried again.
    private func deploy(_ resource: Resource, _ body: (DatabaseSpec) async throws -> Void) async throws {
        let key: ObjectKey = ObjectKey(namespace: resource.namespace ?? "", name: resource.name)
        // A deploy would start the app before a cluster restore has brought its data back.
        if try await backend.state.read({ try $0.namespacesHeldByImport() }).contains(key.namespace) { return }
        let spec: JSONValue = resource.content["spec"] ?? [:]
        var fault: JSONValue = .null
        do { try await body(try JSON.decode(DatabaseSpec.self, from: Data(spec.jsonText.utf8))) } catch let problem
            as Problem
            where ![.noLeader, .timeout, .busy].contains(problem.code)
        {
            fault = .text(problem.description)
        }
        try await write(spec, to: key, replacing: resource)
        try await patch(["error": fault], of: key)
    }

    private func write(_ spec: JSONValue, to key: ObjectKey, replacing old: Resource?) async throws {
        let document: JSONValue = [
            "metadata": ["annotations": .object([Self.observed: .text(spec.jsonText)])], "spec": spec,
        ]
        let condition: Precondition = old.map { .version($0.version) } ?? .absent
        _ = try await store.write {
            try $0.write(old == nil ? .put : .patch, document, to: Self.target(key), if: condition)
        }
    }

    private func patch(_ status: JSONValue, of key: ObjectKey) async throws {
        _ = try await store.write { try $0.write(.patchStatus, ["status": status], to: Self.target(key)) }
    }
}
