// SPDX-License-Identifier: Apache-2.0
internal import Model

/// HAProxy rules that create or continue a trace (W3C Trace Context), and the log fields that describe its span. Pure.
///
/// The frontend parses the header once for all routes, because each regular expression in a backend costs memory.
enum ProxyTracing {
    private static let mark: String = "traced"
    /// Precedes `ProxyRequestLine.format` while any route is traced.
    static let logPrefix: String =
        "\(mark) %[var(txn.trace_header)] %[var(txn.trace_caller),field(3,-)] %[var(txn.trace_start)] %[date(0,us)] "
        + "%[var(txn.scheme)] "
    private static let logWords: Int = 6
    private static let sampleSteps: Int = 1_000_000
    private static let hasCaller: String = "{ var(txn.trace_caller) -m found }"

    static let frontendLines: [String] = [
        "    acl trace_wellformed req.fhdr(traceparent) -m reg "
            + "'^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}(-.*)?$'",
        // Version ff is invalid, version 00 has no further fields, and neither ID may be zero.
        "    acl trace_invalid req.fhdr(traceparent) -m reg '^(ff|00.{54}|.{3}0{32}|.{36}0{16})'",
        "    http-request set-var(txn.trace_caller) req.fhdr(traceparent) "
            + "if { req.fhdr_cnt(traceparent) eq 1 } trace_wellformed !trace_invalid",
        "    http-request set-var(txn.trace_start) date(0,us)",
        "    http-request set-var(txn.trace_span) uuid,field(4,-,2),regsub(-,)",
        "    http-request set-var(txn.trace_id) var(txn.trace_caller),field(2,-) if \(hasCaller)",
        "    http-request set-var(txn.trace_id) uuid,regsub(-,,g) unless \(hasCaller)",
        "    http-request set-var(txn.trace_flags) int(0)",
        // Only the flags `sampled` and `random` are defined. The others must be cleared.
        "    http-request set-var(txn.trace_flags) var(txn.trace_caller),field(4,-),hex2i,and(3) if \(hasCaller)",
    ]

    /// The first rules of a route's backend, so that rejected and redirected requests are traced too.
    static func backendLines(sampleRate: Double) -> [String] {
        let threshold: Int = Int((min(1, max(0, sampleRate)) * Double(sampleSteps)).rounded(.up))
        return [
            "    http-request set-var(txn.trace_flags) int(1) if !\(hasCaller) { rand(\(sampleSteps)) lt \(threshold) }",
            "    http-request set-var(txn.trace_header) "
                + "str(00),concat(-,txn.trace_id),concat(-,txn.trace_span),concat(-0,txn.trace_flags)",
            "    http-request set-header traceparent %[var(txn.trace_header)]",
            // It belongs to the trace that was replaced.
            "    http-request del-header tracestate unless \(hasCaller)",
        ]
    }

    /// Removes the fields of `logPrefix` from the words of a log line, if it has them.
    /// - Returns: nil if the request's route is not traced.
    static func takeTrace(from words: inout [ProxyRequestLine.Word]) -> (id: String, span: WebSpan?)? {
        guard words.count > logWords, words[0].elementsEqual(mark.utf8) else { return nil }
        let fields: [String] = words[..<logWords].map { String(decoding: $0, as: UTF8.self) }
        words.removeFirst(logWords)
        let header: [Substring] = fields[1].split(separator: "-")
        guard header.count == 4 else { return nil }
        let id: String = String(header[1])
        guard let flags = UInt8(header[3], radix: 16), flags & 1 == 1, let start = Int64(fields[3]),
            let end = Int64(fields[4])
        else { return (id, nil) }
        let span = WebSpan(
            id: String(header[2]), parent: fields[2].utf8.count == 16 ? fields[2] : nil, startMicroseconds: start,
            endMicroseconds: max(start, end), isHTTPS: fields[5] == "https")
        return (id, span)
    }
}
