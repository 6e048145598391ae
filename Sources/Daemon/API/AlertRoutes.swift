// SPDX-License-Identifier: Apache-2.0
internal import HTTPTypes
internal import Model

/// Alerts, and who is told of them.
enum AlertRoutes {
    static let all: [Route] = [
        Route(.get, "/v1/alerts", reads: .local) { request in
            var list = try await request.backend.alerts(all: try request.flag("all"))
            let namespace = try request.namespaceFilter()
            let isBound = request.caller.namespace != nil
            list.items.removeAll { !$0.isShown(in: namespace, isBound: isBound) }
            return try .json(list, index: list.index)
        },
        Route(.post, "/v1/alerts/answer", body: .json) { request in
            let answer = try request.json(AlertAnswerRequest.self)
            if let time = answer.silenceMilliseconds, !(1000...2_592_000_000).contains(time) {
                throw Problem(.badRequest, "silence_milliseconds: \(time) is not within 1 s to 30 days")
            }
            if let own = request.caller.namespace {
                let known = try await request.backend.alerts(all: true).items
                guard known.contains(where: { $0.id == answer.id && $0.namespace == own }) else {
                    throw Problem(
                        .notFound, "no alert \(Validation.shown(answer.id)) in namespace `\(own)`",
                        hint: "`hivemind alert ls` shows what there is")
                }
            }
            return try .json(try await request.backend.answerAlert(answer, by: request.caller.label))
        },
        Route(.get, "/v1/alert-rules", reads: .local) { request in
            let list = try await request.backend.alertRules()
            return try .json(list, index: list.index)
        },
        Route(.put, "/v1/alert-rules/{name}", body: .json) { request in
            guard let rule = AlertRule(rawValue: request.name) else {
                throw Problem(
                    .notFound, "no rule \(Validation.shown(request.name))", hint: "`hivemind alert rule ls` shows them")
            }
            let isOn = try request.json(AlertRuleRequest.self).enabled
            let index = try await request.backend.switchAlertRule(rule, isOn: isOn)
            return try .json(AlertRuleView(rule, enabled: isOn), index: index)
        },
        Route(.get, "/v1/notify", reads: .local) { request in
            let list = try await request.backend.notifyTargets()
            return try .json(list, index: list.index)
        },
        Route(.put, "/v1/notify/{name}", body: .json) { request in
            try Validation.name(request.name, kind: "target")
            let written = try await request.backend.putNotifyTarget(
                request.name, try request.json(NotifyRequest.self))
            return try .json(written.value, written.created ? .created : .ok, index: written.index)
        },
        Route(.post, "/v1/notify/{name}/test") { request in
            try .json(try await request.backend.testNotifyTarget(request.name))
        },
        Route(.delete, "/v1/notify/{name}") { request in
            APIReply(.noContent, index: try await request.backend.removeNotifyTarget(request.name))
        },
    ]
}

extension AlertView {
    /// Those of nodes and the cluster are in no namespace. Whoever is bound to one sees that one alone.
    /// - Parameter wanted: nil for all.
    func isShown(in wanted: String?, isBound: Bool) -> Bool {
        wanted == nil || namespace == wanted || (namespace == nil && !isBound)
    }
}
