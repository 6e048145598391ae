// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Model
internal import Orchestrator
internal import Store
internal import TaskInspection

/// One task with everything that the container rules know about it.
struct ExaminedTask {
    let app: AppPicture
    let row: TaskRow
    /// The spec of its main container.
    let spec: ServiceSpec
    let facts: Facts
    /// Empty if its node did not report on it.
    let inspected: InspectedTask
    let incident: TaskIncident?
    /// Set if it made the last release fail and has not recovered.
    let failedRollout: RolloutRow?
    let isLooping: Bool
    /// Set if its process failed by itself, and does not run now or keeps failing.
    private(set) var exitCode: Int?
    /// The errors that still matter, newest first.
    private(set) var errors: [LoggedError] = []

    private static let recentMilliseconds: Int64 = 120_000
    /// Many programs log harmless errors while they start.
    private static let startMilliseconds: Int64 = 15_000

    init(_ row: TaskRow, of app: AppPicture, incidents: [TaskIncident], _ facts: Facts) {
        (self.app, self.row, self.facts, spec, incident) = (app, row, facts, row.ownSpec.mainContainer, incidents.first)
        inspected = facts.observed.nodes[row.node]?.containers?.tasks[row.id] ?? InspectedTask()
        isLooping = CrashLoop(row, in: app, now: facts.now) != nil
        failedRollout = app.rollout?.failedTask == row.id && !row.status.ready ? app.rollout : nil
        let log: [TaskLogLine] = facts.log(of: row).filter { $0.text.contains { !$0.isWhitespace } }
        let exits: [TaskIncident] = incidents.filter { $0.exitCode != nil }
        let codes: [Reason.Code] = [.exited, .killed, .outOfMemory]
        let isDown: Bool =
            row.goal == .run
            ? row.status.pid == nil && row.status.reason.map { codes.contains($0.code) } == true
            : row.status.state == .failed || failedRollout?.reason.map { $0.code != .deadlineExceeded } == true
        // In a pod the exit may be that of another container.
        if isDown || isLooping, row.spec.otherContainers.isEmpty, let exit = exits.first,
            codes.contains(exit.reason.code)
        {
            exitCode = exit.exitCode
            errors = Self.crashErrors(log.filter { line in exits.count < 2 || line.at > exits[1].at })
        } else if let started = row.status.startedAt {
            errors = Self.liveErrors(log.filter { $0.at - started > -1000 }, since: started, now: facts.now)
        }
    }

    private static func crashErrors(_ lines: [TaskLogLine]) -> [LoggedError] {
        let errors: [LoggedError] = LoggedError.all(in: lines)
        let fatal: Int? = lines.lastIndex { LoggedError.isHeadline($0.text) }
        return errors.reversed().map { error in
            var error: LoggedError = error
            error.isOngoing = true
            if let fatal, let own = lines.lastIndex(where: { $0.text == error.line }), own < fatal {
                error.isFollowed = !errors.contains { $0.kind == error.kind && $0.line == lines[fatal].text }
            }
            return error
        }
    }

    /// Recent errors, and the last line if the program has logged nothing since.
    private static func liveErrors(_ lines: [TaskLogLine], since started: Timestamp, now: Timestamp) -> [LoggedError] {
        let recent: [TaskLogLine] = lines.filter { now - $0.at < recentMilliseconds }
        let errors: [LoggedError] = LoggedError.all(in: recent.isEmpty ? Array(lines.suffix(1)) : recent)
        return errors.reversed().compactMap { error in
            var error: LoggedError = error
            let repeats: [LoggedError] = errors.filter { $0.kind == error.kind && error.at - $0.at >= 1000 }
            // It is over when it has missed several of its usual turns.
            var pause: Int64 = repeats.last.map { max(10_000, 3 * (error.at - $0.at)) } ?? 0
            // Another error has taken its place.
            let later: [TaskLogLine] = lines.filter { $0.at - error.at >= 1000 && LoggedError.isHeadline($0.text) }
            let isLatest: Bool = !errors.contains { $0.kind == error.kind && $0.at > error.at }
            if isLatest, later.count >= 2, let before = repeats.last { pause = 2 * (error.at - before.at) }
            error.isOngoing = now - error.at < pause
            let isLate: Bool = repeats.isEmpty && error.at - started > startMilliseconds && !recent.isEmpty
            let isLast: Bool = error.line == lines.last?.text && now - error.at > 3000
            return error.isOngoing || isLate || isLast ? error : nil
        }
    }

    var isFailing: Bool { !row.status.ready || isLooping }
    var usage: InspectedTask.Usage? { row.isPaused ? nil : inspected.usage }
    var ageMilliseconds: Int64 { row.status.startedAt.map { facts.now - $0 } ?? 0 }
    var nodeName: String { facts.nodeName(row.node) }

