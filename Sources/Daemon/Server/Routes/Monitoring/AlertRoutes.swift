// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model

/// Alerts, and who is told of them.
package enum AlertRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(AlertAPI.list, reads: .local) { request in
                var list = try await backend.alerts(all: try request.flag("all"))
                let namespace = try request.namespaceFilter()
                let isBound = request.caller.namespace != nil
                list.items.removeAll { !$0.isShown(in: namespace, isBound: isBound) }
                return try .json(list, index: list.index)
            },
            Route(AlertAPI.answer, dryRun: .supported) { request in
                let answer = try request.json(for: AlertAPI.answer)
                request.audit(name: answer.id)
                if let time = answer.silenceMilliseconds, !(1000...2_592_000_000).contains(time) {
                    throw Problem(.badRequest, "silence_milliseconds: \(time) is not between 1 second and 30 days")
                }
                if let own = request.caller.namespace {
                    let known = try await backend.alerts(all: true).items
                    guard known.contains(where: { $0.id == answer.id && $0.namespace == own }) else {
                        throw Problem(
                            .notFound, "no alert \(Validation.shown(answer.id)) in namespace `\(own)`",
                            hint: "run `hivemind alert ls` to list the alerts")
                    }
                }
                return try .json(try await backend.answerAlert(answer, by: request.caller.label))
            },
            Route(AlertAPI.listRules, reads: .local) { _ in
                let list = try await backend.alertRules()
                return try .json(list, index: list.index)
            },
            Route(AlertAPI.putRule, dryRun: .supported) { request in
                guard let rule = AlertRule(rawValue: request.name) else {
                    throw Problem(
                        .notFound, "no alert rule \(Validation.shown(request.name))",
                        hint: "run `hivemind alert rule ls` to list the rules")
                }
                let isOn = try request.json(for: AlertAPI.putRule).enabled
                let index = try await backend.switchAlertRule(rule, isOn: isOn)
                return try .json(AlertRuleView(rule, enabled: isOn), index: index)
            },
            Route(NotifyAPI.list, reads: .local) { _ in
                let list = try await backend.notifyTargets()
                return try .json(list, index: list.index)
            },
            Route(NotifyAPI.put) { request in
                try Problem.at("name", Validation.name(request.name, kind: "target"))
                let written = try await backend.putNotifyTarget(
                    request.name, try request.json(for: NotifyAPI.put))
                return try .json(written.value, written.created ? .created : .ok, index: written.index)
            },
            Route(NotifyAPI.test) { request in
                try .json(try await backend.testNotifyTarget(request.name))
            },
            Route(NotifyAPI.delete, dryRun: .supported) { request in
                APIReply(.noContent, index: try await backend.removeNotifyTarget(request.name))
            },
        ]
    }
}

extension AlertView {
    /// Those of nodes and the cluster are in no namespace. Whoever is bound to one sees that one alone.
    /// - Parameter wanted: nil for all.
    func isShown(in wanted: String?, isBound: Bool) -> Bool {
        wanted == nil || namespace == wanted || (namespace == nil && !isBound)
    }
}
