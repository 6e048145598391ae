// SPDX-License-Identifier: Apache-2.0
public import Model

/// One problem with its evidence and its fix. `why`, `doctor`, alerts, a failed deploy and the web UI all show these.
public struct Finding: Hashable, Codable, Sendable {
    /// The object that has the problem.
    public struct Object: Hashable, Codable, Sendable, CustomStringConvertible {
        /// Such as `app`, `job`, `node`, `volume`, `route`, `database` or `cluster`.
        public var kind: String
        /// Nil for an object of the cluster, such as a node.
        public var namespace: String?
        public var name: String
        /// For an app: the service, if the finding concerns only one.
        public var service: String?

        public static let cluster: Object = Object("cluster", name: "")

        public init(_ kind: String, namespace: String? = nil, name: String, service: String? = nil) {
            self.kind = kind
            self.namespace = namespace
            self.name = name
            self.service = service
        }

        public init(_ kind: String, _ key: ObjectKey) { self.init(kind, namespace: key.namespace, name: key.name) }

        public static func app(_ key: ObjectKey, service: String? = nil) -> Object {
            Object("app", namespace: key.namespace, name: key.name, service: service)
        }

        public static func node(_ name: String) -> Object { Object("node", name: name) }

        /// Whether both are the same object. An app overlaps each of its services.
        public func overlaps(_ other: Object) -> Bool {
            kind == other.kind && namespace == other.namespace && name == other.name
                && (service == nil || other.service == nil || service == other.service)
        }

        /// Such as "app `shop` in namespace `staging`". It leaves out the service and the default namespace.
        public var fullName: String {
            guard !name.isEmpty else { return kind }
            guard let namespace, namespace != ObjectKey.defaultNamespace else { return "\(kind) `\(name)`" }
            return "\(kind) `\(name)` in namespace `\(namespace)`"
        }

        public var description: String {
            service.map { "service \($0)" } ?? (name.isEmpty ? "the \(kind)" : "\(kind) \(name)")
        }
    }

    public enum Severity: String, Codable, Sendable, CaseIterable, Comparable {
        /// Explains a state, or reports what is over. Only `why` shows it.
        case note
        /// Works now, but needs attention.
        case warning
        /// Does not work.
        case error

        public static func < (left: Severity, right: Severity) -> Bool {
            left != right && (left == .note || right == .error)
        }
    }

    /// Identifies the rule, such as `route_port_unreachable`. Later versions add codes.
    public var code: String
    public var object: Object
    /// `error` does not work, `warning` needs attention, and `note` explains a state or a past fault.
    public var severity: Severity
    /// The cause, in one sentence that follows the subject.
    public var message: String
    /// The facts that show the cause, one short line each.
    public var evidence: [String]
    /// The remedy, in one sentence without the command.
    public private(set) var fix: String?
    /// The command that applies the fix, complete with its namespace. Nil if there is none.
    public private(set) var command: String?
    /// The commands in `fix` and `command`, as data. Nil if there is none.
    public private(set) var actions: [FixAction]?
    /// The part of `actions` that stays when the command changes.
    private var fixActions: [FixAction]?
    /// In a check of the whole cluster: the findings that this one causes. Nil if there is none.
    public var consequences: [Finding]?
    /// True if the evidence suggests the cause but does not prove it.
    public var guess: Bool
    /// Other objects that suffer from it. `why` shows the finding for them too.
    public var affects: [Object]
    /// The code and object of the finding that causes this one.
    public var causedBy: Reference?
    /// The subject of `message`, where the object is too coarse: `port 80/tcp on node alpha`.
    public var about: String?
    /// The number of replicas that it affects.
    public var replicas: Int?
    /// When it last occurred; nil while it lasts.
    public var at: Timestamp?
    /// The release that failed because of it.
    public var failedRelease: Int?
    /// The task whose log explains it, and its name, such as `web.2`.
    public var task: TaskID?
    public var taskName: String?
    /// Lines of that log.
    public var log: [String] = []
    /// Codes of the more general findings that this one replaces, on its object and on those that it affects.
    public var replaces: [String] = []
    /// The code under which `items` and `causes` report it. Clients cannot decode new ones.
    public var reasonCode: Reason.Code = .waiting
    /// The reason that it was made from, which keeps its cause and subject.
    public var source: Reason?

    public struct Reference: Hashable, Codable, Sendable {
        public var code: String
        public var object: Object

        public init(code: String, object: Object) {
            self.code = code
            self.object = object
        }

