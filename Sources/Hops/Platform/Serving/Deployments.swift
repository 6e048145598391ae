// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HTTPClient
internal import HopsCluster
public import HopsFeatures
public import HopsModel
internal import HopsStorage
public import HopsTerminal

/// The record of a deployment, combined with the state of its instances.
public struct DeploymentView: Encodable, Sendable {
    public var id: Int64
    public var name: String
    public var modelName: String
    public var modelVersion: Int
    public var modelAlias: String?
    public var status: DeploymentStatus
    public var requestedInstances: Int
    public var availableInstances: Int
    public var runtime: DeploymentSpec.Runtime
    public var created: Timestamp
    public var endpoint: String?
    /// The port that every node publishes.
    public var publishedPort: UInt16?
    public var requiresKey: Bool
    public var app: String?
    public var script: String?
    public var transformer: String?
    public var image: String?
    public var resources: InstanceResources?
    public var message: String?
}

/// The verbs of deployments. They keep the records in the store in step with the runtime.
public struct Deployments {
    public let client: any StoreClient
    private let settings: Settings
    private let project: String
    private var host: String? { settings.host }

    public init(_ global: GlobalOptions) throws {
        (client, settings) = (try global.client(), try global.settings())
        project = try FeatureStore.projectName(settings.project)
    }

    /// A deployment runs where its store runs.
    public func defaultRuntime() throws -> DeploymentSpec.Runtime {
        try ClusterAddress(host: host) != nil || host == ClusterStore.url ? .cluster : .local
    }

    public func list() throws -> [DeploymentView] {
        let all = Dictionary(grouping: try client.call(DeploymentOperations.list, Empty()).map(placed), by: \.name)
        return all.keys.sorted().compactMap { all[$0].map(view) }
    }

    public func get(_ name: String) throws -> DeploymentView { view(try revisions(name)) }

    /// The settings that apply now, which the next revision starts from.
    public func spec(_ name: String) throws -> DeploymentSpec {
        let records = try revisions(name)
        return Self.current(records, try runtime(records[0]).state()).spec
    }

    /// Creates a deployment, or rolls out a new revision of it.
    /// - Parameter timeoutSeconds: the time for an instance to become ready; nil only records a new deployment.
    public func apply(
        _ name: String, _ spec: DeploymentSpec, replacing previous: DeploymentSpec?, timeoutSeconds: Int64?
    )
        throws -> DeploymentView
    {
        let earlier = previous == nil ? [] : try revisions(name)
        let request = RecordDeploymentRequest(name: name, version: (earlier.last?.version ?? 0) + 1, spec: spec)
        let deployment = try client.call(DeploymentOperations.record, request)
        guard let timeoutSeconds else { return view([deployment]) }
        do {
            try runtime(deployment).apply(deployment, replacing: previous, timeoutSeconds: timeoutSeconds)
        } catch {
            // The record stays if its instances exist, so that `logs` and `delete` find them.
            let state = try? runtime(deployment).state()
            let isInUse =
                earlier.isEmpty ? (state?.status ?? .created) != .created : state?.revision == deployment.version
            if !isInUse { _ = try? client.call(DeploymentOperations.forget, deployment.reference) }
            throw error
        }
        for record in earlier { _ = try client.call(DeploymentOperations.forget, record.reference) }
        return view([deployment])
    }

    public func start(_ name: String, timeoutSeconds: Int64) throws -> DeploymentView {
        let records = try revisions(name)
        let runtime = try runtime(records[0])
        try runtime.start(Self.current(records, runtime.state()), timeoutSeconds: timeoutSeconds)
        return view(records)
    }

    public func stop(_ name: String) throws -> DeploymentView {
        let records = try revisions(name)
        try runtime(records[0]).stop()
        return view(records)
    }

    public func delete(_ name: String) throws {
        let record = try revisions(name)[0]
        try runtime(record).delete()
        _ = try client.call(DeploymentOperations.forget, Reference(record.name))
    }

    public func predict(_ name: String, request: [UInt8], key: String?) throws -> Value {
        var headers: HTTPHeaders = ["Content-Type": "application/json"]
        headers["Authorization"] = key.map { "Bearer \($0)" }
        let limits = HTTPLimits(total: .seconds(360), stall: nil, bodyBytesMax: 256 << 20)
        let reply = try runtime(named: name).send(
            HTTPRequest(
                method: "POST", url: predictPath(name), headers: headers,
                body: .bytes(request), limits: limits))
        guard !reply.isSuccess else { return try Value(json: reply.body) }
        let codes: [Int: HopsError.Code] = [
            400: .invalid, 401: .unauthenticated, 404: .notFound, 413: .invalid, 503: .unreachable,
        ]
        let reason = (try? Value(json: reply.body))?["error"]?.plainText ?? "status \(reply.status)"
        throw HopsError(
            codes[reply.status] ?? .failed, "deployment `\(name)` cannot predict: \(reason)",
            hint: [401: "give the deployment's key with --key-file", 500: "see `hops deployment logs \(name)`"][
                reply.status])
    }

