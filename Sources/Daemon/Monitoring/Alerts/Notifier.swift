// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import BaseText
internal import DaemonSupport
internal import Findings
internal import FoundationEssentials
internal import HTTPClient
package import Logging
package import Model
package import Secrets
package import Store

/// Tells people of alerts, each once when it begins and once when it is over, and how jobs ended. Only the leader does.
package final class Notifier: Sendable {
    private static let limit = Duration.seconds(10)

    private let state: StateMachine
    private let seal: ClusterSeal
    private let client = HTTPClient(transfersMax: 4, proxies: .environment())
    private let mail = MailSender()
    private let deliveries: Deliveries
    private let log: Logger

    package init(state: StateMachine, seal: ClusterSeal, log: Logger) {
        self.state = state
        self.seal = seal
        self.log = log
        deliveries = Deliveries(log: log)
    }

    /// Why somebody was not told, and how long that one is left alone.
    struct Trouble: Hashable, Sendable {
        var failures = 0
        var why = ""
        var until: Timestamp

        /// - Returns: whether it is worth a word: the same answer is said once.
        mutating func add(_ why: String, now: Timestamp) -> Bool {
            defer { self.why = why }
            failures += 1
            until = now + Self.pauseMilliseconds(afterFailures: failures)
            return why != self.why
        }

        /// 10 s, 30 s, a minute and a half… up to ten minutes.
        static func pauseMilliseconds(afterFailures failures: Int) -> Int64 {
            min(600_000, (1..<max(1, min(failures, 9))).reduce(10_000) { pause, _ in pause * 3 })
        }
    }

    /// What a webhook gets.
    package struct Message: Encodable, Sendable {
        package enum Subject: Sendable {
            case alert(AlertView)
            case job(JobEndView)
        }

        /// `alert.began` or `alert.ended`; `job.completed`, `job.failed` or `job.cancelled`
        package var event: String
        package var subject: Subject
        var place: MessagePlace?

        package init(event: String, alert: AlertView) {
            self.event = event
            subject = .alert(alert)
        }

        package init(_ job: JobEndView) {
            event = "job.\(job.state.rawValue)"
            subject = .job(job)
        }

        private enum CodingKeys: String, CodingKey { case event, alert, job, cluster, environment, url }

        package func encode(to encoder: any Encoder) throws {
            var container = encoder.container(keyedBy: CodingKeys.self)
            try container.encode(event, forKey: .event)
            try container.encode(place?.cluster, forKey: .cluster)
            try container.encode(place?.environment, forKey: .environment)
            try container.encode(place?.url, forKey: .url)
            switch subject {
            case .alert(let alert): try container.encode(alert, forKey: .alert)
            case .job(let job): try container.encode(job, forKey: .job)
            }
        }
    }

    /// - Returns: what the state is to note; nil when nothing is new.
    func tellOfAlerts(now: Timestamp) async throws -> ChangeAlerts? {
        let (alerts, told, targets, incidents, previews) = try await state.read { view in
            let alerts: [AlertRow] = try view.alerts()
            let hasNews: Bool = alerts.contains { $0.endedAt == nil && !$0.isTold }
            let incidents: Incidents = hasNews ? try Incidents(alerts, view) : Incidents()
            let previews: Set<String> = hasNews ? Set(try view.productionApps().keys) : []
            return (alerts, try view.toldAlerts(), try view.notifyTargets(), incidents, previews)
        }
        return await deliveries.tell(alerts, incidents, told: told, to: targets, muting: previews, now: now) {
            message, target in
            _ = try await self.send(message, to: target)
        }
    }

    /// - Returns: the last one that needs no other word; nil when there is none.
    func tell(_ ends: [JobEnd], to target: NotifyTargetRow) async -> JobEndPlace? {
        await deliveries.tell(ends, to: target, now: Clock.now()) { message, target in
            if case .job(let job) = message.subject,
                try await self.state.read({ try $0.productionApps()[job.namespace] }) != nil
            {
                return
            }
            _ = try await self.send(message, to: target)
        }
    }

    /// It took no word of jobs a moment ago.
    func isLeftAlone(_ target: NotifyTargetRow, now: Timestamp) -> Bool {
        deliveries.isLeftAlone(target, about: .jobs, now: now)
    }

    /// Of those who take nothing.
    package func alerts(known: [AlertRow], now: Timestamp) async throws -> [Alert] {
        deliveries.alerts(of: try await state.read { try $0.notifyTargets() }, known: known, now: now)
    }

    /// Sends what somebody asks for to try an address. Once that is taken, what went wrong before is forgotten.
    /// - Parameter address: nil for the one that the target has sealed.
    /// - Throws: `Problem` when it is not taken.
    @discardableResult
    package func sendTrial(_ message: Message, to target: NotifyTargetRow, at address: Secret? = nil) async throws
        -> Answer
    {
        do {
            let answer = try await send(message, to: target, at: address ?? self.address(of: target))
            deliveries.forgive(target.name)
            return answer
        } catch let refusal as Deliveries.Refusal {
            throw refusal.problem
        }
    }

    /// What was said to a message that was taken.
    package struct Answer: Hashable, Sendable {
        /// Of HTTP or SMTP.
        package var status: Int
        /// Of a mail server.
        package var text: String?
        /// Names the recipients that a mail server rejected while it accepted others.
        package var warning: String?
    }

    private func address(of target: NotifyTargetRow) throws -> Secret {
        guard let key = seal.files.clusterKey() else {
            throw Problem(
                .conflict, "this node does not have the cluster key",
                hint: "run the command on a voter; `hivemind node ls` lists the voters"
            )
        }
        return Secret(try key.open(target.sealedURL))
    }

    private func send(_ message: Message, to target: NotifyTargetRow) async throws -> Answer {
        try await send(message, to: target, at: try address(of: target))
    }

    /// - Parameter address: what the target has sealed. Whoever names a new one may ask a node that opens none.
    /// - Throws: `Deliveries.Refusal` for a status that says no, else `Problem`.
    private func send(_ bare: Message, to target: NotifyTargetRow, at address: Secret) async throws -> Answer {
        var message: Message = bare
        message.place = try await state.read { try MessagePlace(of: bare.subject, $0) }
        let body: [UInt8]
        switch target.kind {
        case .mail:
            let reply = try await mail.send(
                MailMessage(message), by: try JSON.decodeExact(MailTarget.self, from: Data(address.text.utf8)),
                now: Clock.now())
            var answer = Answer(status: reply.code, text: reply.text)
            guard !reply.rejected.isEmpty else { return answer }
            let rejected = reply.rejected.joined(separator: "; ")
            log.warning("mail server rejected recipients", metadata: ["to": "\(target.name)", "error": "\(rejected)"])
            answer.warning = "the mail server rejected some recipients: \(rejected)"
            return answer
        case .webhook: body = Array(try JSON.encode(message))
        case .slack: body = Array(try JSON.encode(["text": message.slackText]))
        }
        var request = HTTPRequest(
            method: "POST", url: address.text, headers: ["Content-Type": "application/json"], body: .bytes(body),
            limits: HTTPLimits(total: Self.limit, bodyBytesMax: 64 << 10))
        request.followsRedirects = false
        let status: Int
        do throws(HTTPError) { status = try await client.send(request).status } catch {
            // Its text may have the address in it, which is a secret.
            throw Problem(
                error.code == .timeout ? .timeout : .conflict, "cannot reach `\(target.host)`",
                hint:
                    "check the address, and that this node can reach it with its HTTPS_PROXY and NO_PROXY settings"
            )
        }
        guard (200..<300).contains(status) else { throw Deliveries.Refusal(host: target.host, status: status) }
        return Answer(status: status)
    }
}

