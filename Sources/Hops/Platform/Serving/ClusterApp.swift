// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import CPredictor
internal import HTTPClient
internal import HopsCluster
internal import HopsFeatures
internal import HopsModel
internal import HopsTerminal
internal import Model

/// Runs a deployment as an app with one service. Its labels say which deployment and model it serves.
struct ClusterApp: Runtime {
    private static let port: UInt16 = 8080
    private static let packages = ["scikit-learn", "joblib", "numpy", "pandas"]

    private let name: String
    private let project: String
    private let cluster: Cluster
    private let app: String

    init(name: String, project: String, host: String?) throws {
        (self.name, self.project, cluster) = (name, project, try Cluster(host: host))
        app = (project == "default" ? name : "\(name)-\(project)").lowercased().replacingBytes("_", with: "-")
    }

    func state() throws -> LiveState {
        guard let (view, service) = try find() else { return LiveState(status: .created) }
        let status: DeploymentStatus =
            switch view.status {
            case .stopped, .completed, .deleting: .stopped
            case .asleep: .idle
            case .deploying: view.replicas.ready > 0 && view.release > 1 ? .updating : .starting
            case .degraded where view.replicas.ready == 0 && Self.isStarting(view.reason): .starting
            case .running, .degraded, .failed: view.replicas.ready > 0 ? .running : .failed
            }
        let labels = service.labels
        var messages = [view.reason?.message]
        if let rollout = view.rollout, rollout.state == .rolledBack {
            messages.append("the last update was rolled back: \(rollout.reason?.message ?? "no reason is known")")
        }
        let message = messages.compactMap { $0 }.joined(separator: "; ")
        return LiveState(
            status: status, revision: labels["hops.revision"].flatMap { Int($0) },
            model: labels["hops.model"].map {
                Reference($0, version: labels["hops.model-version"].flatMap { Int($0) })
            },
            requested: service.replicas, requiresKey: labels["hops.requires-key"] == "true", ready: view.replicas.ready,
            address: "http://\(app):\(Self.port)", app: app,
            message: message.nonEmpty)
    }

    /// A task that is being created has no reason yet.
    private static func isStarting(_ reason: Reason?) -> Bool {
        reason?.has(.notYetHealthy) ?? true
    }

    func apply(_ deployment: Deployment, replacing previous: DeploymentSpec?, timeoutSeconds: Int64) throws {
        let (spec, existing) = (deployment.spec, try find())
        guard try existing != nil || cluster.find(AppAPI.get, app) == nil else {
            throw HopsError(
                .conflict, "the cluster already has an app `\(app)` that is not this deployment",
                hint: "choose another name with --name")
        }
        // Instances are replaced one by one, and each has the whole timeout.
        let timeout = Duration.seconds((timeoutSeconds + 60) * Int64(spec.instances))
        var scaled = previous
        scaled?.instances = spec.instances
        if let existing, scaled == spec, previous != spec, existing.view.status == .running {
            return try scale(existing.service, to: spec.instances, timeout: timeout)
        }
        // Settings that were made with `hivemind app update` stay.
        var service = existing?.service ?? newService()
        // The user who changes a limit may not have the Python that the model needs.
        let keepsImage =
            existing?.view.replicas.ready ?? 0 > 0 && previous?.model == spec.model && previous?.image == spec.image
            && previous?.python == spec.python && previous?.packages == spec.packages
        if !keepsImage {
            (service.image, service.imageDigest, service.imageOwner) = (try spec.image ?? buildImage(spec), nil, nil)
        }
        service.replicas = spec.instances
        service.entrypoint = [(spec.image == nil ? nil : spec.python) ?? "python3"]
        service.command = ["-B", "/hops/model_runner.py", "/hops/release.json"]
        if existing == nil || (spec.image == nil) != (previous?.image == nil) {
            service.user = spec.image == nil ? "65534:65534" : nil
        }
        service.environment.merge(spec.environment ?? [:]) { $1 }
        service.environment["HOPS_HOST"] = ClusterStore.url
        let labels = [
            "hops.deployment": name, "hops.project": project, "hops.revision": "\(deployment.version)",
            "hops.model": spec.modelName, "hops.model-version": "\(spec.modelVersion)",
            "hops.requires-key": "\(spec.keyDigests != nil)",
        ]
        service.labels.merge(labels) { $1 }
        if let resources = spec.resources {
            (service.resources.cpuMillis, service.resources.memoryBytes) = (resources.cpuMillis, resources.memoryBytes)
            service.resources.reservedDevices = resources.gpus.map {
                [DeviceReservation(kind: DeviceReservation.gpuKind, count: $0)]
            }
        }
        if spec.port != nil || previous?.port != nil {
            service.ports = spec.port.map { [PortSpec(hostPort: $0, containerPort: Self.port)] } ?? []
        }
        if let port = spec.port, spec.keyDigests == nil {
            Output.warn(
                "anyone who can reach port \(port) of a node can request predictions; --key-file requires a key")
        }
        service.health = HealthCheck(
            .http(path: "/health", port: Self.port), intervalMilliseconds: 5000, timeoutMilliseconds: 10_000,
            startPeriodMilliseconds: min(timeoutSeconds, 3600) * 1000)

        let release = try Value(encoding: Release(deployment, project: project, replacing: previous)).jsonBytes
        let contents = [
            ("runner", "/hops/model_runner.py", Array(String(cString: hops_runner_source()).utf8)),
            ("release", "/hops/release.json", release),
        ]
        let others = (service.configs ?? []).filter { $0.target?.hasBytePrefix("/hops/") != true }
        service.configs = others + contents.map { FileSpec(name: configName($0.0), target: $0.1) }
        let files = contents.map { AppFile(kind: .config, name: configName($0.0), data: SecretBytes($0.2)) }
        let siblings = existing?.view.services.map(\.spec).filter { $0.name != service.name } ?? []
        try cluster.deploy(app, services: [service] + siblings, files: files, timeout: timeout)
    }

