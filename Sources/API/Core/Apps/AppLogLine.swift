// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import FoundationEssentials
public import Model

/// One line of `GET /v1/logs`, `GET /v1/apps/{name}/logs` and `GET /v1/route-logs` (newline-delimited JSON).
public struct AppLogLine: Hashable, Codable, Sendable {
    public var task: TaskID
    public var service: String
    public var at: Timestamp
    public var stream: TaskLogLine.Stream
    /// What is not UTF-8 in it is shown as U+FFFD.
    public var text: String
    /// The exact line in Base64, where `text` is not.
    public var bytes: String?
    /// True if no newline followed it: the output ended, or a very long line was split.
    public var partial: Bool?
    /// These three are not in the lines of one app.
    public var app: String?
    public var namespace: String?
    public var replica: Int?
    /// Nil for a line of a container. Else what there is to know about the lines, for a person: a node that does not
    /// answer. `task`, `service` and `text` are empty then.
    public var notice: String?
    /// Of a line of `GET /v1/route-logs`, and `text` is the same in words.
    public var request: WebRequestView?

    public init(task: TaskID, service: String, at: Timestamp, stream: TaskLogLine.Stream, text: String) {
        self.task = task
        self.service = service
        self.at = at
        self.stream = stream
        self.text = text
    }

    public init(notice: String, at: Timestamp) {
        self.init(task: "", service: "", at: at, stream: .stderr, text: "")
        self.notice = notice
    }

    /// Its task as it is named on a command line.
    public var name: String { Self.name(app: app, service: service, replica: replica, task: task) }

    public static func name(app: String?, service: String, replica: Int?, task: TaskID) -> String {
        guard let app, let replica else { return task.raw }
        return service == app ? "\(app).\(replica)" : "\(app)/\(service).\(replica)"
    }

    /// Lines of one source come by time.
    public var source: String { request.map { "node \($0.node)" } ?? task.raw }

    /// The line as the container wrote it.
    public var exact: [UInt8] { bytes.flatMap { Data(base64Encoded: $0) }.map { Array($0) } ?? Array(text.utf8) }
}

// The JSON of a line, made and read without the general coder: a log has a hundred thousand of them.
extension AppLogLine {
    /// Adds what `JSON.encode` gives.
    public func append(to json: inout [UInt8]) {
        var isFirst = true
        func name(_ text: StaticString) {
            json.append(UInt8(ascii: isFirst ? "{" : ","))
            isFirst = false
            json.append(contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
        }
        func string(_ key: StaticString, _ value: String?) {
            guard let value else { return }
            name(key)
            JSONWriter.append(quoted: value, to: &json)
        }
        string("\"app\":", app)
        name("\"at\":\"")
        at.append(to: &json)
        json.append(UInt8(ascii: "\""))
        string("\"bytes\":", bytes)
        string("\"namespace\":", namespace)
        string("\"notice\":", notice)
        if let partial { name(partial ? "\"partial\":true" : "\"partial\":false") }
        if let replica {
            name("\"replica\":")
            json.append(contentsOf: String(replica).utf8)
        }
        if let request {
            name("\"request\":")
            request.append(to: &json)
        }
        string("\"service\":", service)
        name(stream == .stdout ? "\"stream\":\"stdout\"" : "\"stream\":\"stderr\"")
        string("\"task\":", task.raw)
        string("\"text\":", text)
        json.append(UInt8(ascii: "}"))
    }

    /// Reads what `append(to:)` writes. Nil says nothing about the bytes but that the general decoder must judge them.
    public init?(plain json: UnsafeRawBufferPointer) {
        var reader = JSONReader(bytes: json)
        /// Nil for a member that is not there; false when there is one that cannot be read.
        func optional(_ name: StaticString, _ value: inout String?) -> Bool {
            guard reader.takeMember(name) else { return true }
            value = reader.string()
            return value != nil
        }
        var app: String?, bytes: String?, namespace: String?, notice: String?, replica: Int?
        guard reader.take("{"), optional("\"app\"", &app),
            reader.takeMember("\"at\""), let at = reader.plainString().flatMap({ Timestamp(utf8: $0) }),
            optional("\"bytes\"", &bytes), optional("\"namespace\"", &namespace), optional("\"notice\"", &notice)
        else { return nil }
        if reader.takeMember("\"replica\"") {
            replica = reader.number()
            if replica == nil { return nil }
        }
        guard reader.takeMember("\"service\""), let service = reader.string(), reader.takeMember("\"stream\"") else {
            return nil
        }
        let isOutput = reader.take("\"stdout\"")
        guard isOutput || reader.take("\"stderr\""), reader.takeMember("\"task\""), let task = reader.string(),
            reader.takeMember("\"text\""), let text = reader.string(), reader.take("}"), reader.isAtEnd
        else { return nil }
        self.init(task: TaskID(task), service: service, at: at, stream: isOutput ? .stdout : .stderr, text: text)
        (self.app, self.bytes, self.namespace, self.notice, self.replica) = (app, bytes, namespace, notice, replica)
    }
}

extension AppLogLine {
    /// Newline-delimited JSON.
    public static func text(of lines: [AppLogLine]) -> String {
        var json: [UInt8] = []
        for line in lines {
            line.append(to: &json)
            json.append(UInt8(ascii: "\n"))
        }
        return String(decoding: json, as: UTF8.self)
    }

    public static func lines(of text: String) throws -> [AppLogLine] {
        try Array(text.utf8).split(separator: UInt8(ascii: "\n")).map { json in
            try json.withUnsafeBytes { AppLogLine(plain: $0) } ?? JSON.decode(AppLogLine.self, from: Data(json))
        }
    }
}
