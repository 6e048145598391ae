// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage

/// The store only records deployments. The command starts and stops them, with the permissions of its user.
public enum DeploymentOperations {
    public static let list = Operation<Empty, [Deployment]>(
        .get, "/v1/deployments", "List the recorded revisions of all deployments")
    public static let record = Operation<RecordDeploymentRequest, Deployment>(
        .post, "/v1/deployments", "Record a revision of a deployment, without starting it")
    public static let forget = Operation<Reference, Empty>(
        .delete, "/v1/deployments/{name}", "Remove the record of one or all revisions, without stopping them")
}

public struct RecordDeploymentRequest: Codable, Sendable {
    public var name: String
    /// It must be new, so that only one of two concurrent changes succeeds.
    public var version: Int
    public var spec: DeploymentSpec

    public init(name: String, version: Int, spec: DeploymentSpec) {
        (self.name, self.version, self.spec) = (name, version, spec)
    }
}

public let deploymentHandlers: [Handler] = [
    Handler(DeploymentOperations.list) { _, context in try context.store.list(Deployment.self) },
    Handler(DeploymentOperations.record) { request, context in
        try Deployment.checkName(request.name)
        try request.spec.check()
        let model = try context.store.get(RegisteredModel.self, request.spec.model)
        for case let script? in [request.spec.script, request.spec.transformer]
        where script.text == nil && !model.files.contains(where: { $0.path == script.name }) {
            throw HopsError(
                .notFound, "`\(script.name)` is neither a local file nor a file of model `\(model.reference)`")
        }
        let earlier = try context.store.list(Deployment.self, name: request.name).first
        let deployment = Deployment(
            name: request.name, version: request.version, firstId: earlier?.deploymentId,
            firstCreated: earlier?.deploymentCreated, spec: request.spec)
        return try context.store.create(deployment, parents: [model.id])
    },
    Handler(DeploymentOperations.forget) { request, context in
        let revisions = try context.store.list(Deployment.self, name: request.name)
        try context.store.delete(revisions.filter { $0.version == request.version ?? $0.version })
        return Empty()
    },
]
