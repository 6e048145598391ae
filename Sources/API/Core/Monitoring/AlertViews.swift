// SPDX-License-Identifier: Apache-2.0
public import Model

// Alerts and who is told of them. Names are pinned in api-routes.md.

/// Something a person should look at, from when it began until it is over.
public struct AlertView: Hashable, Codable, Sendable, Advising {
    /// `rule/subject`: the same trouble has the same id again.
    public var id: String
    /// `app_short`, `node_down`…
    public var rule: String
    /// What it is about: `app`, `node`, `cluster`…
    public var kind: String
    @OrNull public var namespace: String?
    public var name: String
    public var message: String
    /// The command that helps or shows more.
    @OrNull public var hint: String?
    public var since: Timestamp
    /// Nil while it lasts.
    @OrNull public var endedAt: Timestamp?
    /// The user who acknowledged it.
    @OrNull public var ackedBy: String?
    /// No notification is sent before then.
    @OrNull public var silencedUntil: Timestamp?
    /// The commands in `hint`, as data. Nil if there is none, or if the alert is over.
    public var actions: [FixAction]?
    /// The ID of the alert that causes this one. That alert has no cause itself.
    public var causedBy: String?
    /// The objects that are down or degraded because of this alert.
    public var affects: [Finding.Object]?
    /// Only in a notification: up to 50 alerts that this one causes, which are not sent on their own.
    public var consequences: [AlertView]?

    public init(
        id: String, rule: String, kind: String, namespace: String?, name: String, message: String, advice: Hint?,
        since: Timestamp, endedAt: Timestamp?, ackedBy: String?, silencedUntil: Timestamp?
    ) {
        self.id = id
        self.rule = rule
        self.kind = kind
        self.namespace = namespace
        self.name = name
        self.message = message
        hint = advice?.text
        self.since = since
        self.endedAt = endedAt
        self.ackedBy = ackedBy
        self.silencedUntil = silencedUntil
        actions = endedAt == nil ? advice?.actions : nil
    }
}

/// `POST /v1/alerts/answer`
public struct AlertAnswerRequest: Hashable, Codable, Sendable {
    public var id: String
    /// How long to silence it; nil only acknowledges it.
    public var silenceMilliseconds: Int64?

    public init(id: String, silenceMilliseconds: Int64? = nil) {
        self.id = id
        self.silenceMilliseconds = silenceMilliseconds
    }
}

/// `PUT /v1/notify/{name}`
public struct NotifyRequest: Hashable, Codable, Sendable {
    public var kind: NotifyKind
    /// Stored like a secret, because it grants access. Nil for mail.
    public var url: Secret?
    public var mail: MailTarget?
    /// `alerts`, `jobs` or both. Nil for alerts alone.
    public var events: [NotifyTopic]?

    public init(kind: NotifyKind, url: Secret) {
        self.kind = kind
        self.url = url
    }

    public init(mail: MailTarget) {
        kind = .mail
        self.mail = mail
    }
}

public struct NotifyTargetView: Hashable, Codable, Sendable {
    public var name: String
    public var kind: NotifyKind
    /// Its host, without the rest.
    public var host: String
    public var createdAt: Timestamp
    /// Nil for alerts alone.
    public var events: [NotifyTopic]?
    /// Only in the reply to a PUT: recipients that the mail server rejected.
    public var warning: String?

    public init(
        name: String, kind: NotifyKind, host: String, createdAt: Timestamp, events: [NotifyTopic]? = nil
    ) {
        self.name = name
        self.kind = kind
        self.host = host
        self.createdAt = createdAt
        self.events = events
    }
}

/// How a job ended, as who is told of it reads it: without its spec, whose variables are not for others.
public struct JobEndView: Hashable, Codable, Sendable, Advising {
    public var id: String
    public var name: String
    public var namespace: String
    /// `completed`, `failed` or `cancelled`
    public var state: JobState
    @OrNull public var exitCode: Int?
    /// Why it ended like this.
    @OrNull public var message: String?
    @OrNull public var hint: String?
    /// The commands in `hint`, as data.
    public var actions: [FixAction]?
    /// The schedule that made it.
    @OrNull public var cron: String?
    @OrNull public var scheduledAt: Timestamp?
    @OrNull public var startedAt: Timestamp?
    public var endedAt: Timestamp

    public init(
        id: String, name: String, namespace: String, state: JobState, exitCode: Int? = nil, message: String? = nil,
        advice: Hint? = nil, cron: String? = nil, scheduledAt: Timestamp? = nil, startedAt: Timestamp? = nil,
        endedAt: Timestamp
    ) {
        self.id = id
        self.name = name
        self.namespace = namespace
        self.state = state
        self.exitCode = exitCode
        self.message = message
        hint = advice?.text
        actions = advice?.actions
        self.cron = cron
        self.scheduledAt = scheduledAt
        self.startedAt = startedAt
        self.endedAt = endedAt
    }
}

/// `POST /v1/page/links`: a link that logs its reader in once.
public struct PageLinkView: Hashable, Codable, Sendable {
    public var url: String
    public var expiresAt: Timestamp
    /// Why browsers reject the certificate of `url`, with the missing step.
    public var warning: Reason?

    public init(url: String, expiresAt: Timestamp) {
        self.url = url
        self.expiresAt = expiresAt
    }
}

/// What somebody answered to a message that was sent to try it.
public struct NotifyTestView: Hashable, Codable, Sendable {
    public var name: String
    public var host: String
    /// Of HTTP, 200...299, or of a mail server, 250.
    public var status: Int
    /// Until the answer was there.
    public var milliseconds: Int64
    /// In the words of a mail server.
    public var answer: String?

    public init(name: String, host: String, status: Int, milliseconds: Int64, answer: String? = nil) {
        self.name = name
        self.host = host
        self.status = status
        self.milliseconds = milliseconds
        self.answer = answer
    }
}
