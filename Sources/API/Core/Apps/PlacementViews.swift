// SPDX-License-Identifier: Apache-2.0
public import Model

/// `GET /v1/why/{kind}/{name}`: why something is as it is.
public struct WhyView: Hashable, Codable, Sendable {
    public struct Item: Hashable, Codable, Sendable {
        /// `service web`, `node alpha`, `task k7…`
        public var about: String
        /// What holds it up; nil when nothing does.
        public var reason: Reason?
        /// For a task on a drained node: its id.
        public var task: TaskID?
        /// For such a task: true if it is a one-shot task, not a job, that stays until it finishes.
        public var runsOnce: Bool?

        public init(about: String, reason: Reason?, task: TaskID? = nil, runsOnce: Bool? = nil) {
            self.task = task
            self.runsOnce = runsOnce
            self.about = about
            self.reason = reason
        }
    }

    /// One cause, however many tasks or nodes it affects.
    public struct Cause: Hashable, Codable, Sendable {
        /// `service web`, `release 3`, `node alpha, beta`
        public var about: String
        public var reason: Reason
        /// The service whose replicas it affects, and how many of them.
        public var service: String?
        public var replicas: Int?
        /// When it last occurred; nil while it lasts.
        public var at: Timestamp?
        /// The release that failed because of it.
        public var failedRelease: Int?
        /// The task whose log explains it, and its name, such as `web.2`.
        public var task: TaskID?
        public var taskName: String?
        /// The last lines of that log.
        public var log: [String]?

        private static let namedMax = 8

        public init(about: String, reason: Reason) {
            self.about = about
            self.reason = reason
        }

        /// One cause for each distinct reason of the items, in their order.
        public static func grouped(_ items: [Item]) -> [Cause] {
            var reasons: [Reason] = []
            var subjects: [Reason: [String]] = [:]
            for item in items {
                guard let reason = item.reason else { continue }
                if subjects[reason] == nil { reasons.append(reason) }
                if subjects[reason]?.contains(item.about) != true { subjects[reason, default: []].append(item.about) }
            }
            return reasons.map { Cause(about: joined(subjects[$0] ?? []), reason: $0) }
        }

        /// `node a` and `node b` become `node a, b`.
        private static func joined(_ subjects: [String]) -> String {
            let words: [[Substring]] = subjects.prefix(namedMax).map { $0.split(separator: " ") }
            guard let first = words.first else { return "" }
            let isAlike: Bool = words.allSatisfy { $0.dropLast() == first.dropLast() }
            let others: [String] = words.dropFirst().map { (isAlike ? Array($0.suffix(1)) : $0).joined(separator: " ") }
            let named: String = ([subjects[0]] + others).joined(separator: ", ")
            return subjects.count > namedMax ? "\(named) and \(subjects.count - namedMax) more" : named
        }
    }

    /// Such as app, task, node or volume.
    public var kind: String
    public var name: String
    /// One sentence.
    public var answer: String
    public var items: [Item]
    /// `answer` without the cause; nil when they are the same.
    public var summary: String?
    /// `items` grouped by cause.
    public var causes: [Cause]?
    /// The source of `items` and `causes`.
    public var findings: [Finding]?
    public var checked: [String]?
    public var unchecked: [String]?
    /// Other objects with the same name.
    public var namesakes: [Finding.Object]?

    public init(kind: String, name: String, answer: String, summary: String? = nil, _ report: FindingReport) {
        var items: [Item] = []
        for finding in report.findings {
            items.append(Item(about: finding.subject, reason: finding.reason))
            guard let task: TaskID = finding.task, !finding.log.isEmpty else { continue }
            let log = Reason(finding.reasonCode, finding.log.joined(separator: " / "))
            items.append(Item(about: "last log lines of task \(task)", reason: log))
        }
        let causes: [Cause] = report.findings.map { finding in
            var cause = Cause(about: finding.subject, reason: finding.reason)
            (cause.service, cause.replicas, cause.at) = (finding.object.service, finding.replicas, finding.at)
            (cause.failedRelease, cause.task, cause.taskName) = (finding.failedRelease, finding.task, finding.taskName)
            cause.log = finding.task == nil && finding.log.isEmpty ? nil : finding.log
            return cause
        }
        self.init(kind: kind, name: name, answer: answer, items: items, summary: summary, causes: causes)
        (findings, checked, unchecked) = (report.findings, report.checked, report.unchecked)
    }

    public init(
        kind: String, name: String, answer: String, items: [Item], summary: String? = nil, causes: [Cause]? = nil
    ) {
        self.summary = summary
        self.causes = causes
        self.kind = kind
        self.name = name
        self.answer = answer
        self.items = items
    }
}

/// `GET` and `POST /v1/rebalance`: which tasks go to other nodes, and why.
public struct RebalanceView: Hashable, Codable, Sendable {
    public struct Move: Hashable, Codable, Sendable {
        public var task: TaskID
        public var app: String
        public var namespace: String
        public var service: String
        public var from: String
        /// The best node as things are now; which it becomes is decided when its turn comes.
        public var to: String
        public var why: String

        public init(
            task: TaskID, app: String, namespace: String, service: String, from: String, to: String, why: String
        ) {
            self.task = task
            self.app = app
            self.namespace = namespace
            self.service = service
            self.from = from
            self.to = to
            self.why = why
        }
    }

    public var moves: [Move]
    /// Tasks that are moving, or wait for their turn.
    public var underWay: Int

    public init(moves: [Move], underWay: Int) {
        self.moves = moves
        self.underWay = underWay
    }
}
