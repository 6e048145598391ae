// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
internal import HTTPAPI
internal import HTTPClient
package import Model
internal import NodeAgent
internal import Orchestrator
internal import Replication
package import Store

/// Apps and their rollouts.
extension NodeBackend {
    package func apps(namespace: String?) async throws -> ItemList<AppView> {
        let reasons = PlacementReasons(core)
        return try await list { state in
            var reasons = reasons
            return try AppPicture.all(state, namespace: namespace).map {
                Views.app($0, placement: try reasons.reason(for: $0, state))
            }
        }
    }

    package func app(_ key: ObjectKey) async throws -> AppView {
        let reasons = PlacementReasons(core)
        let question = SharedReads.At(
            index: try await stateIndex(), question: SharedReads.App(key: key, placement: reasons.known(of: key)))
        let view: AppView? = try await sharedReads.apps.answer(to: question) { [self] in
            try await state.read { state -> AppView? in
                var reasons = reasons
                guard let picture = try AppPicture(state, key) else { return nil }
                var view = Views.app(picture, placement: try reasons.reason(for: picture, state))
                view.warnings = try PlacementReasons.idle(picture, state)
                view.reason = try Self.delayOfDeletion(of: key, in: state) ?? view.reason
                let former = try state.formerNames(of: key)
                if !former.isEmpty { view.formerNames = former }
                return view
            }
        }
        guard var view else { throw try await state.read { try Self.unknownApp(key, in: $0) } }
        let obstacles = networkRepair.obstacles
        if !view.ports.isEmpty, !obstacles.isEmpty { view.warnings = (view.warnings ?? []) + obstacles }
        return view
    }

    /// A deleted app stays until its tasks have ended, and a task with a volume ends only on its node.
    static func delayOfDeletion(of key: ObjectKey, in state: StateView) throws -> Reason? {
        guard try state.app(key)?.deleting == true else { return nil }
        for node in try state.nodes() where node.liveness == .down {
            guard try state.livingTasks(node: node.id).contains(where: { $0.app == key }) else { continue }
            return Reason(
                .nodeLost, "the deletion waits for node `\(node.name)`, which is down and has a task of the app",
                hint: "start that node, or remove it if it is permanently lost: hivemind node rm \(node.name)")
        }
        return nil
    }

    /// Deploys a whole app without files; see `Deployer`.
    package func putApp(
        _ spec: AppSpec, _ condition: Precondition, canary: String?, pull: [String: PullPolicy]
    ) async throws -> Written<AppView> {
        var request: PutAppRequest = PutAppRequest(services: spec.services, canary: canary)
        request.pull = pull
        return try await Deployer(self).apply(request, for: spec.key, Deployer.Options(condition: condition))
    }

    /// Waits if the level is about to rise, as in a node's first second.
    func hasLevel7() async throws -> Bool {
        do { try await core.require(.level7) } catch is Problem { return false }
        return true
    }

    /// Warnings about volumes that another app writes as well.
    func sharedVolumes(_ key: ObjectKey, _ services: [ServiceSpec]) async throws -> [Reason] {
        @Sendable func written(_ spec: ServiceSpec, by replicas: Int) -> [String] {
            var spec = spec
            spec.mounts.removeAll(where: \.readOnly)
            return spec.volumes(of: ReplicaVolumes.numbers(of: replicas))
        }
        let wanted = Set(services.flatMap { written($0, by: $0.replicas) })
        guard !wanted.isEmpty else { return [] }
        let others = try await state.read { view in
            let users: [String] = try wanted.flatMap {
                try view.users(ofVolume: ObjectKey(namespace: key.namespace, name: $0))
            }
            let candidates: [ServiceRow] = try Set(users).sorted().flatMap {
                try view.services(namespace: key.namespace, app: $0)
            }
            return try candidates.filter { other in
                guard other.app != key, !other.removed, other.replicas > 0,
                    written(other.spec, by: other.replicas).contains(where: wanted.contains)
                else { return false }
                guard let job: JobRow = try view.job(other.app) else { return true }
                // A job is kept when it has ended. The app's own jobs are meant to use its volumes.
                return job.endedAt == nil && RunOf(job.spec.service)?.app != key.name
            }
        }
        return others.flatMap { other in
            written(other.spec, by: other.replicas).filter(wanted.contains).sorted().prefix(5).map { name in
                Reason(
                    .volumeFailed,
                    "app `\(other.app.name)` also writes to volume `\(name)`: a database can lose data if two apps "
                        + "write to its files",
                    hint: "use a separate volume for each app, or mount it read-only: --volume \(name):/path:ro")
            }
        }
    }

    /// Ports that nobody has published yet.
    private func newPorts(of services: [ServiceSpec]) async throws -> [PublishedPort] {
        // Ports in host mode are left out: the nodes of their tasks are not chosen yet.
        let ports = services.flatMap { $0.ports }.filter { $0.mode == .ingress }.compactMap { port in
            port.hostPort.map {
                PublishedPort(
                    hostPort: $0, containerPort: port.containerPort, protocol: port.protocol,
                    hostAddress: port.hostAddress)
            }
        }
        guard !ports.isEmpty else { return [] }
        let ours = Set(try await state.read { try $0.ports() }.map { "\($0.port.hostPort)/\($0.port.protocol)" })
        return ports.filter { !ours.contains("\($0.hostPort)/\($0.protocol)") }
    }