extension Notifier.Message {
    /// Slack reads `<…>` as a link or a mention, such as `<!channel>`.
    var slackText: String {
        (line + (place.map { "\n\($0.line)" } ?? "")).replacingBytes("&", with: "&amp;").replacingBytes(
            "<", with: "&lt;"
        ).replacingBytes(">", with: "&gt;")
    }

    /// For a channel in which people write. It may have a second one with what helps.
    var line: String {
        switch subject {
        case .alert(let alert):
            guard event != "alert.test" else { return alert.message }
            guard event != "alert.ended" else { return "✅ resolved: \(alert.message)" }
            let affects: String? = alert.affects.map { "Affects \($0.summary())" }
            return (["⚠️ \(alert.message)", affects, alert.hint].compactMap(\.self) + alert.consequenceLines)
                .joined(separator: "\n")
        case .job(let job):
            guard job.state != .completed else { return "✅ \(job.sentence)" }
            return "⚠️ \(job.sentence)" + (job.hint.map { "\n\($0)" } ?? "")
        }
    }
}

extension JobEndView {
    init(_ end: JobEnd) {
        let id = end.key.name
        let model = InstallationJob.model(of: id)
        let hasLog: Bool = end.state == .failed && (model != nil || end.job?.startedAt != nil)
        let advice: Hint? = Hint.joined([end.job?.reason?.advice, hasLog ? "\(FixAction(.jobLogs, end.key))" : nil])
        self.init(
            id: id, name: end.job?.name ?? model ?? String(id[..<(id.lastIndex(of: "-") ?? id.endIndex)]),
            namespace: end.key.namespace, state: end.state, exitCode: end.job?.exitCode,
            message: end.job?.reason?.message ?? end.detail, advice: advice, cron: end.job?.cron,
            scheduledAt: end.job?.scheduledAt, startedAt: end.job?.startedAt, endedAt: end.job?.endedAt ?? end.at)
    }

    /// What happened, without its end.
    var sentence: String {
        let name = ObjectKey(namespace: namespace, name: id)
        let what =
            switch state {
            case .completed: "completed"
            case .cancelled: "was cancelled"
            case .failed, .queued, .running: "failed"
            }
        let why = state == .completed ? nil : message
        return "job `\(name)` \(what)" + (why.map { ": \($0)" } ?? "")
    }
}

extension AlertView {
    private static let shownConsequencesMax: Int = 10

    /// Each consequence with the commands that fix it.
    var consequenceLines: [String] {
        let all: [AlertView] = consequences ?? []
        let lines: [String] = all.prefix(Self.shownConsequencesMax).flatMap { alert in
            ["- \(alert.message)"] + (alert.actions ?? []).map { "    \($0.command)" }
        }
        let more: Int = all.count - Self.shownConsequencesMax
        return more > 0 ? lines + ["- and \(more) more; see `hivemind alert ls`"] : lines
    }
}
