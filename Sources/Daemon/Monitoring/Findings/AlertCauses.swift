// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
package import Store

/// Gives the alerts that only name a symptom the cause and the fix of a finding.
package struct AlertCauses: Sendable {
    /// The object to examine for one alert.
    package struct Question: Hashable, Sendable {
        package var alert: Alert
        package var object: Finding.Object

        /// The app or job; nil for a node.
        package var app: ObjectKey? { object.namespace.map { ObjectKey(namespace: $0, name: object.name) } }

        /// - Returns: nil for an alert that names its own cause.
        package init?(_ alert: Alert, _ state: StateView) throws {
            self.alert = alert
            object = alert.object
            switch AlertRule(rawValue: alert.rule) {
            case .appShort, .crashLoop, .outOfMemory, .routeErrors, .nodeDown: break
            case .scheduleFailed:
                let key = ObjectKey(namespace: alert.namespace, name: alert.name)
                guard let job: String = try state.cron(key)?.lastJob else { return nil }
                object = Finding.Object("job", namespace: alert.namespace, name: job)
            default: return nil
            }
        }

        /// - Parameter findings: the most important first.
        package func cause(among findings: [Finding]) -> Finding? {
            let own: [Finding] = findings.filter { $0.concerns(object) && ($0.severity > .note || $0.at != nil) }
            let lasting: [Finding] = own.filter { $0.severity == .error }
            switch AlertRule(rawValue: alert.rule) {
            case .nodeDown, .outOfMemory: return own.first { $0.code == alert.rule }
            case .crashLoop: return lasting.first { $0.task != nil } ?? lasting.first
            case .routeErrors: return own.first { $0.isAboutRoute } ?? lasting.first
            default: return lasting.first { !$0.isAboutRoute }
            }
        }
    }

    /// How long the cause of a lasting alert is reused.
    private static let refreshMilliseconds: Int64 = 30_000
    /// Alerts that are examined in one round. The others follow in the next ones.
    private static let questionsMax: Int = 20

    private var causes: [String: Finding] = [:]
    private var askedAt: [String: Timestamp] = [:]

    package init() {}

    /// Without an alert there is no question, so a healthy cluster inspects no container.
    /// - Parameter due: the alerts that are open or begin now.
    package func questions(about due: [Alert], _ state: StateView, now: Timestamp) throws -> [Question] {
        let waiting: [(age: Int64, alert: Alert)] = due.map { (askedAt[$0.id].map { abs(now - $0) } ?? .max, $0) }
        let questions: [Question] = try waiting.filter { $0.age >= Self.refreshMilliseconds }
            .sorted { $0.age > $1.age }.compactMap { try Question($0.alert, state) }
        return Array(questions.prefix(Self.questionsMax))
    }

    /// An alert keeps its earlier cause when no finding explains it now, unless that was a node, which may be back or removed.
    package mutating func record(_ findings: [Finding], for questions: [Question], now: Timestamp) {
        for question in questions {
            askedAt[question.alert.id] = now
            if causes[question.alert.id]?.code == NodeDown.code { causes[question.alert.id] = nil }
            if let cause: Finding = question.cause(among: findings) { causes[question.alert.id] = cause }
        }
    }

    /// Also forgets the alerts that are over.
    package mutating func explain(_ alerts: [Alert]) -> [Alert] {
        let present: Set<String> = Set(alerts.map(\.id))
        causes = causes.filter { present.contains($0.key) }
        askedAt = askedAt.filter { present.contains($0.key) }
        return alerts.map { alert in causes[alert.id].map { Self.explain(alert, by: $0) } ?? alert }
    }

    /// Alerts are stored and sent out, so they get neither evidence nor log lines.
    package static func explain(_ alert: Alert, by cause: Finding) -> Alert {
        var explained: Alert = alert
        // Admins read the alert too, so it must not get the advice to ask one. The node's own alert has the fix.
        // It also outlasts a volume's recovery, when a restore would lose the new writes.
        let hasOwnAlert: Bool = cause.code == NodeDown.code || cause.reasonCode == .volumeElsewhere
        if alert.kind == "node" || !hasOwnAlert { explained.advice = cause.advice ?? alert.advice }
        guard alert.kind != "node" else { return explained }
        // Display only: the message of such an alert is its symptom, then the reason that the state records.
        let symptom: Substring = alert.message.split(separator: ": ", maxSplits: 1).first ?? ""
        let subject: String =
            cause.object.kind == "node" || cause.object.kind == "app" && cause.object.name != alert.name
            ? "\(cause.object.kind) `\(cause.object.name)`: " : ""
        explained.message = "\(symptom): \(subject)\(cause.guess ? "probably " : "")\(cause.message)"
        return explained
    }
}

extension Finding {
    fileprivate var isAboutRoute: Bool { code.hasPrefix("route_") }
}
