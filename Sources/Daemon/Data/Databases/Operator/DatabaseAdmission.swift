// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import DatabasePlan
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import Replication
internal import ResourcePlan
internal import Secrets
internal import Store

/// Prepares deploys of databases, and rejects requests that would damage one.
struct DatabaseAdmission: ServiceOperator {
    /// The volumes of the database whose upgrade is being planned. Its data will fit the new image.
    @TaskLocal static var upgraded: ObjectKey?

    let tools: ToolsImage

    func prepare(_ spec: AppSpec, _ backend: NodeBackend) async throws {
        // An app without an operator can only conflict with a database that exists.
        if spec.services.allSatisfy({ $0.operatorName == nil }),
            try await backend.reader.read({ try $0.span(StoredState.records).count == 0 })
        {
            return
        }
        let hasDatabase: Bool = spec.services.contains(where: DatabaseService.isDatabase)
        if hasDatabase { try await backend.readBarrier(.linearizable) }
        try await backend.state.read { view in
            try Self.check(spec, view)
            let present: [ServiceSpec] = try view.services(of: spec.key).map(\.spec).filter(DatabaseService.isDatabase)
            for service in spec.services where DatabaseService.isDatabase(service) {
                try DatabaseSettings.check(service.command, present: present.first { $0.name == service.name }?.command)
            }
        }
        guard hasDatabase else { return }
        try await tools.ensure(backend, for: spec.services.first(where: DatabaseService.isDatabase))
        try await awaitFirstRelease(of: spec.key, backend)
    }

