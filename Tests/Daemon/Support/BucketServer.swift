// SPDX-License-Identifier: Apache-2.0
import AWSSigning
import Crypto
import Foundation
import Glibc
import Model
import Synchronization
import TestSupport

@testable import DaemonSupport
@testable import VolumeData

/// A small service that speaks as S3 does, on loopback: it checks signatures, keeps objects in memory, and fails when it is told to.
final class BucketServer: Sendable {
    enum Fault: Sendable {
        case answer(Int, String)
        /// Does what was asked, and says otherwise.
        case lose
        /// Half of the answer, and no more.
        case cut
        /// Status 200 and the XML prolog, without doing what was asked.
        case abort
    }

    struct Request: Sendable {
        var method = ""
        var path = ""
        var query = ""
        /// Names in lower case.
        var headers: [String: String] = [:]
        var body: [UInt8] = []
        var fields: [String: String] {
            Dictionary(
                query.split(separator: "&").map { field in
                    let parts = field.split(separator: "=", maxSplits: 1).map {
                        String($0).removingPercentEncoding ?? ""
                    }
                    return (parts[0], parts.count > 1 ? parts[1] : "")
                }, uniquingKeysWith: { first, _ in first })
        }
    }

    struct Upload: Sendable {
        var key: String
        var parts: [Int: [UInt8]] = [:]
        var at: Timestamp
    }

    private struct State {
        var objects: [String: [UInt8]] = [:]
        var uploads: [String: Upload] = [:]
        var log: [String] = []
        var faults: [(what: String, fault: Fault)] = []
        var lastUpload = 0
        var time = Clock.now()
        /// Of new uploads; nil for the time it is.
        var stamp: Timestamp?
    }

    static let credentials = BucketCredentials(id: "AKID", key: Secret("key/+="), token: Secret("token"))

    let port: UInt16
    private let listener: Int32
    private let state = Mutex(State())

    var objects: [String: [UInt8]] { state.withLock { $0.objects } }
    var uploads: [String: Upload] { state.withLock { $0.uploads } }
    /// `PUT part 1`
    var log: [String] { state.withLock { $0.log } }

    /// The next request that does this, after those before it, goes wrong.
    func fail(_ what: String, _ faults: Fault...) {
        state.withLock { state in state.faults += faults.map { (what, $0) } }
    }
    func setClock(_ time: Timestamp) { state.withLock { $0.time = time } }
    func setStamp(_ time: Timestamp) { state.withLock { $0.stamp = time } }
    func put(_ name: String, _ bytes: [UInt8]) { state.withLock { $0.objects[name] = bytes } }
    func begin(_ key: String, at time: Timestamp) { state.withLock { $0.uploads["old"] = Upload(key: key, at: time) } }

