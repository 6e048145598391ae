// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import ContainerRuntime
internal import DaemonSupport
internal import FoundationEssentials
package import HTTPClient
package import Model
package import Store

/// Asks hubs of models. The token is shown to the hub itself and to nobody it sends us to.
package struct HubClient: Sendable {
    package static let shared = HubClient(http: HTTPClient(transfersMax: 12, proxies: .environment()))

    /// Of one search.
    package static let foundMax = 100
    /// The query `task:text-generation` lists the models of that task.
    package static let taskPrefix: String = "task:"
    private static let redirectsMax = 10
    /// Of a thousand files each.
    private static let pagesMax = 20
    /// A list of some thousand files.
    private static let answerBytesMax = 16 << 20
    private static let silenceMax = Duration.seconds(30)
    /// Of one question, as long as there is time for it.
    static let triesMax = 4

    package let http: HTTPClient
    /// For an answer that is no file, all tries together.
    package var answerLimit = Duration.seconds(25)
    package var pause: @Sendable (Duration) async throws -> Void = { try await Task.sleep(for: $0) }

    package func search(_ query: String, limit: Int, at hub: HubAddress, token: Secret?) async throws
        -> [HubModelSummary]
    {
        let question = HubQuestion(hub, query, revision: "", token: token)
        let filter: String =
            query.hasPrefix(Self.taskPrefix)
            ? "pipeline_tag=\(percentEncoded(String(query.dropFirst(Self.taskPrefix.count))))"
            : "search=\(percentEncoded(query))"
        let path = "/api/models?\(filter)&limit=\(limit)&sort=downloads&direction=-1"
        return try HubAnswers.list(try await answer(to: question, path, token), from: hub)
    }

    package func model(_ id: String, revision: String, at hub: HubAddress, token: Secret?) async throws -> HubModel {
        let question = HubQuestion(hub, id, revision: revision, token: token)
        let path = "/api/models/\(id)/revision/\(percentEncoded(revision))?blobs=true"
        let body = try await answer(to: question, path, token)
        guard try HubAnswers.lacksSizes(body, from: hub) else { return try HubAnswers.model(body, of: question) }
        var model = try HubAnswers.model(body, hasSizes: false, of: question)
        model.files = try await files(of: question, at: model.commit, token)
        let listed: Set<String> = Set(model.files.map { $0.path })
        let named: [String] = try HubAnswers.paths(body, from: hub)
        if let path = named.first(where: { !listed.contains($0) }) {
            throw Self.incomplete(question, "`\(path)` is missing")
        }
        return model
    }

    /// From the hub's list of files, page by page. A page on another host is asked for like a redirect: without the token.
    private func files(of question: HubQuestion, at commit: String, _ token: Secret?) async throws -> [WeightsFile] {
        var url = "\(question.hub)/api/models/\(question.model)/tree/\(commit)?recursive=true"
        var files: [WeightsFile] = []
        for _ in 0..<Self.pagesMax {
            let page = try await page(url, of: question, token)
            files += try HubAnswers.tree(page.body, from: question.hub)
            guard let link = page.next else { return files }
            // A query alone keeps all of the path.
            let path: String = String(page.url.prefix(while: { $0 != "?" }))
            let found: String? = link.hasPrefix("?") ? path + link : HubAddress.next(link, from: page.url)
            guard let next = found else {
                throw Self.incomplete(question, "the URL of the next page is invalid")
            }
            url = next
        }
        throw Self.incomplete(question, "it has more than \(Self.pagesMax) pages")
    }

    private static func incomplete(_ question: HubQuestion, _ why: String) -> HubFault {
        HubFault(
            kind: .wrong,
            message: "`\(question.hub.host)` returned an incomplete file list for model `\(question.model)`: \(why)",
            hint: "use HF_ENDPOINT or --endpoint to select another hub")
    }

    private func answer(to question: HubQuestion, _ path: String, _ token: Secret?) async throws -> [UInt8] {
        try await page("\(question.hub)\(path)", of: question, token).body
    }

    /// Asks again while the fault may pass.
    /// - Returns: also where a list goes on, and the address that answered.
    private func page(
        _ url: String, of question: HubQuestion, _ token: Secret?
    ) async throws -> (body: [UInt8], next: String?, url: String) {
        let end = ContinuousClock.now + answerLimit
        var tries = 0
        while true {
            do {
                return try await page(
                    url, of: question, token, within: max(.seconds(1), end - ContinuousClock.now))
            } catch let fault as HubFault where fault.isTransient {
                tries += 1
                let rest = WeightsFetch.pause(after: tries, wish: fault.retryAfterSeconds)
                guard tries < Self.triesMax, rest < end - ContinuousClock.now else { throw fault }
                try await pause(rest)
            }
        }
    }

    private func page(
        _ url: String, of question: HubQuestion, _ token: Secret?, within limit: Duration
    ) async throws -> (body: [UInt8], next: String?, url: String) {
        let stream = try await open(
            url, of: question, token, limits: HTTPLimits(total: limit, bodyBytesMax: Self.answerBytesMax))
        do {
            let body = try await stream.body.collect(bytesMax: Self.answerBytesMax)
            let links: String = stream.headers.all("Link").joined(separator: ", ")
            return (body, HubAnswers.next(links), stream.url)
        } catch { throw Self.fault(error, at: stream.url) }
    }

    /// Opens a file; its status is 200 or 206.
    /// - Parameter range: which of its bytes. An answer with status 200 has all of them all the same.
    package func open(_ file: WeightsFile, of source: WeightsSource, at range: Range<Int64>, token: Secret?)
        async throws
        -> HTTPStream
    {
        let hub = try HubAddress(source.endpoint)
        let question = HubQuestion(hub, source.model, revision: source.commit, file: file.path, token: token)
        let path = percentEncoded(file.path, keeping: "/")
        let stream = try await open(
            "\(hub)/\(source.model)/resolve/\(source.commit)/\(path)", of: question, token,
            limits: HTTPLimits(total: nil, stall: Self.silenceMax),
            headers: Self.header(for: range, of: file.sizeBytes))
        try HubFileHead(stream).check(file, at: range, of: RegistryName.host(of: stream.url))
        return stream
    }

    private static func header(for range: Range<Int64>, of size: Int64) -> HTTPHeaders {
        if range.upperBound < size { return ["Range": "bytes=\(range.lowerBound)-\(range.upperBound - 1)"] }
        return range.lowerBound > 0 ? ["Range": "bytes=\(range.lowerBound)-"] : [:]
    }

    /// - Parameter url: of the hub.
    /// - Throws: `HubFault` for all but success.
    private func open(
        _ url: String, of question: HubQuestion, _ token: Secret?, limits: HTTPLimits, headers: HTTPHeaders = [:]
    ) async throws -> HTTPStream {
        var url = url
        for _ in 0...Self.redirectsMax {
            try Task.checkCancellation()
            var request = HTTPRequest(url: url, headers: headers, limits: limits, followsRedirects: false)
            if let token, question.hub.takesToken, question.hub.isOrigin(of: url) {
                request.headers["Authorization"] = "Bearer \(token.text)"
            }
            let stream: HTTPStream
            do { stream = try await http.stream(request) } catch { throw Self.fault(error, at: url) }
            guard [301, 302, 303, 307, 308].contains(stream.status) else {
                guard !stream.isSuccess else { return stream }
                var wish = stream.headers["Retry-After"].flatMap { RetryAfter.seconds($0, now: Clock.now()) }
                if wish == nil, stream.status == 429 { wish = Self.resetSeconds(stream.headers.all("RateLimit")) }
                let code = stream.headers["X-Error-Code"]
                if code == nil, [401, 403].contains(stream.status), !question.hub.isOrigin(of: url) {
                    // The address it sent us to is good for some time only; the next try gets another one.
                    throw HubFault(
                        kind: .unreachable,
                        message:
                            "`\(question.hub.host)` redirected to `\(RegistryName.host(of: url))`, which denied the "
                            + "download",
                        hint: "try again later", isTransient: true)
                }
                // CDNs reject a range with other statuses than 416.
                let isRange: Bool = headers["Range"] != nil && [400, 405, 412, 501].contains(stream.status)
                throw question.refusal(isRange ? 416 : stream.status, code: code, retryAfterSeconds: wish)
            }
            guard let next = stream.headers["Location"].flatMap({ HubAddress.next($0, from: url) }) else {
                throw HubFault(
                    kind: .wrong, message: "`\(RegistryName.host(of: url))` redirected to an unusable URL",
                    hint: "redirects from https to http are not followed")
            }
            url = next
        }
        throw HubFault(kind: .wrong, message: "`\(question.hub.host)` redirected too many times")
    }

    /// The time until a rate limit resets. Hugging Face sends `RateLimit: "resolvers";r=0;t=120` instead of `Retry-After`.
    /// - Parameter fields: each lists limits, with the requests that remain (`r`) and the seconds until the reset (`t`).
    static func resetSeconds(_ fields: [String]) -> Int? {
        var (exhausted, others): ([Int], [Int]) = ([], [])
        for limit in fields.flatMap({ $0.split(separator: ",") }) {
            let parameters: [String] = limit.split(separator: ";").map { $0.filter { !$0.isWhitespace } }
            guard let reset = parameters.first(where: { $0.hasPrefix("t=") }), let seconds = Int(reset.dropFirst(2)),
                seconds >= 0
            else { continue }
            if parameters.contains("r=0") { exhausted.append(seconds) } else { others.append(seconds) }
        }
        return exhausted.max() ?? others.min()
    }

    /// Addresses that a hub sends us to are signed: whoever has one has the file, so that only hosts are named.
    package static func fault(_ error: any Error, at url: String) -> any Error {
        guard let error = error as? HTTPError else { return error }
        let host = RegistryName.host(of: url)
        let what: String? =
            switch error.code {
            case .cancelled: nil
            case .couldNotConnect: "cannot connect to `\(host)`"
            case .connectionLost: "the connection to `\(host)` was lost"
            case .timeout: "`\(host)` is not responding"
            case .tls: "cannot connect securely to `\(host)`: this node does not trust its certificate"
            case .tooLarge: "the response from `\(host)` is too large"
            default: "the request to `\(host)` failed: \(error.code.rawValue)"
            }
        guard let what else { return CancellationError() }
        return HubFault(
            kind: .unreachable, message: what,
            hint: "check that this node can reach the hub, or select another hub with HF_ENDPOINT or --endpoint",
            isTransient: error.isTransient)
    }
}

