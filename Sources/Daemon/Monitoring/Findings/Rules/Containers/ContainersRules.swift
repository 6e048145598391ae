// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

extension FindingRules {
    static let containers: [FindingRule] = [ContainerRules.find]
}

/// Runs the rules that look at one task, and reports each finding once for its service.
enum ContainerRules {
    typealias Rule = @Sendable (ExaminedTask) -> Finding?

    /// If several explain why a task fails, the first that is no guess counts.
    static let all: [Rule] = [
        OutOfMemoryRule.find, StoppedProcessRule.find, WrongArchitectureRule.find, BrokenProgramRule.find,
        HiddenByMountRule.find, MissingLibraryRule.find, MissingProgramRule.find, FullMountRule.find,
        ReadOnlyRule.find, PrivilegedPortRule.find, PermissionRule.find, CapabilityRule.find, OpenFilesRule.find,
        ProcessLimitRule.find, UnexpandedVariableRule.find, MissingVariableRule.find, KnownErrorRule.find,
        EmptyVariableRule.find,
        MissingFileRule.find, MemoryRule.find, SignalRule.find, EarlyExitRule.find, HealthCheckRule.find,
        ThrottlingRule.find, ZombieRule.find,
    ]

    static func find(_ facts: Facts) throws -> [Finding] {
        let incidents: [TaskID: [TaskIncident]] = facts.apps.isEmpty ? [:] : try facts.state.incidents()
        var findings: [Finding] = []
        for app in facts.apps {
            var (own, releases): ([Finding], [Int]) = ([], [])
            for row in tasks(of: app) {
                for finding in find(ExaminedTask(row, of: app, incidents: incidents[row.id] ?? [], facts)) {
                    let known: Int? = own.firstIndex { $0.reference == finding.reference }
                    let place: Int = known ?? own.count
                    let count: Int = known.flatMap { own[$0].replicas } ?? 0
                    if known == nil {
                        own.append(finding)
                        releases.append(row.release)
                    }
                    // The task of an earlier release has other settings, and only waits to be replaced.
                    if row.release < releases[place], finding.severity <= own[place].severity { continue }
                    if finding.severity > own[place].severity { own[place] = finding }
                    own[place].replicas = row.goal == .run && app.job == nil ? count + 1 : count > 0 ? count : nil
                }
            }
            findings += own
        }
        return findings
    }

    static func find(_ task: ExaminedTask) -> [Finding] {
        let found: [Finding] = all.compactMap { $0(task) }
        let causes: [Finding] = found.filter { $0.replaces.contains("task_failing") }
        let best: Finding? = causes.first { !$0.guess } ?? causes.first
        return found.filter { $0 == best || !causes.contains($0) }
    }

    /// Those that should run, and the one that made the release or the job fail.
    private static func tasks(of app: AppPicture) -> [TaskRow] {
        guard !app.isStopped, app.job?.state != .completed, app.job?.state != .cancelled else { return [] }
        let failed: TaskID? = app.failedAttempt?.id ?? app.rollout?.failedTask
        let wanted: [TaskRow] = app.tasks.filter { $0.goal == .run && !$0.hasEndedWell && app.silent[$0.node] == nil }
        return wanted.sorted { $0.release > $1.release } + app.tasks.filter { $0.goal != .run && $0.id == failed }
    }
}
