// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import FoundationEssentials
internal import Model
package import Store

/// Adds and tests the targets of notifications.
package struct NotifyTargets: Sendable {
    private let backend: NodeBackend
    private let notifier: Notifier

    package init(_ backend: NodeBackend, notifier: Notifier) {
        self.backend = backend
        self.notifier = notifier
    }

    /// Says hello there first: an address that takes nothing is refused.
    package func putNotifyTarget(_ name: String, _ request: NotifyRequest) async throws -> Written<NotifyTargetView> {
        let (host, address) = try Self.address(of: request)
        guard request.events?.isEmpty != true else {
            throw Problem(.badRequest, "`events` must not be empty", hint: "specify alerts, jobs or both").at("events")
        }
        let row = NotifyTargetRow(
            name: name, kind: request.kind, host: host, sealedURL: try await backend.seal.seal(address),
            createdAt: Clock.now(), events: request.events)
        let answer = try await notifier.sendTrial(
            Self.trial("Hivemind will send notifications about \(row.topicWords) to this target", for: name), to: row,
            at: address)
        let (index, effect) = try await backend.write(.putNotifyTarget(row))
        var view = NotifyTargetView(row)
        view.warning = answer.warning
        return Written(value: view, created: effect == .created, index: index)
    }

    /// - Returns: the host, and all of it, which is kept like a secret.
    private static func address(of request: NotifyRequest) throws -> (host: String, all: Secret) {
        if request.kind == .mail {
            guard let mail = request.mail else {
                throw Problem(
                    .badRequest, "an email target requires a server and addresses", hint: "specify them in `mail`"
                ).at("mail")
            }
            try Problem.at("mail", mail.check())
            return (mail.host, Secret(String(utf8: try JSON.encodeExact(mail))))
        }
        guard let text = request.url, let url = URL(string: text.text), ["http", "https"].contains(url.scheme),
            let host = url.host(), !host.isEmpty
        else {
            throw Problem(.badRequest, "invalid webhook URL", hint: "use a URL that starts with https://").at("url")
        }
        return (host, text)
    }

    /// Sends a word there now.
    /// - Throws: `notFound`; `conflict` and `timeout` when it is not taken.
    package func testNotifyTarget(_ name: String) async throws -> NotifyTestView {
        guard let target = try await backend.state.read({ try $0.notifyTargets() }).first(where: { $0.name == name })
        else {
            throw Problem(
                .notFound, "no notification target \(Validation.shown(name))",
                hint: "run `hivemind notify ls` to list the notification targets"
            )
        }
        let begun = ContinuousClock.now
        let answer = try await notifier.sendTrial(
            Self.trial(
                "this is a test: Hivemind sends notifications about \(target.topicWords) to this target", for: name),
            to: target)
        return NotifyTestView(
            name: name, host: target.host, status: answer.status,
            milliseconds: Int64((ContinuousClock.now - begun) / .milliseconds(1)),
            answer: answer.text.map { text in answer.warning.map { "\(text) (\($0))" } ?? text })
    }

    private static func trial(_ text: String, for name: String) -> Notifier.Message {
        Notifier.Message(
            event: "alert.test",
            alert: AlertView(
                id: "test/\(name)", rule: "test", kind: "cluster", namespace: nil, name: name, message: text,
                advice: nil,
                since: Clock.now(), endedAt: nil, ackedBy: nil, silencedUntil: nil))
    }
}

extension NotifyTargetRow {
    /// `alerts and jobs`
    fileprivate var topicWords: String { topics.map(\.rawValue).joined(separator: " and ") }
}

extension NotifyTargetView {
    package init(_ row: NotifyTargetRow) {
        self.init(name: row.name, kind: row.kind, host: row.host, createdAt: row.createdAt, events: row.topics)
    }
}