    /// A database holds data some seconds before its first rollout succeeds. A bad deploy that replaced this rollout
    /// would have no release to roll back to.
    private func awaitFirstRelease(of app: ObjectKey, _ backend: NodeBackend) async throws {
        for _ in 0..<80 {
            let isNew: Bool = try await backend.state.read { view in
                guard let rollout = try view.rollout(app: app), rollout.state == .running,
                    rollout.previousRelease == nil
                else { return false }
                return try view.services(of: app).contains { try Database($0, view)?.stored?.state.timeline ?? 0 > 0 }
            }
            guard isNew else { return }
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    func admit(_ operation: ChangeImpact.Operation, _ backend: NodeBackend) async throws {
        switch operation {
        case .deploy(let spec): try await permit(spec, backend)
        case .rollBack(let app, let release):
            let spec: AppSpec = try await backend.state.read { view in
                let spec: AppSpec = try Self.spec(of: app, release: release, view)
                try Self.check(spec, view)
                return spec
            }
            try await permit(spec, backend)
        case .scale(let app, let service, let replicas):
            guard let database = try await backend.state.read({ try Database.find(app, service, $0) }) else { return }
            try DatabaseService.check(replicas: replicas)
            try database.stored?.state.checkNoUpgrade(database.view.key)
        case .autoscale(let app, let service):
            guard try await hasDatabase(app, service, backend) else { return }
            throw Problem(
                .conflict, "cannot autoscale a database: each new replica copies all data",
                hint: "use `hivemind app scale`")
        case .renameApp(let app):
            guard try await hasDatabase(app, nil, backend) else { return }
            throw Problem(
                .conflict,
                "cannot rename app `\(app)`: the secrets and backups of its database are named after it",
                hint: "create another database, and fill it with `hivemind database restore --source`")
        case .renameVolume(let volume, let name):
            try await admit(overwriting: volume.sibling(name), backend)
            let owner: Database? = try await backend.state.read { try Self.owner(of: volume, $0)?.database($0) }
            if owner != nil { try await admit(overwriting: volume, backend) }
        case .deleteSecret(let secret):
            let user: Database? = try await backend.state.read { view in
                try StoredState.all(view, namespace: secret.namespace).compactMap { try $0.database(view) }.filter {
                    !$0.isDeleted
                }.first {
                    $0.view.passwordSecret == secret.name
                        || $0.stored?.state.bucketSecrets.contains(secret.name) == true
                }
            }
            guard let user else { return }
            throw Problem(
                .conflict, "secret `\(secret)` is used by database `\(user.view.name)`",
                hint: "change it with `hivemind secret set`")
        case .changeRecords(let items):
            // The operator deploys these resources with its own rights.
            guard let caller = try RequestContext.required()?.caller, caller.isRestricted,
                items.contains(where: {
                    ResourceRecords.resource($0.id)?.definition == DatabaseResources.kind
                })
            else { return }
            throw Problem(
                .forbidden, "\(caller) is restricted and may not change Database resources",
                hint: "use `hivemind database` and `hivemind app`")
        }
    }

    func provide(for change: Change, _ backend: NodeBackend) async throws {
        if case .deploy(let spec)? = change.impact.operation {
            try await createStates(of: spec, for: change, backend)
        } else if case .rollBack(let app, let release)? = change.impact.operation {
            let spec: AppSpec = try await backend.state.read { try Self.spec(of: app, release: release, $0) }
            try await createStates(of: spec, for: change, backend)
        }
    }

    /// Lets the other services of a project use the URLs in the deploy that creates the database.
    func providedSecrets(for spec: AppSpec, in view: StateView) throws -> [ObjectKey] {
        let names: [String] = spec.services.filter(DatabaseService.isDatabase).map { DatabaseView($0, of: spec.key) }
            .flatMap { [$0.secret, DatabaseSecrets.appSecret(of: $0.name)] }
        guard !names.isEmpty else { return [] }
        let used: [FileKey] = spec.services.flatMap(\.fileKeys)
        return try names.filter { used.contains(FileKey(.secret, $0)) }
            .map { spec.key.sibling($0) }.filter { try view.newestSecret($0) == nil }
    }

    func admit(overwriting volume: ObjectKey, _ backend: NodeBackend) async throws {
        guard let owner = try await backend.state.read({ try Self.owner(of: volume, $0) }) else { return }
        // A restore of the cluster puts the copy of the primary's volume there.
        guard owner.state.lost != .imported else { return }
        throw Problem(
            .conflict, "volume `\(volume)` is a replica of database `\(owner.databaseName)`, which manages its files",
            hint:
                "a lost replica is copied from the primary automatically; for older data, use `hivemind database restore`"
        )
    }

    private static func owner(of volume: ObjectKey, _ view: StateView) throws -> StoredState? {
        try StoredState.all(view, namespace: volume.namespace).first {
            try ReplicaVolumes.stands($0.volume.name, for: volume.name) && !$0.isAbandoned(view)
        }
    }

    private func hasDatabase(_ app: ObjectKey, _ service: String?, _ backend: NodeBackend) async throws -> Bool {
        try await backend.state.read { view in
            try view.services(of: app).contains { service ?? $0.name == $0.name && DatabaseService.isDatabase($0.spec) }
        }
    }

    // MARK: - Deploys

    private static func spec(of app: ObjectKey, release: Int, _ view: StateView) throws -> AppSpec {
        AppSpec(key: app, services: try view.releases(of: app, number: release).first?.services ?? [])
    }

    /// Checks that a deploy makes the operator do nothing for a caller that the caller may not do itself.
    private func permit(_ app: AppSpec, _ backend: NodeBackend) async throws {
        let context: RequestContext? = try RequestContext.required()
        let caller: Caller? = context?.caller, namespace: String = app.key.namespace
        for spec in app.services {
            guard let pattern = DatabaseService.volume(of: spec) else { continue }
            let upgraded: ObjectKey? = Self.upgraded
            try await backend.state.read { view in
                let stored: StoredState? = try StoredState.find(ObjectKey(namespace: namespace, name: pattern), view)
                if let stored, try !stored.isAbandoned(view) {
                    try DatabaseGrants.checkBuckets(of: spec, stored, backend.grants, in: view)
                    // The declaration would replace the present rule.
                    if let caller, let rule = DatabaseBackupRule(declaredBy: spec), !stored.state.meets(rule) {
                        let grant: StoredGrant? = try backend.grants.grant(of: caller, in: view)
                        try stored.state.permit(grant, toChangeBackupsOf: stored.databaseName)
                        if let present = stored.state.backup, present.declared != true {
                            context?.warn(
                                "the declaration replaces the manual backup settings of database `\(stored.databaseName)`"
                            )
                        }
                    }
                    if stored.volume != upgraded {
                        let present: Database? = try stored.database(view).flatMap { $0.isDeleted ? nil : $0 }
                        try stored.state.check(
                            DatabaseImage(of: spec), replacing: present.map { DatabaseImage(of: $0.service.spec) },
                            of: stored.databaseKey)
                    }
                } else if spec.environment["POSTGRES_INITDB_WALDIR"]?.isEmpty == false {
                    throw Problem(
                        .invalidSpec,
                        "a database cannot have POSTGRES_INITDB_WALDIR: each replica keeps its WAL with its data",
                        hint: "remove the variable")
                }
                // The operator writes the URL from these settings, and a privileged app may use it.
                let old: ServiceSpec? = try stored?.database(view)?.service.spec
                guard let caller, old.map(Self.login) != Self.login(spec) else { return }
                let names: DatabaseView = DatabaseView(spec, of: app.key)
                for secret in [names.secret, DatabaseSecrets.appSecret(of: names.name)] {
                    try view.permit(caller, .writeFile(.secret, name: secret), in: namespace)
                }
            }
        }
    }

    private static func login(_ spec: ServiceSpec) -> Set<String> {
        let variables: [String] = spec.environment.filter { $0.key.hasPrefix("POSTGRES_") }.map {
            "\($0.key)=\($0.value)"
        }
        return Set(variables + spec[.secret].map { "\($0.name) \($0.variable ?? "") \($0.target ?? "")" })
    }

    private static func check(_ app: AppSpec, _ view: StateView) throws {
        let known: [Database] = try Database.all(view, namespace: app.key.namespace)
        let states: [StoredState] = try StoredState.all(view, namespace: app.key.namespace)
        for spec in app.services {
            let name: String = DatabaseService.name(app: app.key.name, service: spec.name)
            let pattern: String? = DatabaseService.volume(of: spec)
            if let other = spec.operatorName { try DatabaseService.check(engine: other) }
            if DatabaseService.isDatabase(spec) { try DatabaseService.check(spec) }
            _ = try DatabaseBackupRule(declaredBy: spec)?.repository.validated()
            for other in known {
                if other.service.app == app.key, other.service.name == spec.name {
                    guard pattern != other.volume.name else { continue }
                    throw Problem(
                        .conflict,
                        "this deploy would separate database `\(name)` from its data in `\(other.volume.name)`",
                        hint:
                            "keep it a database with that volume, or delete the app first; `hivemind app update` changes single settings"
                    )
                }
                let isWritten: Bool = spec.mounts.contains { mount in
                    guard case .volume(let volume) = mount.source, !mount.readOnly else { return false }
                    return ReplicaVolumes.stands(other.volume.name, for: volume)
                }
                guard isWritten || pattern != nil && other.view.name == name else { continue }
                throw Problem(
                    .conflict,
                    "service `\(spec.name)` would use the \(isWritten ? "volumes" : "name") of database `\(other.view.name)`",
                    hint: "choose another name, or delete app `\(other.view.app)` first")
            }
            guard let pattern else {
                try checkData(ofPlain: spec, in: app.key, states, view)
                continue
            }
            if !states.contains(where: { $0.databaseName == name }),
                try view.newestSecret(app.key.sibling("\(name).url")) != nil
            {
                throw Problem(
                    .conflict, "database `\(name)` would overwrite the secret `\(name).url`",
                    hint: "choose another name, or delete the secret")
            }
            try Validation.secretName("\(name).password")
            guard app.services.count(where: { DatabaseService.volume(of: $0) == pattern }) == 1 else {
                throw Problem(
                    .invalidSpec, "two databases use the volume `\(pattern)`", hint: "give each its own volume")
            }
            try checkData(of: spec, in: app.key, pattern, view)
        }
    }

    /// A service that was a database must not start on the volume that it had before, or on an empty one.
    private static func checkData(
        ofPlain spec: ServiceSpec, in app: ObjectKey, _ states: [StoredState], _ view: StateView
    ) throws {
        for stored in states where stored.state.app == app.name && stored.state.service == spec.name {
            let base: String = DatabaseService.baseName(ofVolume: stored.volume.name)
            guard spec.mounts.contains(where: { $0.source == .volume(base) }), try !stored.isAbandoned(view) else {
                continue
            }
            throw Problem(
                .conflict,
                "service `\(spec.name)` was a database, whose data is in `\(stored.volume.name)` and not in `\(base)`",
                hint: "keep it a database, or copy its data with `hivemind database export` and delete those volumes")
        }
    }

    /// A service that becomes a database must not start empty beside its data.
    private static func checkData(of spec: ServiceSpec, in app: ObjectKey, _ pattern: String, _ view: StateView) throws
    {
        func key(_ name: String) -> ObjectKey { app.sibling(name) }
        let first: String = ReplicaVolumes.name(pattern, of: 1)
        let old: ServiceSpec? = try view.services(of: app).first {
            $0.name == spec.name && !DatabaseService.isDatabase($0.spec)
        }?.spec
        if old == nil, let stored = try StoredState.find(key(pattern), view), try !stored.isAbandoned(view) {
            if let volume = try stored.discardedVolumes(view).first {
                throw Problem(
                    .conflict, "volume `\(volume.key)` of the previous database is still being deleted",
                    hint:
                        "wait until `hivemind volume ls\(volume.key.namespaceFlag)` no longer shows it; "
                        + "its node must be up or removed"
                )
            }
            guard stored.state.synchronous != DatabaseService.isSynchronous(spec) else { return }
            throw Problem(
                .conflict,
                "the data in `\(pattern)` was created with \(stored.state.synchronous ? "" : "a")synchronous replication",
                hint: "keep that mode, or restore a backup into a new database")
        }
        var source: String = DatabaseService.baseName(ofVolume: pattern)
        if case .volume(let name)? = old.flatMap(DatabaseService.dataMount)?.source { source = name }
        guard try old != nil || view.volume(key(source))?.node != nil && view.volume(key(first)) == nil else { return }
        throw Problem(
            .conflict,
            "service `\(spec.name)` would start as an empty database, without the data in volume `\(source)`",
            hint:
                "to keep the data, run `hivemind down\(key(source).namespaceFlag)` and "
                + "`hivemind volume clone \(source) \(key(first).argument)`, then deploy again"
        )
    }

    /// The state and the password exist before the first task. They are written only if the state would accept the deploy too.
    /// If it still fails, the operator removes them.
    private func createStates(of app: AppSpec, for deploy: Change, _ backend: NodeBackend) async throws {
        guard app.services.contains(where: { DatabaseService.volume(of: $0) != nil }) else { return }
        var (records, passwords): ([ChangeRecords.Item], [Change]) = ([], [])
        let provided: [ObjectKey] = try await backend.state.read { try providedSecrets(for: app, in: $0) }
        func put(_ secret: ObjectKey, _ text: String) async throws -> Change {
            let sealed: String = try await backend.seal.seal(SecretBytes(Array(text.utf8)).base64)
            return .putSecret(PutSecret(secret: secret, sealedData: sealed))
        }
        for spec in app.services {
            guard let pattern = DatabaseService.volume(of: spec) else { continue }
            let volume: ObjectKey = app.key.sibling(pattern)
            let names: DatabaseView = DatabaseView(spec, of: app.key)
            let password: ObjectKey? = names.passwordSecret.map { volume.sibling($0) }
            let appSecret: ObjectKey? = provided.first { $0.name == DatabaseSecrets.appSecret(of: names.name) }
            let (stored, isNew, hasPassword): (StoredState?, Bool, Bool) = try await backend.state.read { view in
                let stored: StoredState? = try StoredState.find(volume, view)
                return (
                    stored, try stored?.isAbandoned(view) ?? true,
                    try password.flatMap { try view.newestSecret($0) } != nil
                )
            }
            var state: DatabaseState = DatabaseState(
                id: newID(), app: app.key.name, service: spec.name, synchronous: DatabaseService.isSynchronous(spec))
            state.ownsPassword = password != nil && (!hasPassword || stored?.state.ownsPassword == true)
            state.ownsAppSecret = appSecret == nil ? stored?.state.ownsAppSecret : true
            if let stored, !isNew {
                let ownsAppSecret: Bool? = state.ownsAppSecret
                state = stored.state
                (state.app, state.service, state.ownsAppSecret) = (app.key.name, spec.name, ownsAppSecret)
                if state != stored.state { records.append(try stored.replaced(by: state)) }
            } else {
                let sealed: String = try await backend.seal.seal(Secret(DatabaseSecrets.newPassword()))
                records.append(try StoredState.records.put(volume, state, sealed: sealed, over: stored?.record))
            }
            let new: String = DatabaseSecrets.newPassword()
            if let password, !hasPassword { passwords.append(try await put(password, new)) }
            // The operator corrects a URL that depends on a secret which this node cannot read, or which the deploy writes.
            if let secret = provided.first(where: { $0.name == names.secret }) {
                let url: String? = try? await DatabaseSecrets(backend: backend).url(of: spec, names, new: new)
                passwords.append(try await put(secret, url ?? "postgresql://\(names.host)"))
            }
            guard let appSecret else { continue }
            passwords.append(try await put(appSecret, DatabaseSecrets.appURL(of: names, database: names.database)))
        }
        let states: [Change] = records.isEmpty ? [] : [.records(records)]
        guard !states.isEmpty || !passwords.isEmpty else { return }
        let changes: [Change] = states + passwords + [deploy]
        let trial: Result<Void, any Error> = await CPUShare.value { [state = backend.state] in
            Result { _ = try state.preview(changes, now: Clock.now(), before: { _ in }, after: { _ in }) }
        }
        try trial.get()
        for change in states { try await backend.core.propose(change, as: .duty("databases"), deadline: .seconds(15)) }
        for change in passwords { try await backend.writePrerequisite(change) }
    }
}
