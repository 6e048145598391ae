// SPDX-License-Identifier: Apache-2.0
internal import AWSSigning
internal import Crypto
internal import DaemonSupport
internal import FoundationEssentials
internal import HTTPClient
internal import Model

/// Speaks with one bucket as S3 does. Each request is signed, and tried again with pauses where that may help.
struct BucketClient: Sendable {
    /// With pauses of half a second, one, two, four and eight between them.
    static let triesMax = 6
    private static let answerBytesMax = 8 << 20
    /// Buckets lie outside of the cluster, as registries do.
    private static let http = HTTPClient(transfersMax: 8, proxies: .environment())
    /// Pages of a list, each of a thousand names.
    private static let pagesMax = 20

    let place: BucketPlace
    let host: BucketHost
    let region: String
    let credentials: BucketCredentials
    /// Their secret, for errors; nil for keys from a file.
    var secret: ObjectKey?
    /// The requests count against its share.
    var namespace: String = ""
    private var http: HTTPClient { Self.http.counted(in: namespace) }
    var now: @Sendable () -> Timestamp = Clock.now
    var pause: @Sendable (Duration) async throws -> Void = { try await Task.sleep(for: $0) }

    init(_ place: BucketPlace, _ access: BucketAccess, _ credentials: BucketCredentials) throws(Problem) {
        self.place = place
        host = try BucketHost(access, bucket: place.bucket)
        region = access.region ?? BucketAccess.standardRegion
        (self.credentials, secret) = (credentials, ObjectKey(name: access.credentials))
    }

    struct Request: Sendable {
        var method: String
        /// Of an object, below the prefix; nil for the bucket.
        var name: String?
        var query: [RequestSignature.Field] = []
        var headers: [RequestSignature.Field] = []
        var body: [UInt8] = []
        /// Without a byte either way.
        var silence = Duration.seconds(60)
        var tries = BucketClient.triesMax
        /// An element that the answer must have. Amazon sends status 200 early, and may then break off.
        var result: String?
    }

    // MARK: - Uploads in parts

    struct Part: Hashable, Sendable {
        var number: Int
        /// As the bucket named what it got.
        var tag: String
    }

    /// - Returns: the upload's id. Nothing of it is an object before it is completed.
    func begin(_ name: String) async throws -> String {
        let answer = try await send(
            Request(
                method: "POST", name: name, query: [("uploads", "")], headers: [("content-type", "application/x-tar")]))
        guard let id = BucketAnswer(answer.body).text("UploadId"), !id.isEmpty else {
            throw Problem(
                .conflict, "`\(host.authority)` did not start the upload and returned no reason",
                hint: "check that the service is S3-compatible")
        }
        return id
    }

    func put(_ bytes: [UInt8], _ number: Int, of upload: String, _ name: String) async throws -> Part {
        let answer = try await send(
            Request(
                method: "PUT", name: name, query: [("partNumber", "\(number)"), ("uploadId", upload)], body: bytes))
        guard let tag = answer.headers["ETag"] else {
            throw Problem(.conflict, "`\(host.authority)` did not confirm part \(number) of `\(path(name))`")
        }
        return Part(number: number, tag: tag)
    }

    /// The parts become an object. The bucket refuses when one of them is not as it was sent.
    func complete(_ upload: String, _ name: String, _ parts: [Part], sizeBytes: Int64) async throws {
        // Its type is said: the interpolated string would become one of SQL.
        let list = parts.map { part -> String in
            let tag = part.tag.replacing("&", with: "&amp;").replacing("\"", with: "&quot;").replacing(
                "<", with: "&lt;")
            return "<Part><PartNumber>\(part.number)</PartNumber><ETag>\(tag)</ETag></Part>"
        }.joined()
        do {
            // It may put them together for minutes.
            _ = try await send(
                Request(
                    method: "POST", name: name, query: [("uploadId", upload)],
                    headers: [("content-type", "application/xml")],
                    body: Array("<CompleteMultipartUpload>\(list)</CompleteMultipartUpload>".utf8),
                    silence: .seconds(600), result: "CompleteMultipartUploadResult"))
        } catch let fault as BucketFault where ["NoSuchUpload", BucketFault.noResult].contains(fault.code) {
            // The answer to an earlier try was lost: then all of it is there.
            guard (try? await size(of: name)) == sizeBytes else { throw fault }
        }
    }

    /// Takes away what was sent, so that nobody pays for it. No error when there is no such upload.
    func abort(_ upload: String, _ name: String, tries: Int = BucketClient.triesMax) async throws {
        let request = Request(
            method: "DELETE", name: name, query: [("uploadId", upload)], silence: .seconds(3), tries: tries)
        do {
            _ = try await send(request)
            // A part that was on its way when the upload was broken off may have arrived since.
            _ = try await send(request)
        } catch let fault as BucketFault where fault.status == 404 { return }
    }

    /// Of objects whose names begin so.
    func uploads(_ start: String) async throws -> [(name: String, id: String, at: Timestamp)] {
        let answer = try await send(
            Request(method: "GET", query: [("uploads", ""), ("prefix", place.key(start))], tries: 2))
        return BucketAnswer(answer.body).elements("Upload").compactMap { upload in
            guard let name = upload.text("Key").map(BackupPlaces.name), let id = upload.text("UploadId"),
                let at = upload.text("Initiated").flatMap({ Timestamp($0) })
            else { return nil }
            return (name, id, at)
        }
    }

    // MARK: - Objects

