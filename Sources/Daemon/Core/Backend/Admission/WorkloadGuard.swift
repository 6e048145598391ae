// SPDX-License-Identifier: Apache-2.0
package import HTTPAPI
package import Model
package import Store

/// Keeps a restricted caller away from workloads that it could not deploy itself: those with secrets, with access to
/// their node, or with an identity. Control of such a workload's files or data would give the caller its rights.
extension NodeBackend {
    /// Checks a change of the current request against the workloads that it affects. Every write passes here.
    package func permit(_ change: Change) async throws {
        guard let caller = try RequestContext.required()?.caller, caller.isRestricted else { return }
        if case .changeTenantPolicy(let policy) = change { try await state.read { try SizeGuard.check(policy, $0) } }
        if caller.namespace != nil, case .scaleService(let body) = change {
            try await state.read { try SizeGuard.check(replicas: body.replicas, of: body.service, in: body.app, $0) }
        } else if caller.namespace != nil, case .putAutoscaler(let body) = change, let rule = body.rule {
            try await state.read { try SizeGuard.check(replicas: rule.max, of: body.service, in: body.app, $0) }
        }
        let impact = change.impact
        guard let access = impact.access, let namespace = impact.namespace else { return }
        // A node that is behind may not know yet that an app has become privileged.
        try await catchUp()
        try await state.read { view in
            let deployed = try impact.deployedServices(in: view)
            if caller.namespace != nil { try SizeGuard.check(deployed, access, in: namespace, view) }
            try Authorization.judge(caller, portsOf: deployed, web: self.webPorts)
            try Workloads(view, namespace: namespace, caller: caller).judge(access, deployed: deployed)
        }
    }

    /// Checks access to the files or backups of a volume.
    package func permit(_ caller: Caller, toUseContentOf volume: ObjectKey) async throws {
        // Apps write secrets into their volumes, and backups name the secret with their credentials.
        try Authorization.require(.secret, of: caller, to: "read or write the files or backups of volumes")
        guard caller.isRestricted else { return }
        try await state.read { view in
            try Workloads(view, namespace: volume.namespace, caller: caller)
                .judge(volume: volume.name, "use the files of volume `\(volume)`")
        }
    }

    /// Checks an action on a volume that also affects the other volumes of its group.
    package func permit(_ caller: Caller, toUseContentOf volume: ObjectKey, group: [String]) async throws {
        try await permit(caller, toUseContentOf: volume)
        guard caller.isRestricted else { return }
        try await state.read { view in
            let workloads: Workloads = try Workloads(view, namespace: volume.namespace, caller: caller).privilegedOnly
            for name in group {
                try workloads.judge(volume: name, "use volume `\(name)`, which is in one group with `\(volume)`")
            }
        }
    }

    /// Returns the check for an image name that the caller is about to import, tag or push. The next run of a workload
    /// that uses the name would start the caller's program.
    /// - Parameter projectPrefix: starts the names that the daemon has chosen for the images of the caller's project.
    package func imageNameCheck(for caller: Caller, projectPrefix: String? = nil) async throws
        -> @Sendable (String) throws -> Void
    {
        let checkReserved: @Sendable (String) throws -> Void = { image in
            let name: String = Self.fullName(ScopedName(image).name)
            if caller.role != .admin, name.hasPrefix("hive.internal/") {
                throw Problem(
                    .forbidden, "image names in `hive.internal/` are reserved for the tools that all namespaces run",
                    hint: "choose another name")
            }
            guard caller.isRestricted else { return }
            // The store does not compare this digest with the content, and a deploy may take the stored image by name.
            if name.contains("@") {
                throw Problem(
                    .forbidden, "\(caller) may not give an image a name with a digest",
                    hint: "name the image with a tag, such as web:1")
            }
            // Previews and older deploys of projects run images of these names.
            if name.hasPrefix("git.hive.internal/"), projectPrefix.map({ name.hasPrefix($0) }) != true {
                throw Problem(
                    .forbidden, "image names in `git.hive.internal/` are reserved for the builds of projects",
                    hint: "choose another name")
            }
        }
        guard caller.isRestricted else { return checkReserved }
        let workloads = try await state.read { try Workloads($0, namespace: caller.namespace, caller: caller) }
        return { image in
            try checkReserved(image)
            let name = Self.fullName(ScopedName(image).name)
            let action = "replace image `\(name)`"
            func users(_ item: Workloads.Item) -> [ServiceSpec] {
                item.spec.containers.filter { Self.fullName($0.image) == name }
            }
            try workloads.judge(action) {
                Authorization.reachesNode($0.spec) && users($0).contains { $0.imageOwner != nil }
            }
            guard !caller.without.isEmpty else { return }
            var unbound = workloads
            // The other workloads that reach their node keep the cluster's image.
            unbound.caller.namespace = nil
            try unbound.judge(action) { !users($0).isEmpty }
        }
    }

