// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Console
internal import Model

/// What verbs about whole apps take besides their names: ids of tasks as `hivemind ps -q` prints them, or the beginnings of such,
/// `APP.N`, and services of the Compose file here. Pure but for `resolve`.
package struct AppWords: Sendable {
    package enum Verb: String, Sendable { case stop, start, restart, rm }

    package let verb: Verb
    /// Jobs are not among them.
    package let apps: [AppView]
    /// Also those that have ended.
    package let tasks: [TaskView]
    /// `shop/db` by the name `db` of the Compose file here.
    package let services: [String: String]
    /// Where names without one are looked for.
    package let namespace: String
    private var flag: String { ObjectKey.flag(namespace: namespace) }

    package struct Found: Hashable, Sendable {
        /// Names of apps and `APP/SERVICE`, each once.
        package var parts: [String]
        /// What was named and is left as it is.
        package var notes: [String] = []
    }

    /// - Returns: names of apps and `APP/SERVICE`, each once. What is found nowhere stays as it is: the verb says so.
    package static func resolve(
        _ words: [String], _ verb: Verb, _ client: Client, _ terminal: Terminal
    ) async throws -> [String] {
        let words = try await KindName.meant(words, client)
        let services = LocalProject.services(terminal)
        let open = words.filter { $0.contains(".") || IdentifierMaker.mayMean($0) || services[$0] != nil }
        guard !open.isEmpty else { return words }
        let apps = try await client.call(AppAPI.list)
        let namespace = client.namespace ?? ObjectKey.defaultNamespace
        let names = Set(apps.value.items.filter { $0.namespace == namespace }.map(\.name))
        guard !names.isSuperset(of: open) else { return words }
        let tasks = try await client.call(TaskAPI.list, query: [("all", "true")])
        let found = try AppWords(
            verb: verb, apps: apps.value.items, tasks: tasks.value.items, services: services, namespace: namespace
        ).find(words)
        for note in found.notes { terminal.note("note: \(note)") }
        return found.parts
    }

    /// For verbs that are about one app as a whole, and mean it also by the only service's task.
    package static func app(_ word: String, _ client: Client) async throws -> String {
        let word = try await KindName.meant([word], client).first ?? word
        guard IdentifierMaker.mayMean(word) else { return word }
        do {
            let app = try await client.call(AppAPI.get, word)
            return app.value.name
        } catch let error as CLIError where error.exit == .notFound {
            let task: Answer<TaskView>
            do { task = try await client.call(TaskAPI.get, word) } catch is CLIError { throw error }
            let app = try await client.call(AppAPI.get, task.value.app)
            guard app.value.services.count == 1, app.value.namespace == task.value.namespace else {
                throw CLIError(
                    .conflict,
                    "`\(word)` is one task of app `\(task.value.app)`, but this command applies to the whole "
                        + "app",
                    hint: "specify the app instead: \(task.value.app)")
            }
            return app.value.name
        }
    }

    /// - Throws: for one of several replicas, what would happen instead and which command does it.
    package func find(_ words: [String]) throws(CLIError) -> Found {
        var found = Found(parts: []), named: [TaskView] = []
        for word in words {
            if apps.contains(where: { $0.name == word && $0.namespace == namespace }) {
                found.parts.append(word)
            } else if let task = try task(word) {
                named.append(task)
            } else {
                found.parts.append(services[word] ?? word)
            }
        }
        while let first = named.first {
            let isMine = { (task: TaskView) in task.app == first.app && task.namespace == first.namespace }
            let mine = named.filter(isMine)
            named.removeAll(where: isMine)
            guard first.namespace == namespace else {
                throw CLIError(
                    .notFound, "task `\(first.id)` belongs to app `\(first.app)` in namespace `\(first.namespace)`",
                    hint: "hivemind \(verb.rawValue) \(first.app) --namespace \(first.namespace)")
            }
            if let app = apps.first(where: { $0.name == first.app && $0.namespace == namespace }) {
                found.parts += try parts(of: app, mine)
            } else {
                let end = verb == .rm ? "delete" : "cancel"
                found.notes.append(
                    "task `\(first.id)` belongs to job `\(first.app)`: hivemind job \(end) \(first.app)\(flag)")
            }
        }
        let whole = Set(found.parts)
        var seen: Set<String> = []
        found.parts.removeAll { part in
            let app = part.prefix { $0 != "/" }
            return app.count < part.count && whole.contains(String(app)) || !seen.insert(part).inserted
        }
        guard !found.parts.isEmpty else {
            throw CLIError(.notFound, "no app matches: \(found.notes.joined(separator: "; "))")
        }
        return found
    }

    /// Nil for a word that can mean none.
    private func task(_ word: String) throws(CLIError) -> TaskView? {
        if word.contains(".") {
            let base = String(word[..<(word.lastIndex(of: ".") ?? word.endIndex)])
            let target = try TaskTarget("\(services[base] ?? base)\(word.dropFirst(base.count))")
            let all = tasks.filter { $0.namespace == namespace && target.names($0) }
            guard let task = all.first(where: \.isLiving) ?? all.max(by: { $0.createdAt < $1.createdAt }) else {
                throw CLIError(.notFound, "no task `\(word)`", hint: "run `hivemind ps --all` to list the tasks")
            }
            return task
        }
        // Ids are made by chance: one may begin like a service of the file here.
        guard IdentifierMaker.mayMean(word), services[word] == nil else { return nil }
        let found = tasks.filter { $0.id.raw.hasPrefix(word) }
        guard found.count < 2 else {
            throw .usage("several task IDs start with `\(word)`", hint: "use a longer ID prefix")
        }
        return found.count == 1 ? found.first : nil
    }

    /// - Parameter named: tasks of it, at least one.
    private func parts(of app: AppView, _ named: [TaskView]) throws(CLIError) -> [String] {
        let present = tasks.filter { $0.app == app.name && $0.namespace == app.namespace }
        var meant: [String] = []
        for service in app.services {
            let mine = named.filter { $0.service == service.name }
            guard let one = mine.first else { continue }
            let all = present.filter { $0.service == service.name }
            let living = all.filter(\.isLiving)
            // Of one that was larger before, tasks of replicas that went are listed still.
            let count = service.replicas.desired
            let wanted = (living.isEmpty ? all : living).filter { ($0.replica ?? 1) <= count }
            guard count <= 1 || Set(mine.map(\.place)).isSuperset(of: wanted.map(\.place)) else {
                throw refusal(ofOne: one, service, isOnly: app.services.count == 1)
            }
            meant.append(service.name)
        }
        guard !meant.isEmpty else {
            throw CLIError(
                .notFound,
                "task `\(named[0].id)` belonged to service `\(named[0].service)`, which is no longer part of "
                    + "app `\(app.name)`",
                hint: "run `hivemind ps \(app.name)\(flag)` to list the app's tasks")
        }
        let others = app.services.map(\.name).filter { name in
            !meant.contains(name) && present.contains { $0.service == name }
        }
        guard !others.isEmpty else { return [app.name] }
        guard verb != .rm else {
            throw CLIError(
                .conflict, "app `\(app.name)` has other services besides `\(meant.joined(separator: "`, `"))`",
                hint: "run `hivemind stop \(app.name)/\(meant[0])\(flag)` to stop that service, or `hivemind rm "
                    + "\(app.name)\(flag)` to delete the whole app")
        }
        return meant.map { "\(app.name)/\($0)" }
    }

    private func refusal(ofOne task: TaskView, _ service: ServiceView, isOnly: Bool) -> CLIError {
        let part = isOnly ? task.app : "\(task.app)/\(service.name)"
        let name = isOnly ? task.replica.map { "\(task.app).\($0)" } ?? task.id.raw : task.id.raw
        let count = service.replicas.desired
        let whole = "`hivemind \(verb.rawValue) \(verb == .rm ? task.app : part)\(flag)`"
        let (why, hint): (String, String) =
            switch verb {
            case .stop, .rm:
                (
                    "if it stopped, a new replica would replace it",
                    service.spec.isGlobal
                        ? "run \(whole) for all replicas"
                        : "run `hivemind app scale \(part) \(count - 1)\(flag)` to remove one replica, or "
                            + "\(whole) for all "
                            + "replicas"
                )
            case .start: ("replicas can only be started together", whole)
            case .restart:
                (
                    "a restart replaces all replicas, one by one",
                    "run \(whole) for all replicas, or `hivemind kill -s TERM \(name)\(flag)` to restart only "
                        + "this replica"
                )
            }
        return CLIError(.conflict, "`\(name)` is one of \(count) replicas of `\(part)`: \(why)", hint: hint)
    }
}

extension TaskView {
    fileprivate var isLiving: Bool { state != "stopped" && state != "failed" }
    /// The same for the task that follows it.
    fileprivate var place: String { replica.map { String($0) } ?? node }
}