    /// Those whose names begin so.
    func objects(_ start: String) async throws -> [(name: String, bytes: Int64)] {
        var found: [(name: String, bytes: Int64)] = []
        var next: String?
        for _ in 0..<Self.pagesMax {
            var query: [RequestSignature.Field] = [("list-type", "2"), ("prefix", place.key(start))]
            if let next { query.append(("continuation-token", next)) }
            let answer = BucketAnswer(try await send(Request(method: "GET", query: query, tries: 3)).body)
            found += answer.elements("Contents").compactMap { object in
                guard let name = object.text("Key").map(BackupPlaces.name),
                    let bytes = object.text("Size").flatMap({ Int64($0) })
                else { return nil }
                return (name, bytes)
            }
            next = answer.text("NextContinuationToken")
            guard answer.text("IsTruncated") == "true", next != nil else { break }
        }
        return found
    }

    func size(of name: String, tries: Int = BucketClient.triesMax) async throws -> Int64? {
        try await send(Request(method: "HEAD", name: name, tries: tries)).headers["Content-Length"].flatMap {
            Int64($0)
        }
    }

    /// No error when it is gone already.
    func delete(_ name: String) async throws {
        do { _ = try await send(Request(method: "DELETE", name: name)) } catch let fault as BucketFault
            where fault.code == "NoSuchKey" || fault.code == "NotFound"
        { return }
    }

    /// What an object has from an offset on.
    /// - Parameter tag: it must still be this one; nil for any.
    func read(_ name: String, from offset: Int64, tag: String?) async throws -> HTTPStream {
        var headers: [RequestSignature.Field] = []
        if offset > 0 { headers.append(("range", "bytes=\(offset)-")) }
        if let tag { headers.append(("if-match", tag)) }
        let request = Request(method: "GET", name: name, headers: headers)
        return try await persisting(request) {
            let stream = try await http.stream(made(request, Checksums([])))
            if stream.status == (offset > 0 ? 206 : 200) { return stream }
            let body = try await stream.body.collect(bytesMax: Self.answerBytesMax)
            throw BucketFault(
                HTTPResponse(status: stream.status, headers: stream.headers, body: body, url: stream.url))
        }
    }

    // MARK: - Requests

    func path(_ name: String?) -> String { name.map { "\(place)/\($0)" } ?? "\(place)" }

    /// - Throws: `BucketFault` for what the bucket refuses, `Problem` when it cannot be reached.
    func send(_ request: Request) async throws -> HTTPResponse {
        // A part of a large volume takes a while, which nobody else is to wait for.
        let sums = request.body.isEmpty ? Checksums([]) : await Thread.value { Checksums(request.body) }
        return try await persisting(request) {
            let answer = try await http.send(made(request, sums))
            // What takes long is answered before it is known how it ends.
            guard answer.isSuccess, !Self.isError(answer.body) else { throw BucketFault(answer) }
            if let result = request.result, !String(utf8: answer.body).contains(result) {
                var fault = BucketFault(answer)
                (fault.code, fault.message) = (BucketFault.noResult, "the server's response has no \(result)")
                throw fault
            }
            return answer
        }
    }

    private static func isError(_ body: [UInt8]) -> Bool {
        !body.isEmpty && body.count < 64 << 10 && String(utf8: body).contains("<Error>")
    }

    private func persisting<Value>(_ request: Request, _ work: () async throws -> Value) async throws -> Value {
        var (wait, attempt) = (Duration.milliseconds(500), 1)
        while true {
            do { return try await work() } catch let fault as BucketFault {
                guard fault.isTransient, attempt < request.tries else { throw fault }
            } catch let error as HTTPError {
                if error.code == .cancelled { throw CancellationError() }
                guard error.isTransient, attempt < request.tries else {
                    throw Problem(.timeout, "`\(path(request.name))`: \(error.message)", hint: error.hint)
                }
            }
            try Task.checkCancellation()
            try await pause(wait)
            wait *= 2
            attempt += 1
        }
    }

    private struct Checksums: Sendable {
        var sha256: String
        /// Base64.
        var md5: String

        init(_ bytes: [UInt8]) {
            sha256 = RequestSignature.digest(bytes)
            md5 = Data(Insecure.MD5.hash(data: bytes)).base64EncodedString()
        }
    }

    private func made(_ request: Request, _ sums: Checksums) -> HTTPRequest {
        let key = request.name.map { "/" + percentEncoded(place.key($0), keeping: "/") } ?? ""
        let path = host.path + key, query = RequestSignature.query(request.query)
        var fields = request.headers
        // Buckets that keep objects for a time ask for it.
        if !request.body.isEmpty { fields.append(("content-md5", sums.md5)) }
        let signature = RequestSignature(credentials: credentials, region: region, time: now())
        let signed = signature.headers(
            request.method, path.isEmpty ? "/" : path, query: query, authority: host.authority, fields,
            digest: sums.sha256)
        var headers = HTTPHeaders()
        for field in signed { headers.add(field.name, field.value) }
        return HTTPRequest(
            method: request.method,
            url: "\(host.isSecure ? "https" : "http")://\(host.authority)\(path.isEmpty ? "/" : path)"
                + (query.isEmpty ? "" : "?\(query)"),
            headers: headers, body: request.body.isEmpty ? .none : .bytes(request.body),
            limits: HTTPLimits(total: nil, stall: request.silence, bodyBytesMax: Self.answerBytesMax),
            // They would go where nothing was signed for.
            followsRedirects: false)
    }

    /// For people, whatever was thrown.
    func problem(_ error: any Error, _ name: String? = nil) -> any Error {
        guard let fault = error as? BucketFault else { return error }
        var redacted = fault
        let keys = [Secret(credentials.id), credentials.key] + [credentials.token].compactMap { $0 }
        redacted.message = Secret.hide(keys, in: fault.message)
        return redacted.problem(path(name), host.authority, secret, now: now())
    }
}