    package func permit(toCancelMoveOf key: ObjectKey) async throws {
        guard let caller = try RequestContext.required()?.caller, caller.isRestricted else { return }
        try await state.read { view in
            try Workloads(view, namespace: key.namespace, caller: caller)
                .judge(.moveVolumes(try view.volumeMove(of: key)?.volumes ?? []), deployed: [])
        }
    }

    /// Checks a session in a task.
    package func permit(_ caller: Caller, toEnter id: TaskID, for purpose: SessionPurpose) async throws {
        guard caller.isRestricted else { return }
        try await state.read { view in
            guard let task = try view.task(id) else { throw Problem(.notFound, "no task `\(id)`") }
            try Workloads(view, namespace: task.app.namespace, caller: caller).judge(
                purpose, in: task.spec, of: task.app)
        }
    }
}

/// The apps, jobs and schedules of a namespace, as one caller may touch them.
struct Workloads: Sendable {
    struct Item: Sendable {
        /// Such as "app `web`".
        var text: String
        var key: ObjectKey
        var isSchedule = false
        var spec: ServiceSpec
    }

    var caller: Caller
    private(set) var items: [Item]
    /// A copy that a returning node kept holds the data of its original.
    private let oldCopies: [OldCopyRow]
    /// The apps that have an autoscaling command.
    private let commanded: Set<ObjectKey>

    /// - Parameter namespace: nil for all.
    init(_ view: StateView, namespace: String?, caller: Caller) throws {
        self.caller = caller
        oldCopies = try view.oldCopies().filter { $0.volume.namespace == namespace }
        commanded = Set(try view.autoscalers().filter { $0.rule.command != nil }.map(\.app))
        let current = try view.services(namespace: namespace).map { (app: $0.app, service: $0.spec) }
        items =
            try (current + view.unsettledServices(namespace: namespace)).map {
                // A job that has started keeps its service until it is deleted.
                let kind: String = try view.job($0.app) == nil ? "app" : "job"
                return Item(text: "\(kind) `\($0.app.name)`", key: $0.app, spec: $0.service)
            }
            + view.comingJobs(namespace: namespace).map {
                Item(text: $0.text, key: $0.key, isSchedule: $0.isSchedule, spec: $0.spec)
            }
    }

    func judge(_ access: ChangeImpact.Access, deployed: [ServiceSpec]) throws(Problem) {
        switch access {
        case .deployApp(let app, let files):
            try judge(changing: app)
            if let host = deployed.first(where: { $0.standalone != nil })?.options?.networkOf {
                try judge("share the network of task `\(host)`") { $0.spec.standalone?.task.raw == host }
            }
            let privileged = privilegedOnly
            for file in files { try privileged.judge(writing: file.kind, file.name) }
        case .rollBackApp(let app):
            try judge(changing: app)
            // A rollback makes the old content of its files the newest, which the next run of a schedule gets.
            // An abort names no release.
            let services = deployed.isEmpty ? items.filter { $0.key == app && !$0.isSchedule }.map(\.spec) : deployed
            let files = Set(services.flatMap(\.fileKeys))
            try judge("restore the files of `\(app.name)`") {
                $0.isSchedule && !files.isDisjoint(with: $0.spec.fileKeys)
            }
        case .changeApp(let app): try judge(changing: app)
        case .replaceAutoscaler(let app): if commanded.contains(app) { try judge(changing: app) }
        case .putSchedule(let key): try judge(changing: key, isSchedule: true)
        // A deleted schedule fails in silence, and its name would be free for the caller's own.
        case .delete(let key, isSchedule: true): try judge(changing: key, isSchedule: true)
        case .delete(let key, isSchedule: false): try judge(deleting: key)
        case .runCommand(let app):
            try judge("run a command in app `\(app.name)`") { $0.key == app && !$0.isSchedule }
        case .runJob(let name):
            try Authorization.judge(caller, to: "run job `\(name)`", affecting: "the job", deployed)
        case .writeFile(let kind, let name): try judge(writing: kind, name)
        case .renameVolume(let volume, let newName):
            for name in [volume.name, newName] { try judge(volume: name, "rename volume `\(volume)`") }
        case .deleteVolume(let volume): try judge(volume: volume.name, "delete volume `\(volume)`")
        case .moveVolumes(let volumes):
            let privileged = privilegedOnly
            for volume in volumes { try privileged.judge(volume: volume, "move volume `\(volume)`") }
        case .changeBackups(let volume):
            try Authorization.require(.secret, of: caller, to: "change the backups of volumes")
            try judge(volume: volume.name, "change the backups of volume `\(volume)`")
        case .installModel(let volumes):
            for volume in volumes { try judge(volume: volume, "install a model into `\(volume)`") }
        }
        let volumes = deployed.flatMap(\.volumeNames), schedules = deployed.flatMap { $0.automation?.schedules ?? [] }
        guard !volumes.isEmpty || !schedules.isEmpty else { return }
        let privileged = privilegedOnly
        for name in volumes { try privileged.judge(volume: name, "mount volume `\(name)`") }
        // A declaration replaces a schedule of the same name.
        for name in schedules.map(\.name) {
            try privileged.judge("replace schedule `\(name)`") { $0.isSchedule && $0.key.name == name }
        }
    }

