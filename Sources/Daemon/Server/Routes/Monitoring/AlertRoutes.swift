// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Alerts
package import Backend
internal import DaemonSupport
internal import Findings
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Store

/// Alerts, and who is told of them.
package enum AlertRoutes {
    package static func routes(_ backend: NodeBackend, targets: NotifyTargets) -> [Route] {
        [
            .list(AlertAPI.list) { request in
                let all = try request.flag("all")
                let namespace = try request.namespaceFilter()
                let isBound = request.caller.namespace != nil
                return try await backend.list { try $0.alertViews(all: all, in: namespace, isBound: isBound) }
            },
            Route(AlertAPI.answer, dryRun: .supported) { request in
                let answer = try request.json(for: AlertAPI.answer)
                request.audit(name: answer.id)
                if let time = answer.silenceMilliseconds, !(1000...2_592_000_000).contains(time) {
                    throw Problem(.badRequest, "silence_milliseconds: \(time) is not between 1 second and 30 days")
                }
                if let own = request.caller.namespace {
                    let known = try await backend.state.read { try $0.alerts() }.map { AlertView($0) }
                    guard known.contains(where: { $0.id == answer.id && $0.namespace == own }) else {
                        throw Problem(
                            .notFound, "no alert \(Validation.shown(answer.id)) in namespace `\(own)`",
                            hint: "run `hivemind alert ls` to list the alerts")
                    }
                }
                let until = answer.silenceMilliseconds.map { Clock.now() + $0 }
                try await backend.write(
                    .answerAlert(AnswerAlert(id: answer.id, actor: request.caller.label, silencedUntil: until)))
                let rows = try await backend.state.read { try $0.alerts() }
                guard let row = rows.first(where: { $0.alert.id == answer.id }) else {
                    throw Problem(.notFound, "no alert \(Validation.shown(answer.id))")
                }
                return try .json(AlertView(row))
            },
            .list(AlertAPI.listRules) { _ in
                try await backend.list { state in
                    let off = try state.alertRulesOff()
                    return AlertRule.allCases.map { AlertRuleView($0, enabled: !off.contains($0.rawValue)) }
                }
            },
            Route(AlertAPI.putRule, dryRun: .supported) { request in
                guard let rule = AlertRule(rawValue: request.name) else {
                    throw Problem(
                        .notFound, "no alert rule \(Validation.shown(request.name))",
                        hint: "run `hivemind alert rule ls` to list the rules")
                }
                let isOn = try request.json(for: AlertAPI.putRule).enabled
                let index = try await backend.write(.switchAlertRule(SwitchAlertRule(rule: rule.rawValue, isOn: isOn)))
                    .index
                return try .json(AlertRuleView(rule, enabled: isOn), index: index)
            },
            .list(NotifyAPI.list) { _ in try await backend.list { try $0.notifyTargets().map { NotifyTargetView($0) } }
            },
            .put(NotifyAPI.put, dryRun: .unsupported) { request in
                try Problem.at("name", Validation.name(request.name, kind: "target"))
                return try await targets.putNotifyTarget(request.name, request.json(for: NotifyAPI.put))
            },
            Route(NotifyAPI.test) { try .json(try await targets.testNotifyTarget($0.name)) },
            .delete(NotifyAPI.delete) {
                try await backend.write(.removeNotifyTarget(NotifyTargetChange(name: $0.name))).index
            },
        ]
    }
}

extension StateView {
    /// Alerts of nodes and of the cluster are in no namespace, so a caller who is bound to one does not see them.
    /// - Parameters:
    ///   - all: includes the alerts that have ended.
    ///   - namespace: nil for all.
    func alertViews(all: Bool, in namespace: String?, isBound: Bool) throws -> [AlertView] {
        let rows = try alerts().filter { row in
            let own = row.alert.namespace
            return (all || row.endedAt == nil) && (namespace == nil || own == namespace || (own.isEmpty && !isBound))
        }
        return try Incidents(rows, self).views
    }
}