    /// Warnings about ports that programs of other nodes have: the app is reached through the rest.
    func takenPorts(_ services: [ServiceSpec]) async throws -> [Reason] {
        let ports: [PublishedPort] = try await newPorts(of: services)
        return Self.warnings(await portsTakenElsewhere(among: ports))
    }

    static func warnings(_ found: [(node: String, ports: [PublishedPort])]) -> [Reason] {
        var reasons: [Reason] = []
        for (node, taken) in found.prefix(5) {
            let names: String = taken.map { "\($0.hostPort)/\($0.protocol.rawValue)" }.joined(separator: ", ")
            reasons.append(
                Reason(
                    .portInUse,
                    "another program on node `\(node)` uses \(names), so the app is unreachable on that node",
                    hint: "run `sudo ss -lntup` on that node to find the program and stop it, or publish another "
                        + "port"))
        }
        return reasons
    }

    /// By the names of the nodes, sorted. One that does not answer is left out.
    func portsTakenElsewhere(among ports: [PublishedPort]) async -> [(node: String, ports: [PublishedPort])] {
        guard !ports.isEmpty else { return [] }
        var found: [(node: String, ports: [PublishedPort])] = []
        do {
            for (node, answer) in try await calls.askOthers(NetworkCall.portsInUse(ports), deadline: .seconds(1)) {
                guard case .success(let said) = answer, let taken = said.ports, !taken.isEmpty else { continue }
                found.append((node: node.name, ports: taken))
            }
        } catch { log.warning("cannot check for port conflicts on the nodes", metadata: ["error": "\(error)"]) }
        return found.sorted { $0.node < $1.node }
    }

    /// Publishing a port takes its connections away from a program of this machine that listens there, which would not
    /// notice.
    func refuseTakenPorts(of services: [ServiceSpec]) async throws {
        let unknown: [PublishedPort] = try await newPorts(of: services)
        guard !unknown.isEmpty else { return }
        let taken = await effects.networking.portsInUse(unknown)
        guard let port = taken.first else { return }
        let web = webObstacles.ports
        if port.protocol == .tcp, [web.http, web.https].contains(port.hostPort),
            try await !state.read({ try $0.webRoutes() }).isEmpty
        {
            throw Problem(
                .portConflict,
                "port \(port.hostPort) on this node is reserved for web routes (see `hivemind route ls`)",
                hint: "serve the app on a domain with --domain, or choose another host port")
        }
        throw Problem(
            .portConflict, "port \(port.hostPort)/\(port.protocol.rawValue) is used by another program on this node",
            hint: "stop that program or choose another host port")
    }

    package func scaleApp(
        _ key: ObjectKey, _ request: ScaleRequest, idempotencyKey: String?
    ) async throws -> Written<AppView> {
        let services = try await state.read { try $0.services(namespace: key.namespace, app: key.name) }
            .filter { !$0.removed }
        guard !services.isEmpty else { throw Self.unknownApp(key) }
        let name: String
        if let service = request.service {
            name = service
        } else if services.count == 1 {
            name = services[0].name
        } else if services.contains(where: { $0.name == key.name }) {
            name = key.name
        } else {
            throw Problem(
                .badRequest, "app `\(key)` has more than one service",
                hint: "specify a service: \(services.map(\.name).joined(separator: ", "))")
        }
        let (index, _) = try await write(
            .scaleService(ScaleService(app: key, service: name, replicas: request.replicas)),
            idempotencyKey: idempotencyKey)
        return Written(value: try await app(key), created: false, index: index, operation: nil)
    }

    package func restartApp(_ key: ObjectKey, idempotencyKey: String?) async throws -> Written<AppView> {
        let (index, effect) = try await write(.restartApp(AppChange(app: key)), idempotencyKey: idempotencyKey)
        guard case .rollout(let id, _) = effect else {
            return Written(value: try await app(key), created: false, index: index, operation: nil)
        }
        return Written(value: try await app(key), created: false, index: index, operation: id)
    }

    /// Starts the removal; the app is listed as `deleting` until its last task is gone.
    package func deleteApp(_ key: ObjectKey, _ condition: Precondition) async throws -> UInt64 {
        let origins = try await state.read { try $0.unrecordedOrigins(of: key) }
        let index = try await write(.deleteApp(AppChange(app: key, condition: condition))).index
        await VolumeOwners(self).record(origins)
        return index
    }

    /// The containers of a job go by its id: whoever says its name is told that.
    static func unknownApp(_ key: ObjectKey, in state: StateView) throws -> Problem {
        guard let job = try state.jobs(namespace: key.namespace, name: key.name, limit: 1).first else {
            return unknownApp(key)
        }
        return Problem(
            .notFound, "no app `\(key)`",
            hint: "a job has that name: use its id `\(job.key.name)`, or run `hivemind job logs \(key.name)`")
    }

    package static func unknownApp(_ key: ObjectKey) -> Problem {
        Problem(.notFound, "no app `\(key)`", hint: "run `hivemind app ls` to list the apps")
    }
}
