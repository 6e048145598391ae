// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
package import Model
internal import Orchestrator
package import Store

/// Which lines of which tasks somebody wants to see.
package struct LogSelection: Hashable, Codable, Sendable {
    /// What it names has to be true of a task.
    package struct Target: Hashable, Codable, Sendable {
        package var app: String?
        package var service: String?
        package var replica: Int?
        /// Id or prefix.
        package var task: String?

        package init(app: String? = nil, service: String? = nil, replica: Int? = nil, task: String? = nil) {
            self.app = app
            self.service = service
            self.replica = replica
            self.task = task
        }
    }

    package static let targetsMax = 100

    /// Nil: all.
    package var namespace: String?
    /// None: every task.
    package var targets: [Target]
    /// Lines of tasks that have ended are wanted, too. Those of a task that is named by its id always are.
    package var showsEnded = false
    /// What the container before the present one wrote, and nothing else.
    package var isPrevious = false
    /// Each line says of which app it is, and notices what is not kept any more.
    var namesApps = true
    /// Lines per task, of those that are shown.
    package var tail: Int?
    package var since: Timestamp?
    package var until: Timestamp?
    package var pattern: LinePattern?
    package var follow = false
    /// What was asked of web proxies is wanted, instead of what tasks wrote.
    package var requests: Requests?
    /// Only tasks with these labels.
    package var labels: LabelSelector?

    package init(
        namespace: String? = nil, targets: [Target], showsEnded: Bool = false, isPrevious: Bool = false,
        namesApps: Bool = true, tail: Int? = nil, since: Timestamp? = nil, until: Timestamp? = nil,
        follow: Bool = false
    ) {
        self.namespace = namespace
        self.targets = targets
        self.showsEnded = showsEnded
        self.isPrevious = isPrevious
        self.namesApps = namesApps
        self.tail = tail
        self.since = since
        self.until = until
        self.follow = follow
    }

    package struct Requests: Hashable, Codable, Sendable {
        /// Nil: all.
        package var address: WebAddress?

        package init(address: WebAddress? = nil) {
            self.address = address
        }
    }

    /// Tasks may come that are wanted, too.
    package var mayGrow: Bool { targets.isEmpty || targets.contains { $0.task == nil } }
}

// MARK: The logs of one app

extension LogSelection {
    /// - Parameter isJob: its lines name the job, and report what was cut off.
    package init(_ key: ObjectKey, _ filter: LogFilter, isJob: Bool = false) {
        self.init(
            namespace: key.namespace, targets: [Target(app: key.name, service: filter.service, task: filter.task)],
            showsEnded: true, namesApps: isJob, tail: filter.tail, since: filter.since, follow: filter.follow)
    }
}

// MARK: Tasks

extension LogSelection {
    package struct Choice {
        package var task: TaskRow
        package var containers: TaskLogQuery.Containers
    }

    /// Nil when nothing it names is there any more.
    func choices(in view: StateView) throws -> [Choice]? {
        guard !targets.isEmpty else { return choices(among: try view.tasks(namespace: namespace)) }
        var found: [TaskRow] = [], isThere = false
        for target in targets {
            if let app = target.app {
                for key in try view.apps(namespace: namespace).map(\.key) where key.name == app {
                    isThere = true
                    found += try view.tasks(app: key)
                }
            } else if let task = target.task {
                found += try view.tasks(prefix: task).filter { namespace == nil || $0.app.namespace == namespace }
            }
        }
        var seen: Set<TaskID> = []
        found.removeAll { !seen.insert($0.id).inserted }
        return isThere || !found.isEmpty ? choices(among: found) : nil
    }

    /// Those to follow from now on; nil when nothing will come any more.
    func choicesToCome(in view: StateView) throws -> [Choice]? {
        try choices(in: view).flatMap { isOver($0.map(\.task)) ? nil : $0 }
    }

    package func isOver(_ tasks: [TaskRow]) -> Bool {
        // Those that are being replaced, or are stopped, have or may have successors, which count unless the task itself is meant.
        // So does a command before a release: what it was for comes then.
        let lasting = tasks.filter {
            $0.goal == .run && ReleaseCommand.service(ofTask: $0.service) == nil || !mayGrow
        }
        return !lasting.isEmpty && lasting.allSatisfy(\.hasEndedForGood)
    }

    /// Whether it only has to be read: all that would be followed ended so long ago that its last lines are stored.
    func isAtRest(_ tasks: [TaskRow], now: Timestamp) -> Bool {
        isOver(tasks) && tasks.allSatisfy { task in task.endedAt.map { now - $0 >= Self.lateMilliseconds } ?? false }
    }

    /// What a container wrote at its end may be on its way to the file for so long.
    private static let lateMilliseconds: Int64 = 1_000

    /// - Parameter tasks: all of the apps that are wanted.
    func choices(among tasks: [TaskRow]) -> [Choice] {
        let wanted: [TaskRow] = tasks.filter { task in
            guard labels?.matches(LabelSelector.labels(app: task.app.name, service: task.spec)) ?? true else {
                return false
            }
            return targets.isEmpty || targets.contains { $0.matches(task) }
        }
        if isPrevious { return previous(wanted) }
        let shown =
            showsEnded
            ? wanted
            : Dictionary(grouping: wanted) { Service(app: $0.app, name: $0.service) }
                .values.flatMap { present($0) }
        return shown.sorted(on: \.sequence).map { Choice(task: $0, containers: .all) }
    }

