// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import Store

/// One container of an app, a schedule or a job that has not ended.
struct Workload: Sendable {
    enum Kind: String, Sendable { case app, cron, job }

    var kind: Kind
    var key: ObjectKey
    var spec: ServiceSpec
    /// The service whose pod has this container; nil for a main container.
    var pod: String?
    var isStopped: Bool = false
    /// Set for a container that still runs with the settings of an earlier release.
    var oldRelease: Int?

    static func all(in view: StateView) throws -> [Workload] {
        var found: [Workload] = []
        func add(_ kind: Kind, _ key: ObjectKey, _ service: ServiceSpec, isStopped: Bool = false, old: Int? = nil) {
            for (index, spec) in service.containers.enumerated() {
                let pod: String? = index == 0 ? nil : service.name
                found.append(
                    Workload(kind: kind, key: key, spec: spec, pod: pod, isStopped: isStopped, oldRelease: old))
            }
        }
        let jobs: Set<ObjectKey> = try view.jobKeys()
        var seen: Set<String> = []
        for row in try view.services() where !row.removed && !jobs.contains(row.app) {
            seen.insert("\(row.app.namespace)/\(row.app.name)/\(row.name)/\(row.generation)")
            add(.app, row.app, row.spec, isStopped: try view.stopTime(of: row.app) != nil)
        }
        // A rollout that is stuck or paused leaves the old containers running.
        for task in try view.tasks(ofJobs: false) where task.goal == .run && !task.status.state.isTerminal {
            let name: String = "\(task.app.namespace)/\(task.app.name)/\(task.service)/\(task.generation)"
            if seen.insert(name).inserted { add(.app, task.app, task.spec, old: task.release) }
        }
        for row in try view.crons() { add(.cron, row.key, row.spec.service) }
        for row in try view.jobs(state: .running) + view.jobs(state: .queued) { add(.job, row.key, row.spec.service) }
        return found
    }

    var imageKey: String { "\(spec.imageOwner ?? "")//\(spec.image)@\(spec.imageDigest ?? "")" }

    var subject: String {
        let release: String = oldRelease.map { ", release \($0)" } ?? ""
        let object: String = "\(kind.rawValue) \(key.namespace)/\(key.name)\(release)"
        if pod != nil { return "\(object), container \(spec.name)" }
        return kind == .app && spec.name != key.name ? "\(object), service \(spec.name)" : object
    }

    /// - Parameters:
    ///   - change: completes "Run it", such as "without --privileged".
    ///   - flags: the flags of `app update` that make the change.
    func finding(_ severity: ComplianceReport.Severity, _ evidence: String, _ change: String, _ flags: [String])
        -> Finding
    {
        let scope: [String] = [key.name, "--namespace", key.namespace]
        let fix: Fix
        switch kind {
        case .app where oldRelease != nil:
            fix = Fix(
                "Finish the rollout that replaces this release.", [command(["app", "info"] + scope)], isManual: true)
        case .app where pod == nil:
            let service: [String] = ["--service", spec.name]
            let update: String = command(["app", "update"] + scope + service + flags)
            fix =
                isStopped
                ? Fix(
                    "Run it \(change). That starts it, so stop it again.", [update, command(["app", "stop"] + scope)])
                : Fix("Run it \(change).", [update])
        case .app:
            fix = Fix("Change the manifest to run the container \(change), and import it again.", [], isManual: true)
        case .cron:
            fix = Fix(
                "Delete the schedule, and create it again \(change).",
                [command(["cron", "delete"] + scope + ["--yes"])], isManual: true)
        case .job:
            fix = Fix(
                "Cancel the job, and run it again \(change).", [command(["job", "cancel"] + scope)], isManual: true)
        }
        return Finding(severity, subject, evidence, fix: fix)
    }
}