    /// - Parameter ofTransformer: nil for the lines of both components.
    public func logs(_ name: String, tail: Int, ofTransformer: Bool?) throws -> [String] {
        let lines = try runtime(named: name).logs(tail: ofTransformer == nil ? tail : max(tail, 10_000))
        return lines.filter { line in ofTransformer.map { $0 == line.text.hasBytePrefix("[transformer] ") } ?? true }
            .suffix(tail).map { line in line.instance.map { "\($0) | \(line.text)" } ?? line.text }
    }

    /// Never empty. The oldest revision comes first.
    private func revisions(_ name: String) throws -> [Deployment] {
        let all = try client.call(DeploymentOperations.list, Empty())
        let found = all.filter { $0.name == name }
        guard !found.isEmpty else {
            let suggestion = all.first { $0.spec.modelName == name }.map { "did you mean `\($0.name)`?" }
            throw HopsError(
                .notFound, "deployment `\(name)` not found",
                hint: suggestion ?? HopsError.hint(for: name, among: Set(all.map(\.name)).sorted()))
        }
        return try found.map(placed)
    }

    /// A store can move between a directory and a cluster, and its deployments then run in the new place.
    private func placed(_ record: Deployment) throws -> Deployment {
        var moved = record
        // A local port must not become a public one.
        moved.spec.port = nil
        if record.spec.runtime == .cluster, host == nil {
            (moved.spec.runtime, moved.spec.image, moved.spec.instances) = (.local, nil, min(record.spec.instances, 32))
            if record.spec.image != nil { moved.spec.python = nil }
            return moved
        }
        // Processes that were started through the store's URL stay local until they stop.
        guard record.spec.runtime == .local, try defaultRuntime() == .cluster,
            try runtime(record).state().address == nil
        else { return record }
        moved.spec.runtime = .cluster
        return moved
    }

    private func runtime(_ deployment: Deployment) throws -> any Runtime {
        if deployment.spec.runtime == .local {
            return try LocalProcesses(deployment, settings: settings, project: project)
        }
        return try ClusterApp(name: deployment.name, project: project, host: host)
    }

    /// Finds an app without the store, so that it can be used while the store's node is down.
    private func runtime(named name: String) throws -> any Runtime {
        if try defaultRuntime() == .cluster {
            let app = try ClusterApp(name: name, project: project, host: host)
            if let status = try? app.state().status, status != .created { return app }
        }
        return try runtime(revisions(name)[0])
    }

    /// An interrupted rollout leaves several records, and only the runtime knows which one serves.
    private static func current(_ records: [Deployment], _ state: LiveState) -> Deployment {
        // An app has its new labels from the start of a rollout.
        let isRolling = state.status == .updating && state.app != nil
        var current = records.first { $0.version == state.revision && !isRolling } ?? records[0]
        if let requested = state.requested, requested > 0 { current.spec.instances = requested }
        guard !isRolling else { return current }
        current.spec.modelName = state.model?.name ?? current.spec.modelName
        current.spec.modelVersion = state.model?.version ?? current.spec.modelVersion
        return current
    }

    /// Explains an app whose model is not that of its record: during a rollout, and after a restore of the store.
    private func message(of record: Deployment, _ state: LiveState) -> String? {
        guard let model = state.model, model != record.spec.model else {
            return state.message ?? movedAlias(of: record)
        }
        do { _ = try client.call(ModelOperations.get, model) } catch {
            guard HopsError(wrapping: error).code == .notFound else { return state.message }
            return "the store no longer has model \(model), so new instances cannot start; "
                + "run `hops deployment update \(record.name) --version N`"
        }
        guard state.status == .updating else { return state.message }
        return "rolling out model \(model)" + (state.message.map { "; \($0)" } ?? "")
    }

    private func movedAlias(of record: Deployment) -> String? {
        guard let alias = record.spec.modelAlias,
            let model = try? client.call(ModelOperations.get, Reference("\(record.spec.modelName)@\(alias)")),
            model.version != record.spec.modelVersion
        else { return nil }
        return
            "the alias `\(alias)` now names version \(model.version); `hops deployment update \(record.name)` rolls it out"
    }

    private func view(_ records: [Deployment]) -> DeploymentView {
        let state: LiveState
        do { state = try runtime(records[0]).state() } catch {
            state = LiveState(status: .unknown, message: HopsError(wrapping: error).message)
        }
        let current = Self.current(records, state)
        let spec = current.spec
        return DeploymentView(
            id: current.deploymentId, name: current.name, modelName: spec.modelName, modelVersion: spec.modelVersion,
            modelAlias: spec.modelAlias, status: state.status, requestedInstances: spec.instances,
            availableInstances: state.ready,
            runtime: spec.runtime, created: current.deploymentCreated,
            endpoint: state.address.map { $0 + predictPath(current.name) },
            publishedPort: spec.runtime == .cluster ? spec.port : nil,
            requiresKey: state.requiresKey ?? (spec.keyDigests != nil), app: state.app, script: spec.script?.name,
            transformer: spec.transformer?.name, image: spec.image, resources: spec.resources,
            message: message(of: records[0], state))
    }
}