    /// The logs to read of a task, each with the name that its lines show as their service. A pod has one for each container, and a
    /// target that names a container gets only that one.
    func containers(of task: TaskRow) -> [(id: TaskID, name: String)] {
        guard !task.spec.otherContainers.isEmpty else { return [(task.id, task.service)] }
        let names = task.spec.containerNames
        let wanted = targets.filter { $0.matches(task) }.map(\.service)
        let isAll = wanted.isEmpty || wanted.contains { !names.contains($0 ?? "") }
        return names.enumerated().filter { isAll || wanted.contains($0.element) }.map { index, name in
            (index == 0 ? task.id : task.id.member(index - 1), name)
        }
    }

    private struct Service: Hashable {
        var app: ObjectKey
        var name: String
    }

    /// Of one service: what runs and what is named. Of one that is stopped and asked for, what ran last.
    private func present(_ tasks: [TaskRow]) -> [TaskRow] {
        let named = tasks.filter(isNamed)
        let live = tasks.filter { $0.goal == .run || !$0.status.state.isTerminal }
        guard live.isEmpty, named.isEmpty, !targets.isEmpty, !follow else {
            // One that ends beside its successor is of interest to who follows.
            let successors = Set(live.filter { $0.goal == .run && $0.status.startedAt != nil }.compactMap(\.replica))
            return Set(named).union(
                live.filter { follow || $0.goal == .run || !successors.contains($0.replica ?? 0) }
            ).sorted(on: \.sequence)
        }
        let ran = tasks.filter { $0.status.startedAt != nil || $0.status.restarts > 0 || $0.status.exitCode != nil }
        let release = ran.max { $0.sequence < $1.sequence }?.release
        return Dictionary(grouping: ran.filter { $0.release == release }) { $0.replica ?? 0 }.values
            .compactMap { $0.max { $0.sequence < $1.sequence } }
    }

    private func isNamed(_ task: TaskRow) -> Bool { targets.contains { $0.task != nil && $0.matches(task) } }

    /// A container may have been started again in its task, or another task may have taken the place of one that ended.
    private func previous(_ tasks: [TaskRow]) -> [Choice] {
        struct Place: Hashable {
            var app: ObjectKey
            var service: String
            var replica: Int?
            var task: TaskID?
        }
        let places = Dictionary(grouping: tasks) { task in
            Place(
                app: task.app, service: task.service, replica: task.replica,
                task: task.replica == nil || isNamed(task) ? task.id : nil)
        }
        return places.values.compactMap { tasks -> Choice? in
            let ran = tasks.filter { $0.status.startedAt != nil || $0.status.restarts > 0 }
                .sorted { $0.sequence > $1.sequence }
            guard let newest = ran.first else { return nil }
            if newest.status.pid == nil { return Choice(task: newest, containers: .last) }
            if newest.status.restarts > 0 { return Choice(task: newest, containers: .beforeLast) }
            return ran.dropFirst().first.map { Choice(task: $0, containers: .last) }
        }.sorted(on: \.task.sequence)
    }
}

extension TaskRow {
    /// Its container is not started again, and nobody takes its place.
    fileprivate var hasEndedForGood: Bool {
        isCompleted || (status.state.isTerminal && (goal != .run || spec.restart == .no))
    }
}

extension LogSelection.Target: CustomStringConvertible {
    /// - Parameter text: `APP`, `APP/SERVICE`, `APP.N` or `APP/SERVICE.N`.
    package init(_ text: Substring) throws(Problem) {
        var rest = text
        if let dot = rest.lastIndex(of: ".") {
            replica = Int(rest[rest.index(after: dot)...])
            guard let replica, replica > 0 else {
                throw Problem(
                    .badRequest, "invalid replica in target \(Validation.shown(String(text)))",
                    hint: "use a form such as web.2 or web/main.2")
            }
            rest = rest[..<dot]
        }
        let parts = rest.parts(between: "/", maxSplits: 1).map(String.init)
        try Validation.name(parts[0], kind: "app")
        if parts.count == 2 { try Validation.name(parts[1], kind: "service") }
        (app, service) = (parts[0], parts.count == 2 ? parts[1] : nil)
    }

    package func matches(_ row: TaskRow) -> Bool {
        (app == nil || app == row.app.name)
            && (service == nil || service == ReleaseCommand.service(ofTask: row.service) ?? row.service
                || row.spec.containerNames.contains(service ?? ""))
            && (replica == nil || replica == row.replica) && task.map { row.id.raw.hasPrefix($0) } ?? true
    }

    package func isThere(in view: StateView, namespace: String?) throws -> Bool {
        guard let app else {
            return try view.tasks(prefix: task ?? "").contains { namespace == nil || $0.app.namespace == namespace }
        }
        return try view.apps(namespace: namespace).contains { row in
            guard row.key.name == app else { return false }
            return try service == nil
                || view.services(of: row.key).contains {
                    $0.name == service || $0.spec.containerNames.contains(service ?? "")
                }
        }
    }

    package var description: String {
        task ?? (app ?? "") + (service.map { "/\($0)" } ?? "") + (replica.map { ".\($0)" } ?? "")
    }
}