/// What stands before the content of a file.
struct HubFileHead: Hashable, Sendable {
    var status: Int
    var type: String?
    var length: Int64?
    /// Of `Content-Range`: the first and the last byte that come, and how many the file has.
    var start: Int64?
    var last: Int64?
    var total: Int64?

    init(_ stream: HTTPStream) { self.init(status: stream.status, headers: stream.headers) }

    init(status: Int, headers: HTTPHeaders) {
        self.status = status
        type = headers["Content-Type"]
        length = headers["Content-Length"].flatMap { Int64($0) }
        // `bytes 0-99/1000`, or `bytes 0-99/*`.
        let range: String = headers["Content-Range"] ?? ""
        let words: [Substring] = range.split(whereSeparator: { !$0.isNumber })
        let numbers: [Int64?] = words.map { Int64($0) }
        start = numbers.count > 0 ? numbers[0] : nil
        last = numbers.count > 1 ? numbers[1] : nil
        total = numbers.count > 2 ? numbers[2] : nil
    }

    /// Whether it announces a part with just these bytes. That may be less than was asked for (RFC 9110, 15.3.7).
    func announces(_ bytes: Range<Int64>) -> Bool {
        guard status == 206, !bytes.isEmpty, let start, let last else { return false }
        return start == bytes.lowerBound && last == bytes.upperBound - 1
    }

