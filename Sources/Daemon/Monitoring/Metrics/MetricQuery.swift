// SPDX-License-Identifier: Apache-2.0
internal import Idioms
package import Model

/// What somebody wants to know of the past. Nodes ask one another the same.
package struct MetricQuery: Hashable, Codable, Sendable {
    var expression: MetricExpression
    package var span: MetricSpan
    /// An app, `APP/SERVICE`, `APP.N`, a task's id or a node's name; nil for all.
    package var target: MetricTarget?
    /// Only tasks in it.
    package var namespace: String?
    /// Whoever is bound to a namespace sees none.
    package var showsNodes: Bool

    package init(
        expression: MetricExpression, span: MetricSpan, target: MetricTarget? = nil, namespace: String? = nil,
        showsNodes: Bool
    ) {
        self.expression = expression
        self.span = span
        self.target = target
        self.namespace = namespace
        self.showsNodes = showsNodes
    }

    static let seriesMax = 5_000
    /// Of all series of an answer together: what one node sends another one has a bound.
    static let pointsMax = 500_000

    /// - Returns: why an answer of so many series is refused; nil when it is not.
    func excess(_ series: Int) -> Problem? {
        // Means go from node to node with their weights.
        let points = series * span.count * (expression.grouping?.operation == .avg ? 2 : 1)
        guard series > Self.seriesMax || points > Self.pointsMax else { return nil }
        return Problem(
            .badRequest,
            series > Self.seriesMax
                ? "the query matches more than \(Self.seriesMax) series"
                : "the result is too large: at least \(series) series of \(plural(span.count, "point"))",
            hint: "select an app or a node, a shorter time range or a longer step")
    }
}

/// The points of an answer: each stands for the step that begins with it.
package struct MetricSpan: Hashable, Codable, Sendable {
    /// Seconds since 1970, a multiple of `step`.
    package var start: Int64
    package var step: Int64
    package var count: Int
    var resolution: MetricResolution

    package var end: Int64 { start + step * Int64(count) }

    static let countUsual = 300
    static let countMax = 11_000
    private static let usualSeconds: Int64 = 3_600
    /// From this step on minutes are exact enough, and many times quicker to read.
    private static let minuteStep: Int64 = 300
    private static let steps: [Int64] = [
        10, 20, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 10_800, 21_600, 43_200, 86_400,
    ]

    /// Times in seconds since 1970.
    /// - Parameters:
    ///   - from: an hour before `to` when nil.
    ///   - to: now when nil.
    ///   - step: when nil, the shortest with which there are at most `countUsual` points. Shorter ones than there are values become those.
    package init(from: Int64?, to: Int64?, step wanted: Int64?, now: Int64) throws(Problem) {
        let to = to ?? now
        guard to >= 0, to < 1 << 40 else { throw Problem(.badRequest, "no metrics exist for that time range") }
        let from = from ?? to - Self.usualSeconds
        guard from < to else {
            throw Problem(.badRequest, "the time range ends before it starts", hint: "set `from` to a time before `to`")
        }
        guard from >= 0 else { throw Problem(.badRequest, "no metrics exist for that time range") }
        if let wanted, wanted < 1 || wanted > 1 << 32 {
            throw Problem(
                .badRequest, "invalid step \(wanted)", hint: "specify the step in seconds, for example step=60")
        }
        func count(_ step: Int64) -> Int { Int((to - (from - from % step) + step - 1) / step) }
        var step = wanted ?? Self.steps.first { count($0) <= Self.countUsual } ?? (to - from) / 299 + 1
        step = max(step, MetricResolution.tenSeconds.seconds)
        let isOld = from < now - MetricResolution.tenSeconds.keptSeconds
        resolution = isOld || step >= Self.minuteStep ? .minute : .tenSeconds
        step = (step + resolution.seconds - 1) / resolution.seconds * resolution.seconds
        self.step = step
        start = from - from % step
        self.count = count(step)
        guard self.count <= Self.countMax else {
            throw Problem(
                .badRequest, "too many points: \(self.count), the limit is \(Self.countMax)",
                hint: "use a longer step or a shorter time range")
        }
    }
}

/// `APP`, `APP/SERVICE`, `APP.N`, `APP/SERVICE.N`, the id of a task or its beginning, a domain, or the name of a node.
package struct MetricTarget: Hashable, Codable, Sendable {
    /// So many characters of an id are no name of an app by chance.
    private static let idCharactersMin = 6

    package var text: String
    private var app: String
    private var service: String?
    private var replica: Int?

    package init(_ text: String) throws(Problem) {
        self.text = text
        var rest = Substring(text)
        // Names of nodes may have points, too.
        if let dot = rest.lastIndex(of: "."), let number = Int(rest[rest.index(after: dot)...]), number > 0 {
            replica = number
            rest = rest[..<dot]
        }
        let parts = rest.parts(between: "/").map(String.init)
        guard parts.count <= 2, !parts.contains(""), text.utf8.count <= 300 else {
            throw Problem(
                .badRequest, "invalid target \(Validation.shown(text))",
                hint: "use APP, APP/SERVICE, APP.N, a task id or a node name")
        }
        app = parts[0]
        service = parts.count == 2 ? parts[1] : nil
    }

    package func matches(_ subject: MetricSubject, node: String) -> Bool {
        if case .route(let address, let app, let service) = subject {
            return matches(address)
                || app.name == self.app && replica == nil && (self.service == nil || service == self.service)
        }
        if case .port(_, let app, let service) = subject {
            return app.name == self.app && replica == nil && (self.service == nil || service == self.service)
        }
        guard case .task(let task, let app, let service, let replica) = subject else { return node == text }
        if text.utf8.count >= Self.idCharactersMin, task.raw.hasPrefix(text) { return true }
        return app.name == self.app && (self.service == nil || service == self.service)
            && (self.replica == nil || replica == self.replica)
    }

    package func matches(_ address: WebAddress) -> Bool { [address.domain, address.description].contains(text) }

    /// Of the app, if it is one.
    package var appName: String { app }
}