        /// Blames an object without knowing its fault. The merge puts in the object's most important finding.
        public static func anything(about object: Object) -> Reference { Reference(code: "", object: object) }
    }

    private enum CodingKeys: String, CodingKey {
        case code, object, severity, message, evidence, fix, command, guess, affects, causedBy, about, replicas, at
        case failedRelease, task, taskName, log, actions, consequences
    }

    public init(
        _ code: String, _ object: Object, _ message: String, severity: Severity = .error, evidence: [String] = [],
        fix: Hint? = nil, command: Hint? = nil, guess: Bool = false, affects: [Object] = [],
        replaces: [String] = []
    ) {
        self.code = code
        self.object = object
        self.message = message
        self.severity = severity
        self.evidence = evidence
        self.guess = guess
        self.affects = affects
        self.replaces = replaces
        setFix(fix, command: command)
    }

    /// Takes the code, message and fix of a reason. A complete action at the end of its hint becomes `command`.
    public init(
        _ reason: Reason, _ object: Object, code: String? = nil, about: String? = nil, severity: Severity = .error,
        affects: [Object] = []
    ) {
        self.init(code ?? reason.code.rawValue, object, reason.message, severity: severity, affects: affects)
        advice = reason.advice
        self.about = about
        reasonCode = reason.code
        source = reason
    }

    /// Replaces the fix, the command and their actions.
    public mutating func setFix(_ fix: Hint?, command: Hint? = nil) {
        self.fix = fix?.text
        self.command = command?.text
        fixActions = fix?.actions
        actions = Hint.joined([fix, command])?.actions
    }

    public mutating func setCommand(_ command: Hint?) {
        setFix(fix.map { Hint(text: $0, actions: fixActions) }, command: command)
    }

    public var reference: Reference { Reference(code: code, object: object) }

    public var subject: String { about ?? object.description }

    /// The fix and its command in one line.
    public var advice: Hint? {
        get {
            let parts: [String] = [fix, command].compactMap(\.self)
            return parts.isEmpty ? nil : Hint(text: parts.joined(separator: ": "), actions: actions)
        }
        set {
            setFix(newValue)
            guard let hint: Hint = newValue, hint.actions?.count == 1, let action: FixAction = hint.actions?.first,
                action.needsInput != true
            else { return }
            // Display only: the fix and the command together are the same hint again.
            let ending: String = ": \(action.command)"
            if hint.text == action.command {
                setFix(nil, command: hint)
            } else if hint.text.hasSuffix(ending) {
                setFix(Hint(text: String(hint.text.dropLast(ending.count))), command: "\(action)")
            }
        }
    }

    /// The lines of the fix. Each command has one of its own.
    public var fixLines: [String] {
        guard let command else { return advice?.lines ?? [] }
        guard let fix else { return [command] }
        let lines: [String] = Hint(text: fix, actions: actions).lines
        guard let last: String = lines.last, actions?.contains(where: { $0.command == last }) != true else {
            return lines + [command]
        }
        return lines.dropLast() + ["\(last):", command]
    }

    public var reason: Reason {
        Reason(reasonCode, message, advice: advice, cause: source?.cause, subject: source?.subject)
    }

    public func concerns(_ other: Object) -> Bool { object.overlaps(other) || affects.contains { $0.overlaps(other) } }
}

extension [Finding.Object] {
    /// Such as "app `shop` (db, web), volume `files`": apps first, and at most `limit` objects.
    public func summary(limit: Int = 5) -> String {
        var wholes: [Finding.Object] = []
        for object in filter({ $0.kind == "app" }) + filter({ $0.kind != "app" }) {
            let whole = Finding.Object(object.kind, namespace: object.namespace, name: object.name)
            if !wholes.contains(whole) { wholes.append(whole) }
        }
        let names: [String] = wholes.prefix(limit).map { whole in
            let services = Set(filter(whole.overlaps).compactMap(\.service)).subtracting([whole.name]).sorted()
            return whole.fullName + (services.isEmpty ? "" : " (\(services.joined(separator: ", ")))")
        }
        return names.joined(separator: ", ") + (wholes.count > limit ? " and \(wholes.count - limit) more" : "")
    }
}

/// The findings of one check, the most important first.
public struct FindingReport: Hashable, Codable, Sendable {
    public var findings: [Finding]
    /// The completed checks, as short phrases such as `listening ports`.
    public var checked: [String]
    /// The checks that could not run, each with its reason.
    public var unchecked: [String]

    public init(findings: [Finding], checked: [String] = [], unchecked: [String] = []) {
        self.findings = findings
        self.checked = checked
        self.unchecked = unchecked
    }
}