    /// Pure.
    /// - Throws: `HubFault` for a web page in place of the file, another part of it, or another length than was promised.
    func check(_ file: WeightsFile, at range: Range<Int64>, of host: String) throws(HubFault) {
        let kind = (type ?? "").lowercased()
        let name = file.path.lowercased()
        if kind.hasPrefix("text/html"), !name.hasSuffix(".html"), !name.hasSuffix(".htm") {
            throw HubFault(
                kind: .wrong, message: "`\(host)` returned an HTML page instead of the file `\(file.path)`",
                hint: "check that this node can reach the hub: a proxy or a login page intercepts the request")
        }
        if status == 206, let total, total < file.sizeBytes { throw WeightsFetch.truncated(file, total) }
        if status == 206, let start, start != range.lowerBound {
            throw HubFault(
                kind: .wrong, message: "`\(host)` returned the wrong byte range of `\(file.path)`",
                isTransient: true)
        }
        let rest = status == 206 ? range.upperBound - range.lowerBound : file.sizeBytes
        guard let length, length != rest else { return }
        if length > 0, length < rest, announces(range.lowerBound..<(range.lowerBound + length)) { return }
        throw HubFault(
            kind: .wrong,
            message: "`\(host)` returned \(length) bytes of `\(file.path)`, but the hub's file list specifies \(rest)",
            hint: "try again later; the model may be corrupt on the hub")
    }
}