    func start(_ deployment: Deployment, timeoutSeconds: Int64) throws {
        let status = try state().status
        guard status != .created else { return try apply(deployment, replacing: nil, timeoutSeconds: timeoutSeconds) }
        guard status != .running, status != .idle else { return }
        let view = try cluster.call(status == .failed ? AppAPI.restart : AppAPI.start, app)
        try cluster.wait(for: view, timeout: .seconds(timeoutSeconds))
        try cluster.poll("deployment `\(name)`", timeout: .seconds(timeoutSeconds), hint: "run `hivemind why \(app)`") {
            try state().ready > 0
        }
    }

    func stop() throws {
        guard try find() != nil else { return }
        try cluster.send(AppAPI.stop, app)
        try cluster.poll("deployment `\(name)` to stop", timeout: .seconds(300)) {
            try find()?.view.replicas.running ?? 0 == 0
        }
    }

    func delete() throws {
        if try find() != nil { try cluster.delete(app: app) }
        guard try cluster.find(AppAPI.get, app) == nil else { return }
        for config in ["runner", "release"].map(configName) where try cluster.find(ConfigAPI.get, config) != nil {
            try cluster.send(ConfigAPI.delete, config)
        }
    }

    func send(_ request: HTTPRequest) throws -> HTTPResponse {
        guard let (view, service) = try find(), view.status != .stopped else { throw notRunning(name) }
        if view.status == .asleep { try scale(service, to: 1, timeout: .seconds(600)) }
        // The chosen instance may just be stopping, or its node may be lost. A prediction changes nothing.
        var attempt = 1
        while true {
            do {
                return try cluster.request(request, app: app, service: service.name, port: Self.port)
            } catch let error as HopsError where attempt < 5 && ![.denied, .timedOut].contains(error.code) {
                attempt += 1
            } catch let error as HopsError where error.code == .denied {
                throw HopsError(
                    .denied, "cannot send a prediction request through Hivemind: \(error.message)",
                    hint: "use an operator's token or terminal, or POST to http://\(app):\(Self.port)\(request.url) "
                        + "from a container")
            } catch let error as HopsError where error.code == .unreachable {
                throw HopsError(.unreachable, "cannot reach deployment `\(name)`: \(error.message)", hint: error.hint)
            }
        }
    }

    func logs(tail: Int) throws -> [LogLine] {
        guard let (view, _) = try find() else { return [] }
        let lines = try cluster.logs(app: app, tail: tail)
        let tasks = try cluster.call(TaskAPI.list, query: [("app", app)]).items
        let live = Set(
            tasks.filter { $0.namespace == view.namespace && !["stopped", "failed"].contains($0.state) }.map(\.id))
        // After a rollback, the last lines can all be those of the instance that failed.
        let hasSeveral = live.union(lines.filter { $0.notice == nil }.map(\.task)).count > 1
        return lines.map { line in
            guard hasSeveral, line.notice == nil else { return LogLine(text: line.notice ?? line.text) }
            return LogLine(instance: line.task.raw + (live.contains(line.task) ? "" : " (ended)"), text: line.text)
        }
    }

    /// An app of the same name without our labels was not created by hops.
    private func find() throws -> (view: AppView, service: ServiceSpec)? {
        guard let view = try cluster.find(AppAPI.get, app) else { return nil }
        let service = view.services.map(\.spec).first {
            $0.labels["hops.deployment"] == name && $0.labels["hops.project"] == project
        }
        return service.map { (view, $0) }
    }

    private func configName(_ file: String) -> String { "\(app)-hops-\(file)" }

    private func scale(_ service: ServiceSpec, to count: Int, timeout: Duration) throws {
        _ = try cluster.call(AppAPI.scale, app, body: ScaleRequest(service: service.name, replicas: count))
        try cluster.poll("the instances of deployment `\(name)`", timeout: timeout, hint: "run `hivemind why \(app)`") {
            let state = try state()
            return state.ready == state.requested
        }
    }

    private func newService() -> ServiceSpec {
        var service = ServiceSpec(name: app, image: "")
        service.secrets = [FileSpec(name: ClusterStore.readSecret, variable: "HOPS_API_KEY")]
        (service.noNewPrivileges, service.stopTimeoutMilliseconds, service.stopSignal) = (true, 30_000, "SIGTERM")
        return service
    }

    /// A pickle needs the package versions that wrote it, so the image is a copy of the user's Python.
    private func buildImage(_ spec: DeploymentSpec) throws -> String {
        // A container such as that of `hops terminal` has no Python to copy.
        if Container.hasIdentity, Host.program("ldd") == nil || Host.program(spec.python ?? "python3") == nil,
            let store = try cluster.find(AppAPI.get, ClusterStore.app)
        {
            guard spec.python == nil, spec.packages ?? [] == [] else {
                throw HopsError(
                    .invalid, "this container has no Python to copy into an image",
                    hint: "give --image, or add the packages to the store's image with `hops setup --package NAME`")
            }
            Output.note("the model runs in the store's image; `hops setup --package NAME` adds packages to it")
            return store.image
        }
        var image = try Image("model")
        try image.addPython(findPython(spec.python), packages: spec.packages ?? [], optional: Self.packages)
        return try cluster.ensure(image)
    }
}
