// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DaemonSupport
internal import Model

/// Lines as Loki's push API and OTLP/HTTP take them, in JSON. Pure.
enum HTTPLogFormat {
    /// `{"streams": [{"stream": {labels}, "values": [["nanoseconds", "line"]]}]}`
    ///
    /// Labels have few values: Loki keeps a stream for each combination. The replica's number is among them, as the lines of a
    /// stream have to come in about the order of their times.
    static func loki(_ batch: LogBatch) -> [UInt8] {
        var json = JSONWriter("{\"streams\":[", reserving: batch.bytes)
        var hasStreams = false
        for part in batch.parts {
            for stream in TaskLogLine.Stream.allCases {
                var hasLines = false
                for (index, line) in part.lines.enumerated() where line.stream == stream {
                    if !hasLines {
                        json.put(hasStreams ? ",{\"stream\":" : "{\"stream\":")
                        var labels: [(key: String, value: String)] = [
                            ("namespace", part.source.app.namespace), ("app", part.source.app.name),
                            ("service", part.source.service), ("node", part.source.node), ("stream", stream.rawValue),
                        ]
                        if let replica = part.source.replica { labels.append(("replica", "\(replica)")) }
                        json.put(object: labels) { $0.put(quoted: $1) }
                        json.put(",\"values\":[")
                        (hasStreams, hasLines) = (true, true)
                    } else {
                        json.put(",")
                    }
                    json.put("[\"\(part.nanoseconds(index))\",")
                    json.put(quoted: line.text)
                    json.put("]")
                }
                if hasLines { json.put("]}") }
            }
        }
        json.put("]}")
        return json.bytes
    }

    /// An `ExportLogsServiceRequest`: numbers of 64 bits are strings in it. Names of attributes are those of OpenTelemetry's
    /// conventions where there are some.
    static func otlp(_ batch: LogBatch) -> [UInt8] {
        var json = JSONWriter("{\"resourceLogs\":[", reserving: batch.bytes * 2)
        for (number, part) in batch.parts.enumerated() {
            let source = part.source
            var attributes = [
                (
                    "service.name",
                    source.app.name == source.service ? source.service : "\(source.app.name)/\(source.service)"
                ),
                ("service.namespace", source.app.namespace), ("service.instance.id", source.task.raw),
                ("host.name", source.node), ("hivemind.app", source.app.name), ("hivemind.service", source.service),
            ]
            if let replica = source.replica { attributes.append(("hivemind.replica", "\(replica)")) }
            json.put(number == 0 ? "{\"resource\":{\"attributes\":" : ",{\"resource\":{\"attributes\":")
            json.put(array: attributes) { $0.put(attribute: $1.0, $1.1) }
            json.put("},\"scopeLogs\":[{\"scope\":{\"name\":\"hivemind\"},\"logRecords\":[")
            for (index, line) in part.lines.enumerated() {
                let time = part.nanoseconds(index)
                json.put(index == 0 ? "{" : ",{")
                json.put("\"timeUnixNano\":\"\(time)\",\"observedTimeUnixNano\":\"\(time)\",\"body\":{\"stringValue\":")
                json.put(quoted: line.text)
                json.put("},\"attributes\":[")
                json.put(attribute: "log.iostream", line.stream.rawValue)
                json.put("]}")
            }
            json.put("]}]}")
        }
        json.put("]}")
        return json.bytes
    }

    /// An `ExportTraceServiceRequest`.
    static func otlp(spans: [TraceSpan], of node: String) -> [UInt8] {
        var json = JSONWriter("{\"resourceSpans\":[{\"resource\":{\"attributes\":[", reserving: spans.count * 500)
        json.put(attribute: "service.name", "hivemind")
        json.put(",")
        json.put(attribute: "host.name", node)
        json.put("]},\"scopeSpans\":[{\"scope\":{\"name\":\"hivemind\"},\"spans\":[")
        for (index, span) in spans.enumerated() {
            json.put("\(index == 0 ? "" : ","){\"traceId\":\"\(span.trace)\",\"spanId\":\"\(span.id)\"")
            if let parent = span.parent { json.put(",\"parentSpanId\":\"\(parent)\"") }
            // 1 is internal, 2 a server's.
            json.put(",\"kind\":\(span.isServer ? 2 : 1),\"startTimeUnixNano\":\"\(span.start)\"")
            json.put(",\"endTimeUnixNano\":\"\(span.end)\",\"name\":")
            json.put(quoted: span.name)
            json.put(",\"attributes\":[")
            for (number, attribute) in span.attributes.sorted(on: \.key).enumerated() {
                if number > 0 { json.put(",") }
                json.put(attribute: attribute.key, attribute.value)
            }
            for (number, attribute) in span.numbers.sorted(on: \.key).enumerated() {
                if number > 0 || !span.attributes.isEmpty { json.put(",") }
                json.put("{\"key\":\"\(attribute.key)\",\"value\":{\"intValue\":\"\(attribute.value)\"}}")
            }
            json.put("]")
            if let failure = span.failure {
                json.put(",\"status\":{\"code\":2,\"message\":")
                json.put(quoted: failure)
                json.put("}")
            }
            json.put("}")
        }
        json.put("]}]}]}")
        return json.bytes
    }
}

extension JSONWriter {
    fileprivate mutating func put(attribute name: String, _ value: String) {
        put("{\"key\":\"\(name)\",\"value\":{\"stringValue\":")
        put(quoted: value)
        put("}}")
    }
}
