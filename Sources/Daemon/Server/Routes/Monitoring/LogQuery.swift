// SPDX-License-Identifier: Apache-2.0
internal import HTTPAPI
internal import Idioms
internal import Logs
internal import Model

/// The query parameters of the routes that read logs.
extension APIRequest {
    func logFilter() throws(Problem) -> LogFilter {
        var filter = LogFilter(
            service: query["service"], task: query["task"], tail: nil, since: nil, follow: try flag("follow"))
        if let service = filter.service { try Validation.name(service, kind: "service") }
        if let text = query["tail"] {
            guard let tail = Int(text), (0...1_000_000).contains(tail) else {
                throw Problem(.badRequest, "tail \(Validation.shown(text)) is not a number between 0 and 1000000")
            }
            filter.tail = tail
        }
        filter.since = try time("since")
        return filter
    }

    func limit(atMost most: Int) throws(Problem) -> Int? {
        guard let text = query["limit"] else { return nil }
        guard let limit = Int(text), (1...most).contains(limit) else {
            throw Problem(.badRequest, "limit \(Validation.shown(text)) is not between 1 and \(most)")
        }
        return limit
    }

    private func time(_ name: String) throws(Problem) -> Timestamp? {
        guard let text = query[name] else { return nil }
        guard let time = Timestamp(text) else {
            throw Problem(
                .badRequest, "\(name) \(Validation.shown(text)) is not an RFC 3339 time",
                hint: "use a time such as 2026-03-01T12:30:05Z, and encode + as %2B")
        }
        return time
    }

    /// Of `GET /v1/logs`.
    func logSelection() throws(Problem) -> LogSelection {
        let filter = try logFilter()
        var selection = LogSelection(namespace: try namespaceFilter(), targets: [])
        // What is there and empty is a mistake, and not every app.
        func list(_ name: String) -> [Substring] {
            query[name]?.parts(between: ",") ?? []
        }
        for text in list("target") { selection.targets.append(try .init(text)) }
        for text in list("task") {
            guard !text.isEmpty else {
                throw Problem(
                    .badRequest, "parameter `task` is empty", hint: "specify a task ID, or omit the parameter")
            }
            selection.targets.append(LogSelection.Target(task: String(text)))
        }
        guard selection.targets.count <= LogSelection.targetsMax else {
            throw Problem(
                .badRequest, "too many targets: \(selection.targets.count), the maximum is \(LogSelection.targetsMax)",
                hint: "omit the targets to read the logs of all apps")
        }
        (selection.tail, selection.since, selection.follow) = (filter.tail, filter.since, filter.follow)
        selection.until = try time("until")
        selection.isPrevious = try flag("previous")
        if let text = query["grep"] {
            do throws(LinePattern.Flaw) { selection.pattern = try LinePattern(text) } catch {
                throw Problem(.badRequest, "grep \(Validation.shown(text)): \(error.message)", hint: error.hint)
            }
        }
        guard !selection.follow || (selection.until == nil && !selection.isPrevious) else {
            throw Problem(
                .badRequest, "`follow` cannot be combined with `until` or `previous`",
                hint: "omit `follow`, or omit `until` and `previous`")
        }
        return selection
    }
}
