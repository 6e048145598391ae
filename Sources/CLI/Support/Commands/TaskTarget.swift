// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Console
internal import FeatureAPI
internal import Model

/// What people name where a verb is about running containers: `APP`, `APP/SERVICE`, `APP.N` for its N-th replica, or the
/// id of a task or its beginning. A container of a pod is named like a service.
package struct TaskTarget: Hashable, Sendable {
    package let text: String
    package let app: String
    package let service: String?
    package let replica: Int?

    /// - Throws: a usage error for what can be neither.
    package init(_ text: String) throws(CLIError) {
        self.text = text
        var rest = Substring(text)
        var replica: Int?
        if let dot = rest.lastIndex(of: ".") {
            guard let number = Int(rest[rest.index(after: dot)...]), number > 0 else {
                throw .usage(
                    "invalid replica number in `\(text)`",
                    hint: "put the replica number last, as in `web.2` or `web/main.2`")
            }
            replica = number
            rest = rest[..<dot]
        }
        let parts = rest.parts(between: "/").map(String.init)
        guard parts.count <= 2, !parts.contains("") else {
            throw .usage("invalid task name `\(text)`", hint: "use APP, APP/SERVICE, APP.N or a task ID")
        }
        app = parts[0]
        service = parts.count == 2 ? parts[1] : nil
        self.replica = replica
    }

    /// As it was named on a command line, which may have been one of `docker compose`.
    package static func named(_ text: String) throws(CLIError) -> Self {
        try Self(LocalProject.meant([text], .current).first ?? text)
    }

    /// Whether it is this one by its app, service and replica; ids are looked up.
    package func names(_ task: TaskView) -> Bool {
        task.app == app
            && (service == nil || task.service == service || task.containers?.contains(service ?? "") == true)
            && (replica == nil || task.replica == replica)
    }

    /// All tasks it means, those that run and answer first, the oldest of them first.
    /// - Parameter all: also those that have ended.
    /// - Parameter isList: apps of this name in all namespaces count, unless the client names one.
    /// - Throws: `notFound` when there are none.
    package func tasks(_ client: Client, all: Bool = false, isList: Bool = false) async throws -> [TaskView] {
        if service != nil, let name = try await KindName.meant([text], client).first, name != text {
            return try await TaskTarget(name).tasks(client, all: all, isList: isList)
        }
        // As it is written in the Compose file here, which may be no name of an app.
        if service == nil, app.contains(where: { $0.isUppercase || $0 == "_" }),
            let own = LocalProject.service(app, .current)
        {
            return try await TaskTarget("\(own)\(replica.map { ".\($0)" } ?? "")").tasks(
                client, all: all, isList: isList)
        }
        let list = try await client.call(TaskAPI.list, query: [("app", app), ("all", all ? "true" : nil)])
        let items: [TaskView] = isList ? list.value.items : try await inOneNamespace(list.value.items, client)
        let found = items.filter(names)
        if !found.isEmpty { return found.sorted { Self.rank($0) < Self.rank($1) } }
        if !items.isEmpty {
            let known = replica != nil ? items.compactMap(\.replica).map { "\(app).\($0)" } : []
            let services = Set(items.flatMap { $0.containers ?? [$0.service] }).sorted().map {
                "\(app)/\($0)"
            }
            throw CLIError(
                .notFound, "app `\(app)` has no task `\(text)`",
                hint: "use one of: \((known.isEmpty ? services : known.sorted()).joined(separator: ", "))")
        }
        // A service of the Compose file here, as `docker compose` has it. Ids are made by chance: one may begin like it.
        if service == nil, let own = LocalProject.service(app, .current) {
            let all = try await TaskTarget("\(own)\(replica.map { ".\($0)" } ?? "")").tasks(
                client, all: all, isList: isList)
            return all
        }
        if service == nil, replica == nil {
            do {
                let task = try await client.call(TaskAPI.get, text)
                return [task.value]
            } catch  where error.hasExit(.notFound) {}
        }
        // Says whether there is such an app.
        let view: Answer<AppView>
        do { view = try await client.call(AppAPI.get, app) } catch let error as CLIError where error.exit == .notFound {
            // A database in a Compose project is named APP-SERVICE.
            guard service == nil, app.contains("-"), let database = try? await client.call(DatabaseAPI.get, app).value,
                database.name == app
            else { throw error }
            let name: String = "\(database.app)/\(database.service)\(replica.map { ".\($0)" } ?? "")"
            return try await TaskTarget(name).tasks(client, all: all, isList: isList)
        }
        throw CLIError(
            .notFound, "app `\(view.value.name)` has no running task",
            hint: "run `hivemind why app \(view.value.name)\(client.namespaceFlag)` to see why")
    }

    /// The one task that a verb for a single container takes: the first that answers. Several are said on standard error.
    /// - Throws: `notFound`; `conflict` when none of them runs.
    package func one(_ client: Client, _ terminal: Terminal) async throws -> TaskView {
        let found = try await tasks(client)
        guard let task = await Self.primary(among: found, client) ?? found.first, task.state == "running" else {
            let state = found.first.map { "task `\($0.id)` is \($0.state)" } ?? "it has no tasks"
            throw CLIError(
                .conflict, "no task of `\(text)` is running: \(state)",
                hint: "run `hivemind why app \(found.first?.app ?? app)\(client.namespaceFlag)` to see why")
        }
        if found.count > 1 {
            terminal.note("note: \(found.count) tasks match; using \(Self.name(of: task)) on node `\(task.node)`")
        }
        return task
    }

    /// Like `one`, for a session: where `APP/CONTAINER` names another container of a pod, the id is that container's.
    package func container(_ client: Client, _ terminal: Terminal) async throws -> TaskView {
        if let service, var task = try await tasks(client).first, let index = task.containers?.firstIndex(of: service),
            index > 0
        {
            // An init container runs before its task does.
            task.id = task.id.member(index - 1)
            return task
        }
        return try await one(client, terminal)
    }

    /// What means this task and no other: `web.2`, `shop/api.1`, or its id where it has no number.
    package static func name(of task: TaskView) -> String {
        let service = task.service == task.app ? task.app : "\(task.app)/\(task.service)"
        return task.replica.map { "\(service).\($0)" } ?? task.id.raw
    }

    /// Without a namespace, a name means the app in `default`, or else the only app of that name.
    private func inOneNamespace(_ tasks: [TaskView], _ client: Client) async throws -> [TaskView] {
        let namespaces: Set<String> = Set(tasks.map(\.namespace))
        guard client.namespace == nil, !namespaces.isSubset(of: [ObjectKey.defaultNamespace]) else { return tasks }
        do {
            // That app may have no tasks.
            let namespace: String = try await client.call(AppAPI.get, app).value.namespace
            return tasks.filter { $0.namespace == namespace }
        } catch  where error.hasExit(.notFound) {
            guard namespaces.count > 1 else { return tasks }
            throw CLIError.usage(
                "app `\(app)` exists in several namespaces: \(namespaces.sorted().joined(separator: ", "))",
                hint: "choose one with --namespace")
        }
    }

    /// The standbys of a database are read-only, so sessions prefer its primary.
    private static func primary(among tasks: [TaskView], _ client: Client) async -> TaskView? {
        guard tasks.count > 1, tasks[0].containers?.contains(DatabaseService.toolsContainer) == true else { return nil }
        let name: String = DatabaseService.name(app: tasks[0].app, service: tasks[0].service)
        // Without a primary, any replica will do.
        let database: DatabaseView? = try? await client.call(DatabaseAPI.get, name).value
        let primary: TaskID? = database?.members.first { $0.role == .primary }?.task
        return tasks.first { $0.id == primary && $0.state == "running" }
    }

    private static func rank(_ task: TaskView) -> (Int, Int, String) {
        (task.state == "running" ? task.ready ? 0 : 1 : 2, task.replica ?? .max, task.id.raw)
    }
}
