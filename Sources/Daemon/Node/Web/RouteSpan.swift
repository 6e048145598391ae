// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Model

/// Describes a proxied request as a span, with OpenTelemetry's attribute names for HTTP servers. Pure.
enum RouteSpan {
    /// Clients choose the host and the path, and thousands of spans may wait in memory.
    private static let textLengthMax: Int = 256
    private static let methods: Set<String> = [
        "CONNECT", "DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT", "TRACE",
    ]

    /// - Returns: nil if the request is not sampled.
    static func make(_ record: RequestRecord) -> TraceSpan? {
        let request: WebRequest = record.request
        guard let trace = request.traceID, let own = request.span else { return nil }
        // The query is left out even if the route logs it, because it may contain secrets.
        let url: Substring = request.url.prefix { $0 != "?" }
        let host: Substring = url.prefix { $0 != "/" }
        let isKnown: Bool = methods.contains(request.method)
        var attributes: [String: String] = [
            "http.request.method": isKnown ? request.method : "_OTHER",
            "url.scheme": own.isHTTPS ? "https" : "http",
            "server.address": String(host.prefix(textLengthMax)),
            "url.path": String(url[host.endIndex...].prefix(textLengthMax)),
            "client.address": request.client,
        ]
        attributes["http.route"] = request.route?.path
        attributes["hivemind.namespace"] = record.namespace
        attributes["hivemind.app"] = record.answerer?.app.name
        attributes["hivemind.service"] = record.answerer?.service
        attributes["hivemind.task"] = record.answerer?.task?.raw
        attributes["error.type"] = request.fault?.rawValue
        // The headers that a route matches are left out, because their values may be secret.
        let route: String = request.route.map { " \($0.domain)\($0.path)" } ?? ""
        var span = TraceSpan(
            trace: trace, id: own.id, parent: own.parent, name: (isKnown ? request.method : "HTTP") + route,
            isServer: true, start: own.startMicroseconds &* 1000, end: own.endMicroseconds &* 1000,
            attributes: attributes, failure: failure(of: request))
        if let status = request.status { span.numbers["http.response.status_code"] = Int64(status) }
        return span
    }

    /// A client's mistake or departure is not an error of the server.
    private static func failure(of request: WebRequest) -> String? {
        if let fault = request.fault { return fault == .clientLeft || fault == .clientSilent ? nil : fault.rawValue }
        guard let status = request.status, status >= 500 else { return nil }
        return "status \(status)"
    }
}