    var memoryFix: String { row.spec.modelMemoryFix ?? "fix the memory leak or raise the limit" }

    /// Doubles the limit. Nil for a served model, whose next `model apply` would undo the update.
    var memoryFlags: FixAction.Options? {
        guard let limit = spec.resources.memoryBytes, limit > 0, row.spec.modelMemoryFix == nil else { return nil }
        return [("memory", "\(max(1, limit >> 20) * 2)m")]
    }

    /// The runtime could not start its command.
    var hasStartFailed: Bool {
        [.commandNotFound, .commandNotExecutable].contains((failedRollout?.reason ?? row.status.reason)?.code)
    }

    /// The program that the container starts with.
    var program: InspectedTask.File? { inspected.command.first.flatMap { inspected.programs[$0] } }

    /// For errors that nothing else can confirm.
    func ongoing(_ kind: LoggedError.Kind) -> LoggedError? { errors.first { $0.kind == kind && $0.isOngoing } }

    func file(of error: LoggedError) -> InspectedTask.File? {
        error.subject.flatMap { error.kind == .noProgram ? inspected.programs[$0] : inspected.files[$0] }
    }

    func mount(at target: String?) -> MountSpec? { spec.mounts.first { $0.target == target } }

    /// Names the place of a file: ``volume `data` ``, or `the image`.
    func place(_ target: String?) -> String {
        guard let target, target != "/" else { return "the image" }
        if case .volume(let name)? = mount(at: target)?.source { return "volume `\(name)`" }
        return "the mount `\(target)`"
    }

    /// - Parameters:
    ///   - target: of the mount that has the problem. `why` shows the finding for its volume too.
    ///   - error: the log line that shows it.
    ///   - flags: of the `app update` that fixes it.
    ///   - command: the container's command that fixes it.
    ///   - explains: it is why the task fails, if it does.
    func finding(
        _ code: String, _ message: String, at target: String? = nil, error: LoggedError? = nil, evidence: [String] = [],
        fix: String, flags: FixAction.Options? = nil, command: [String]? = nil, guess: Bool = false,
        explains: Bool = true
    ) -> Finding {
        var finding = Finding(
            code, app.object(service: row.service), message, severity: explains ? .error : .warning,
            evidence: evidence, fix: Hint(text: fix), guess: guess || error?.isFollowed == true,
            replaces: explains && isFailing ? ["task_failing"] : [])
        if case .volume(let name)? = mount(at: target)?.source {
            finding.affects = [Finding.Object("volume", namespace: row.app.namespace, name: name)]
        }
        if !isFailing, finding.guess || error?.isOngoing == false { finding.severity = .warning }
        if explains, isFailing { (finding.task, finding.taskName) = (row.id, row.shownName) }
        // After a rollback an update would change the earlier release, and an operator would undo it.
        let isUpdatable: Bool =
            app.job == nil && spec.operatorName == nil && spec.standalone == nil
            && app.services.contains {
                $0.name == row.service && ($0.generation == row.generation || $0.spec.taskFields == row.spec.taskFields)
            }
        let ending: [String] = command.map { ["--"] + $0 } ?? []
        if flags != nil || command != nil, isUpdatable {
            var update = FixAction(.appUpdate, row.app, options: [("service", row.service)] + (flags ?? []))
            update.arguments += command ?? []
            if command != nil { update.command += " \(Self.quoted(ending))" }
            finding.setCommand("\(update)")
        } else if flags != nil || command != nil {
            let words: [String] = (flags ?? []).flatMap { ["--\($0.name)"] + ($0.value.isEmpty ? [] : [$0.value]) }
            finding.setFix("\(fix) (`\(Self.quoted(words + ending))`)")
        }
        guard let error else { return finding }
        // A wrong guess must not hide the error that ended the program.
        let later: [String] = facts.log(of: row).map(\.text).reversed().prefix { $0 != error.line }
        let last: String? = finding.guess && exitCode != nil ? later.first(where: LoggedError.isHeadline) : nil
        return finding.showing([error.line] + (last.map { [$0] } ?? []), of: row)
    }

    static func mebibytes(_ bytes: Int64) -> String {
        bytes >= 10 << 30 ? "\(bytes >> 30) GiB" : bytes >= 1 << 20 ? "\(bytes >> 20) MiB" : "\(bytes >> 10) KiB"
    }

    /// Words for a shell.
    static func quoted(_ words: [String]) -> String {
        func isPlain(_ byte: UInt8) -> Bool {
            (97...122).contains(byte | 32) || (43...58).contains(byte) || byte == 61 || byte == 95
        }
        return words.map { !$0.isEmpty && $0.utf8.allSatisfy(isPlain) ? $0 : $0.singleQuoted }.joined(separator: " ")
    }
}