    init() throws {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let status = withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, length) == 0 ? getsockname(descriptor, $0, &length) : -1
            }
        }
        guard status == 0 else { throw TestFailure("cannot bind loopback") }
        (listener, port) = (descriptor, UInt16(bigEndian: address.sin_port))
        listen(listener, 16)
        Thread.detachNewThread { [self] in
            defer { close(listener) }
            while true {
                let descriptor = accept(listener, nil, nil)
                guard descriptor >= 0 else { return }
                Thread.detachNewThread { [self] in
                    defer { close(descriptor) }
                    guard let request = Self.read(descriptor) else { return }
                    Self.send(answer(request), to: descriptor)
                    shutdown(descriptor, Int32(SHUT_WR))
                }
            }
        }
    }

    func stop() { shutdown(listener, Int32(SHUT_RDWR)) }

    /// Of a client that does not wait.
    func client(
        _ credentials: BucketCredentials = credentials, place: String = "s3://box/shop", pauses: Pauses = Pauses()
    ) throws -> BucketClient {
        var client = try BucketClient(
            BucketPlace(place), BucketAccess(credentials: "keys", endpoint: "http://127.0.0.1:\(port)"), credentials)
        client.pause = { duration in pauses.all.withLock { $0.append(duration) } }
        return client
    }

    final class Pauses: Sendable { let all = Mutex<[Duration]>([]) }

    // MARK: - Answers

    private struct Answer {
        var status = 200
        var headers: [String: String] = [:]
        var body: [UInt8] = []
        /// Bytes of the body that come before the connection breaks.
        var sent: Int?

        static func error(_ status: Int, _ code: String, _ more: String = "") -> Answer {
            Answer(
                status: status, body: Array("<?xml version=\"1.0\"?>\n<Error><Code>\(code)</Code>\(more)</Error>".utf8))
        }
    }

    private func answer(_ request: Request) -> Answer {
        state.withLock { state in
            let what = Self.what(request)
            state.log.append(what)
            var fault: Fault?
            if let first = state.faults.firstIndex(where: { $0.what == what }) {
                fault = state.faults.remove(at: first).fault
            }
            if case .answer(let status, let code) = fault { return .error(status, code) }
            if case .abort = fault { return Answer(body: Array("<?xml version=\"1.0\"?>\n".utf8)) }
            if let refusal = Self.refusal(request, now: state.time) { return refusal }
            var answer = Self.carryOut(request, &state)
            switch fault {
            case .lose: return .error(500, "InternalError")
            case .cut: answer.sent = answer.body.count / 2
            case .answer, .abort, nil: break
            }
            return answer
        }
    }

    private static func what(_ request: Request) -> String {
        let fields = request.fields
        let kind =
            fields["partNumber"].map { "part \($0)" } ?? (fields["uploadId"] != nil ? "upload" : nil)
            ?? (fields["uploads"] != nil ? "uploads" : fields["list-type"] != nil ? "list" : "object")
        return "\(request.method) \(kind)"
    }

    /// Applies Amazon's rules for signatures, as `Tests/Harness/strict_s3.py` does for the end-to-end tests.
    private static func refusal(_ request: Request, now: Timestamp) -> Answer? {
        let stamp = request.headers["x-amz-date"] ?? "", digest = request.headers["x-amz-content-sha256"] ?? ""
        let parts = Array(stamp)
        guard parts.count == 16 else { return .error(403, "AccessDenied") }
        let text = { (range: Range<Int>) in String(parts[range]) }
        let time = Timestamp(
            "\(text(0..<4))-\(text(4..<6))-\(text(6..<8))T\(text(9..<11)):\(text(11..<13)):\(text(13..<15))Z")
        guard let time, abs(time - now) < 900_000 else {
            return .error(403, "RequestTimeTooSkewed", "<ServerTime>\(now)</ServerTime>")
        }
        guard digest == RequestSignature.digest(request.body) else { return .error(400, "XAmzContentSHA256Mismatch") }
        let names =
            (request.headers["authorization"] ?? "").split(separator: ",")
            .first { $0.hasPrefix("SignedHeaders=") }?.dropFirst(14).split(separator: ";").map(String.init) ?? []
        let required = request.headers.keys.filter {
            ["host", "content-md5", "content-type"].contains($0) || $0.hasPrefix("x-amz-")
        }
        guard required.allSatisfy(names.contains) else { return .error(403, "AccessDenied") }
        let md5 = Data(Insecure.MD5.hash(data: request.body)).base64EncodedString()
        guard request.headers["content-md5", default: md5] == md5 else { return .error(400, "BadDigest") }
        // The server signs its own encoding of the path and the query, whatever the client has sent.
        let path = percentEncoded(request.path.removingPercentEncoding ?? "", keeping: "/")
        let query = RequestSignature.query(request.fields.map { ($0.key, $0.value) })
        let own = ["host", "x-amz-content-sha256", "x-amz-date", "x-amz-security-token"]
        let signature = RequestSignature(credentials: credentials, region: "us-east-1", time: time)
        let signed = signature.headers(
            request.method, path, query: query, authority: request.headers["host"] ?? "",
            names.filter { !own.contains($0) }.map { ($0, request.headers[$0] ?? "") }, digest: digest)
        let isRight = signed.last?.value == request.headers["authorization"]
        return isRight ? nil : .error(403, "SignatureDoesNotMatch", "<Message>it is another</Message>")
    }

    private static func carryOut(_ request: Request, _ state: inout State) -> Answer {
        let fields = request.fields
        let parts = request.path.split(separator: "/", maxSplits: 1).map(String.init)
        guard parts.first == "box" else { return .error(404, "NoSuchBucket") }
        let key = parts.count > 1 ? parts[1] : ""
        if fields["uploads"] != nil, request.method == "POST" {
            state.lastUpload += 1
            state.uploads["u&\(state.lastUpload)"] = Upload(key: key, at: state.stamp ?? state.time)
            return Answer(body: Array("<R xmlns=\"x\"><UploadId>u&amp;\(state.lastUpload)</UploadId></R>".utf8))
        }
        if let id = fields["uploadId"] {
            guard let upload = state.uploads[id], upload.key == key else { return .error(404, "NoSuchUpload") }
            switch request.method {
            case "PUT":
                state.uploads[id]?.parts[Int(fields["partNumber"] ?? "") ?? 0] = request.body
                return Answer(headers: ["ETag": "\"\(RequestSignature.digest(request.body))\""])
            case "DELETE":
                state.uploads[id] = nil
                return Answer(status: 204)
            default: return complete(id, upload, request, &state)
            }
        }
        let prefix = fields["prefix"] ?? ""
        if fields["uploads"] != nil {
            let found = state.uploads.filter { $0.value.key.hasPrefix(prefix) }.map { id, upload in
                "<Upload><Key>\(upload.key)</Key><UploadId>\(id.replacing("&", with: "&amp;"))</UploadId>"
                    + "<Initiated>\(upload.at)</Initiated></Upload>"
            }
            return Answer(body: Array("<R>\(found.joined())</R>".utf8))
        }
        if fields["list-type"] != nil {
            // One a page.
            let found = state.objects.filter { $0.key.hasPrefix(prefix) }.sorted { $0.key < $1.key }
            let page = Int(fields["continuation-token"] ?? "") ?? 0
            let items = found.dropFirst(page).prefix(1).map {
                "<Contents><Key>\($0.key)</Key><Size>\($0.value.count)</Size></Contents>"
            }
            let more =
                page + 1 < found.count
                ? "<IsTruncated>true</IsTruncated><NextContinuationToken>\(page + 1)</NextContinuationToken>" : ""
            return Answer(body: Array("<R>\(items.joined())\(more)</R>".utf8))
        }
        guard let object = state.objects[key] else {
            return request.method == "DELETE" ? Answer(status: 204) : .error(404, "NoSuchKey")
        }
        if request.method == "DELETE" { state.objects[key] = nil }
        guard request.method == "GET" || request.method == "HEAD" else { return Answer(status: 204) }
        let start = request.headers["range"].flatMap { Int($0.dropFirst(6).dropLast()) }
        return Answer(
            status: start == nil ? 200 : 206, headers: ["ETag": "\"\(RequestSignature.digest(object))\""],
            body: Array(object.dropFirst(start ?? 0)))
    }

    /// Only of parts that are there, in order, and as they were sent.
    private static func complete(_ id: String, _ upload: Upload, _ request: Request, _ state: inout State) -> Answer {
        var content: [UInt8] = []
        var last = 0
        for part in BucketAnswer(request.body).elements("Part") {
            let number = part.text("PartNumber").flatMap { Int($0) } ?? 0
            guard number > last, let bytes = upload.parts[number],
                part.text("ETag") == "\"\(RequestSignature.digest(bytes))\""
            else { return .error(200, "InvalidPart") }
            last = number
            content += bytes
        }
        state.objects[upload.key] = content
        state.uploads[id] = nil
        return Answer(body: Array("<CompleteMultipartUploadResult><ETag>x</ETag></CompleteMultipartUploadResult>".utf8))
    }

    // MARK: - HTTP

    private static func read(_ descriptor: Int32) -> Request? {
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        var (request, bodyStart, length) = (Request(), 0, 0)
        while true {
            if bodyStart == 0, let end = Data(bytes).range(of: Data("\r\n\r\n".utf8)) {
                bodyStart = end.upperBound
                let lines = String(decoding: bytes[..<end.lowerBound], as: UTF8.self).split(whereSeparator: \.isNewline)
                let words = (lines.first ?? "").split(separator: " ").map(String.init)
                guard words.count == 3 else { return nil }
                let target = words[1].split(separator: "?", maxSplits: 1).map(String.init)
                (request.method, request.path, request.query) = (words[0], target[0], target.count > 1 ? target[1] : "")
                for line in lines.dropFirst() {
                    guard let colon = line.firstIndex(of: ":") else { continue }
                    request.headers[line[..<colon].lowercased()] = String(
                        line[line.index(after: colon)...].drop { $0 == " " })
                }
                length = request.headers["content-length"].flatMap { Int($0) } ?? 0
            }
            if bodyStart > 0, bytes.count >= bodyStart + length {
                request.body = Array(bytes[bodyStart..<(bodyStart + length)])
                return request
            }
            let count = recv(descriptor, &buffer, buffer.count, 0)
            guard count > 0 else { return nil }
            bytes += buffer[..<count]
        }
    }

    private static func send(_ answer: Answer, to descriptor: Int32) {
        var head = "HTTP/1.1 \(answer.status) X\r\nConnection: close\r\nContent-Length: \(answer.body.count)\r\n"
        for (name, value) in answer.headers { head += "\(name): \(value)\r\n" }
        let bytes = Array("\(head)\r\n".utf8) + answer.body.prefix(answer.sent ?? answer.body.count)
        var done = 0
        while done < bytes.count {
            let count = bytes.withUnsafeBytes { all in
                Glibc.send(descriptor, all.baseAddress.map { $0 + done }, all.count - done, Int32(MSG_NOSIGNAL))
            }
            guard count > 0 else { return }
            done += count
        }
    }
}
