// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Idioms
package import Model

/// A web request as a line of the log: words for whoever looks for it, a tab, and what people see. Pure.
///
/// Neither has spaces in its words: whatever clients choose is encoded.
package struct RequestRecord: Hashable, Sendable {
    /// Who answered, or was to.
    package struct Answerer: Hashable, Sendable {
        package var app: ObjectKey
        package var service: String
        /// Nil where nobody knows which of them.
        package var replica: Int?
        package var task: TaskID?
    }

    private static let tracePrefix: String = "trace_id="

    package var request: WebRequest
    /// Of the route.
    package var namespace: String?
    package var answerer: Answerer?

    package init(_ request: WebRequest, namespace: String?, answerer: Answerer?) {
        self.request = request
        self.namespace = namespace
        self.answerer = answerer
    }

    package var text: String {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return String(utf8: bytes)
    }

    /// Its `text`, without a string for each part: a busy node writes ten thousand in a second.
    package func append(to bytes: inout [UInt8]) {
        func add(_ text: String) {
            var text: String = text
            text.withUTF8 { bytes.append(contentsOf: $0) }
        }
        func put(_ word: String?, then end: String = " ") {
            add(word ?? "-")
            if end == " " { bytes.append(UInt8(ascii: " ")) } else { add(end) }
        }
        put(namespace)
        put(request.route?.description)
        put(String(request.receivedBytes))
        put(answerer?.task?.raw, then: "\t")
        put(request.client)
        put(request.user)
        put(request.method)
        put(request.url)
        put(request.status.map { String($0) })
        put(String(request.milliseconds), then: "ms ")
        put(String(request.sentBytes), then: "B ")
        if let answerer, answerer.service != answerer.app.name { put(answerer.app.name, then: "/") }
        put(answerer?.service, then: "")
        if let replica = answerer?.replica { put(".", then: String(replica)) }
        if let fault = request.fault { put(" ", then: fault.rawValue) }
        if let trace = request.traceID { put(" \(Self.tracePrefix)", then: trace) }
    }

    /// Nil for what is no such line.
    package init?(_ text: String, endedAt: Timestamp) {
        let parts = text.split(separator: "\t", maxSplits: 1)
        guard parts.count == 2 else { return nil }
        let head: [String] = parts[0].split(separator: " ").map(String.init)
        var shown: [String] = parts[1].split(separator: " ").map(String.init)
        let trace: String? = shown.last?.hasPrefix(Self.tracePrefix) == true ? shown.removeLast() : nil
        guard head.count == 4, (8...9).contains(shown.count) else { return nil }
        func known(_ word: String) -> String? { word == "-" ? nil : word }
        request = WebRequest(
            endedAt: endedAt, milliseconds: Int64(shown[5].dropLast(2)) ?? 0, client: shown[0], method: shown[2],
            url: shown[3], status: Int(shown[4]))
        request.traceID = trace.map { String($0.dropFirst(Self.tracePrefix.count)) }
        request.user = known(shown[1])
        request.sentBytes = Int64(shown[6].dropLast()) ?? 0
        request.receivedBytes = Int64(head[2]) ?? 0
        request.route = known(head[1]).map(WebAddress.init(described:))
        request.fault = shown.count == 9 ? WebRequestFault(rawValue: shown[8]) : nil
        namespace = known(head[0])
        if let namespace, let who = known(shown[7]) {
            let parts = who.parts(between: ".", maxSplits: 1)
            let names = parts[0].split(separator: "/").map(String.init)
            // A disk may give back what was never written.
            guard let app = names.first, let service = names.last else { return nil }
            answerer = Answerer(
                app: ObjectKey(namespace: namespace, name: app), service: service,
                replica: parts.count == 2 ? Int(parts[1]) : nil, task: known(head[3]).map { TaskID($0) })
        }
    }

    /// - Parameter node: where it was asked.
    package func line(node: String) -> AppLogLine {
        var line = AppLogLine(
            task: answerer?.task ?? "", service: answerer?.service ?? "", at: request.endedAt, stream: .stdout,
            text: text.split(separator: "\t", maxSplits: 1).last.map(String.init) ?? "")
        (line.app, line.namespace, line.replica) = (answerer?.app.name, namespace, answerer?.replica)
        line.request = WebRequestView(request, node: node)
        return line
    }

    /// Finds lines about a domain, or what is below a path of it.
    /// - Parameters:
    ///   - namespace: nil for all, and for requests that no route was for.
    ///   - address: of a route, or what clients asked for; nil for all.
    package static func scope(namespace: String?, _ address: WebAddress?) throws(LinePattern.Flaw) -> LinePattern? {
        func literal(_ text: String) -> String {
            text.map { $0.isLetter || $0.isNumber || $0 == "/" || $0 == "-" ? String($0) : "\\\($0)" }.joined()
        }
        guard namespace != nil || address != nil else { return nil }
        let space = namespace.map(literal) ?? "[^ ]+"
        guard let address else { return try LinePattern("^\(space) ") }
        let name = literal(address.description)
        return try LinePattern(
            "^\(space) (?:\(name)(?:/[^ ]*)? |[^\t]*\t[^ ]+ [^ ]+ [^ ]+ \(name)(?:[/?][^ ]*)? )")
    }
}
