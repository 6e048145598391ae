// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Reports a service that needs another one without a ready replica. The merge folds it into that service's finding.
enum DependencyDown {
    static let code: String = "dependency_down"

    static func find(_ facts: Facts) throws -> [Finding] {
        var findings: [Finding] = []
        for app in facts.apps where !app.isStopped && !app.app.deleting && app.job?.state != .completed {
            var seen: Set<[String]> = []
            for callee in try Callees.of(app, facts.state) where facts.isVisible(callee.app.namespace) {
                guard !app.stoppedServices.contains(callee.service),
                    app.services.contains(where: { $0.name == callee.service && $0.replicas > 0 }),
                    let target = facts.apps.first(where: { $0.app.key == callee.app }),
                    let row = target.services.first(where: { $0.name == callee.calleeService }),
                    target.isDown(row.name), seen.insert([callee.service, "\(callee.app)", row.name]).inserted
                else { continue }
                let (caller, key): (Finding.Object, ObjectKey) = (app.object(service: callee.service), callee.app)
                let name: String = row.name == key.name ? key.name : "\(key.name)/\(row.name)"
                let own: String =
                    caller.name + (callee.service == caller.name || app.job != nil ? "" : "/\(callee.service)")
                var finding = Finding(
                    code, caller, "`\(own)` needs `\(name)` (\(callee.setting)), which has no ready replica")
                finding.causedBy = .anything(about: target.object(service: row.name))
                findings.append(finding)
                guard row.replicas == 0, !row.spec.isGlobal, !target.isStopped else { continue }
                // Finding `scaled_to_zero`: a service that the app needs has 0 replicas.
                findings.append(
                    Finding(
                        "scaled_to_zero", target.object(service: row.name), "is scaled to 0 replicas",
                        command: "\(FixAction(.appScale, [name, "1"], namespace: key.namespace))"))
            }
        }
        return findings
    }
}