    /// For many checks in a row. Only these workloads can deny one, and the caller cannot add to them.
    var privilegedOnly: Workloads {
        var rest = self
        rest.items = items.filter { (try? Authorization.judge(caller, to: "", affecting: "", [$0.spec])) == nil }
        return rest
    }

    func judge(writing kind: FileKind, _ name: String) throws(Problem) {
        try judge("change \(kind.rawValue) `\(name)`") { $0.spec[kind].contains { $0.name == name } }
    }

    /// - Parameter name: may have the placeholder for replicas.
    func judge(volume name: String, _ action: String) throws(Problem) {
        let originals = oldCopies.filter { Self.overlap($0.volume.name, name) }.map(\.directory.name)
        for name in [name] + originals {
            try judge(action) { $0.spec.volumeNames.contains { Self.overlap($0, name) } }
        }
    }

    func judge(_ purpose: SessionPurpose, in spec: ServiceSpec, of app: ObjectKey) throws(Problem) {
        let network = spec.options?.hostService ?? spec.name
        let neighbours = items.filter {
            $0.key == app && !$0.isSchedule && $0.spec.name != spec.name
                && ($0.spec.options?.hostService ?? $0.spec.name) == network
        }
        let group = [spec] + neighbours.map(\.spec)
        if case .port = purpose {
            // A port gives no more than the network does, unless it is a port of the node.
            let onNode = group.filter { $0.options?.network == .host }
            return try Authorization.judge(caller, to: "forward a port", affecting: "app `\(app.name)`", onNode)
        }
        try Authorization.judge(caller, to: "access the task", affecting: "app `\(app.name)`", group)
        let privileged = privilegedOnly
        for name in spec.volumeNames {
            try privileged.judge(volume: name, "access a task that mounts volume `\(name)`")
        }
    }

    func judge(_ action: String, where isAffected: (Item) -> Bool) throws(Problem) {
        for item in items where isAffected(item) {
            try Authorization.judge(caller, to: action, affecting: item.text, [item.spec])
        }
    }

    private func judge(changing key: ObjectKey, isSchedule: Bool = false) throws(Problem) {
        try judge("change `\(key.name)`") { $0.key == key && $0.isSchedule == isSchedule }
    }

    /// Its volumes would stay, and nothing would show any more whose data they hold.
    private func judge(deleting key: ObjectKey) throws(Problem) {
        try judge("delete `\(key.name)`, which has volumes") {
            $0.key == key && !$0.isSchedule && !$0.spec.volumeNames.isEmpty
        }
    }

    /// Whether two names of mounts can mean the same volume.
    private static func overlap(_ one: String, _ other: String) -> Bool {
        if ReplicaVolumes.stands(one, for: other) || ReplicaVolumes.stands(other, for: one) { return true }
        guard ReplicaVolumes.isOwn(one), ReplicaVolumes.isOwn(other) else { return false }
        return ReplicaVolumes.shared(among: [one, other]) != nil
    }
}

extension ServiceSpec {
    var volumeNames: [String] {
        mounts.compactMap { if case .volume(let name) = $0.source { name } else { nil } }
    }
}
