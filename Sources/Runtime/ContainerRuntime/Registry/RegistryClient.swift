// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import FoundationEssentials
internal import Glibc
internal import HTTPClient
internal import Model
internal import Synchronization

/// Asks registries for manifests and blobs (OCI distribution spec 1.1).
///
/// Mirrors are asked first, then the registry itself. Whatever comes is checked against its digest. Server errors and broken
/// connections are tried again, blobs from where they broke off.
final class RegistryClient: Sendable {
    typealias Source = RegistrySettings.Source

    struct Fetched: Sendable {
        var descriptor: Descriptor
        var bytes: [UInt8]
    }

    /// A longer wish of a registry ends the attempts.
    private static let waitSecondsMax = 20

    let sources: RegistrySources
    let gate: RegistryGate
    let documents: DocumentCache = DocumentCache()

    /// - Parameter certificates: where Docker keeps authorities of registries.
    init(
        http: HTTPClient, settings: RegistrySettings = RegistrySettings(), certificates: String = "/etc/docker/certs.d"
    ) {
        sources = RegistrySources(http: http, settings: settings, certificates: certificates)
        gate = RegistryGate(sources: sources)
    }

    func useLogins(_ source: @escaping LoginSource) { gate.useLogins(source) }

    /// The digest behind a tag, without fetching the manifest where the registry allows that.
    func digest(of reference: ImageReference, attempts: Int = 2) async throws(ImageError) -> String {
        if let digest = reference.digest { return digest }
        let key = reference.manifestKey
        return try await ask(for: reference, attempts: attempts) {
            (source: Source) async throws(ImageError) -> String in
            let head = try await self.answer("HEAD", "manifests/\(key)", of: reference, at: source)
            if head.isSuccess, let digest = head.headers["Docker-Content-Digest"], Digest.isValid(digest) {
                return digest
            }
            // Some registries answer HEAD badly; what GET says counts.
            return try await self.manifest(of: reference, key: key, at: source).descriptor.digest
        }
    }

    /// A manifest or index, checked against `key` when that is a digest.
    func manifest(
        of reference: ImageReference, key: String, attempts: Int = 4
    ) async throws(ImageError) -> Fetched {
        try await ask(for: reference, attempts: attempts) { (source: Source) async throws(ImageError) -> Fetched in
            try await self.manifest(of: reference, key: key, at: source)
        }
    }

    private func manifest(
        of reference: ImageReference, key: String, at source: Source
    ) async throws(ImageError) -> Fetched {
        let response = try await answer(
            "GET", "manifests/\(key)", of: reference, at: source, bytesMax: ImageLimits.manifestBytesMax)
        guard response.isSuccess else {
            throw refusal(response, "manifest \(key)", reference, source, RegistryVisitor())
        }
        let digest = Digest.of(response.body)
        let promised = Digest.isValid(key) ? key : response.headers["Docker-Content-Digest"] ?? digest
        guard digest == promised else {
            throw ImageError(
                .digestMismatch,
                "registry \(source.host) sent a manifest of \(reference) with digest \(digest) "
                    + "instead of \(promised)",
                hint: "do not trust this image: the registry or a proxy in front of it is faulty")
        }
        let type = try Self.mediaType(of: response.body, header: response.headers["Content-Type"], reference)
        let fetched = Fetched(
            descriptor: Descriptor(mediaType: type, digest: digest, size: Int64(response.body.count)),
            bytes: response.body)
        documents.add(fetched, of: reference)
        return fetched
    }

    /// A small blob as a whole.
    func blob(_ descriptor: Descriptor, of reference: ImageReference, bytesMax: Int) async throws(ImageError) -> [UInt8]
    {
        guard descriptor.size >= 0, descriptor.size <= bytesMax else {
            throw ImageError(
                .imageInvalid,
                "blob \(descriptor.digest) of \(reference) declares a size of \(descriptor.size) bytes; the limit is "
                    + "\(bytesMax)")
        }
        let collected = Mutex<[UInt8]>([])
        try await blob(descriptor, of: reference) { bytes throws(ImageError) in collected.withLock { $0 += bytes } }
        return collected.withLock { $0 }
    }

    /// Streams a blob; returns when size and digest were right. `consume` must make its effects final only after that.
    /// - Parameters:
    ///   - start: the bytes that the caller has already. If there are any, the caller must check the digest.
    ///   - consume: gets the bytes in order, each once, whatever breaks off in between. It gets empty pieces while a
    ///     server that ignores `Range` repeats earlier bytes.
    func blob(
        _ descriptor: Descriptor,
        of reference: ImageReference,
        from start: Int64 = 0,
        consume: (_ bytes: [UInt8]) async throws(ImageError) -> Void
    ) async throws(ImageError) {
        var hash = SHA256()
        var offset: Int64 = start
        var failures = 0
        // Those that gave a part of it.
        var mirrors: Set<Source> = []
        repeat {
            let before = offset
            let (stream, source) = try await open("blobs/\(descriptor.digest)", of: reference, from: offset)
            if source.isMirror { mirrors.insert(source) }
            var skip = offset - Self.firstByte(of: stream, asked: offset)
            var iterator = stream.body.makeAsyncIterator()
            while offset <= descriptor.size {
                let next: [UInt8]?
                do throws(HTTPError) { next = try await iterator.next() } catch {
                    guard error.isTransient else { throw self.unreachable(error, reference, source) }
                    if source.isMirror { sources.rest(source) }
                    // Progress earns new tries: only a connection that gives nothing several times running is given up.
                    failures = offset > before ? 1 : failures + 1
                    guard failures < 4 else { throw self.unreachable(error, reference, source) }
                    try await Self.pause(failures)
                    break
                }
                guard var bytes = next else {
                    guard offset == descriptor.size else { throw wrongSize(offset, descriptor, reference, mirrors) }
                    break
                }
                if skip > 0 {
                    let dropped = Int(min(skip, Int64(bytes.count)))
                    bytes.removeFirst(dropped)
                    skip -= Int64(dropped)
                }
                offset += Int64(bytes.count)
                guard offset <= descriptor.size else { throw wrongSize(offset, descriptor, reference, mirrors) }
                hash.update(data: bytes)
                try await consume(bytes)
            }
        } while offset < descriptor.size
        let digest = Digest.text(hash.finalize())
        guard start > 0 || digest == descriptor.digest else {
            throw damaged(mirrors, reference)
                ?? ImageError(
                    .digestMismatch,
                    "registry \(reference.registry) sent a blob of \(reference) with digest \(digest) instead of "
                        + descriptor.digest,
                    hint: "the image or the registry's storage is corrupt; push the image again")
        }
    }

    /// A server that ignores `Range` starts at 0, and a cache may start at one of its own blocks.
    private static func firstByte(of stream: HTTPStream, asked offset: Int64) -> Int64 {
        guard stream.status == 206 else { return 0 }
        let digits = stream.headers["Content-Range"]?.drop { !$0.isNumber }.prefix { $0.isNumber }
        return digits.flatMap { Int64($0) } ?? offset
    }

    /// What a mirror had part in is asked for once more, without it.
    private func damaged(_ mirrors: Set<Source>, _ reference: ImageReference) -> ImageError? {
        guard !mirrors.isEmpty else { return nil }
        for mirror in mirrors { sources.rest(mirror) }
        let names = mirrors.map(\.host).sorted().joined(separator: ", ")
        return ImageError(
            .registryUnreachable, "mirror \(names) sent a corrupt blob of \(reference)",
            hint: "the mirror is skipped for a while", isTransient: true)
    }

    private func wrongSize(
        _ got: Int64, _ descriptor: Descriptor, _ reference: ImageReference, _ mirrors: Set<Source>
    ) -> ImageError {
        damaged(mirrors, reference)
            ?? ImageError(
                .digestMismatch,
                "registry \(reference.registry) sent \(got) bytes or more for blob \(descriptor.digest) of "
                    + "\(reference); the manifest specifies \(descriptor.size)",
                hint: "the image or the registry's storage is corrupt; push the image again")
    }

    // MARK: Logins

    /// Shows a login to its registry, and to no mirror.
    /// - Throws: `registryDenied` when it is not taken.
    func check(_ login: RegistryLogin, for registry: String) async throws(ImageError) {
        let source = sources.settings.source(of: registry)
        let way = try await sources.way(to: source)
        let http = sources.client(for: source)
        let (isTaken, answer) = try await gate.takes(login, source, way) {
            (authorization: Secret?) async throws(ImageError) -> HTTPResponse in
            var request = HTTPRequest(
                url: "\(way.base)/v2/", limits: Self.limits(way, bytesMax: 64 << 10), trust: way.trust)
            request.headers["Authorization"] = authorization?.text
            do throws(HTTPError) { return try await http.send(request) } catch {
                self.sources.forget(source)
                var unreachable = ImageError(
                    .registryUnreachable, "cannot reach registry \(source.host): \(error.message)", hint: error.hint,
                    isTransient: error.isTransient)
                unreachable.isHostUnknown = error.isHostUnknown
                throw unreachable
            }
        }
        if isTaken == false {
            throw ImageError(
                .registryDenied, "registry \(source.host) rejected the credentials of `\(login.username)`",
                hint:
                    "check the user name and password; with two-factor authentication, use an access token as the "
                    + "password")
        }
        guard answer.isSuccess else {
            throw ImageError(
                .registryUnreachable,
                "\(source.host) does not respond like an image registry (status \(answer.status))",
                hint: "check the host name and port; the login was not saved", isTransient: answer.status >= 500)
        }
    }

    // MARK: Requests

    /// Asks the mirrors, each once, then the registry.
    private func ask<Value>(
        for reference: ImageReference, attempts: Int, _ work: (Source) async throws(ImageError) -> Value
    ) async throws(ImageError) -> Value {
        var faults: [String] = []
        for mirror in sources.mirrors(of: reference.registry) {
            do throws(ImageError) { return try await work(mirror) } catch {
                // The registry has the last word, also on what does not exist. One that used up the time is left alone, too.
                if error.isTransient || Task.isCancelled { sources.rest(mirror) }
                faults.append("mirror \(mirror.host): \(error.reason.message)")
            }
        }
        let own = sources.settings.source(of: reference.scopedRegistry)
        var attempt = 1
        while true {
            do throws(ImageError) { return try await work(own) } catch {
                guard error.isTransient, attempt < attempts, (error.retryAfterSeconds ?? 0) <= Self.waitSecondsMax
                else {
                    var error = error
                    if error.isTransient, !faults.isEmpty {
                        error.reason.message += " (\(faults.joined(separator: "; ")))"
                    }
                    throw error
                }
                try await Self.pause(attempt, after: error.retryAfterSeconds)
            }
            attempt += 1
        }
    }

    /// One answer of one source, also one that is no success but says nothing final.
    private func answer(
        _ method: String, _ path: String, of reference: ImageReference, at source: Source, bytesMax: Int = 64 << 10
    ) async throws(ImageError) -> HTTPResponse {
        let way = try await sources.way(to: source)
        let http = sources.client(for: source)
        let (response, visitor) = try await gate.enter(source, way, reference.repository) {
            (authorization: Secret?) async throws(ImageError) -> HTTPResponse in
            let request = Self.request(method, path, of: reference, way, authorization, bytesMax: bytesMax)
            do throws(HTTPError) { return try await http.send(request) } catch {
                throw self.unreachable(error, reference, source)
            }
        }
        guard response.status < 500, ![401, 403, 404, 429].contains(response.status) else {
            throw refusal(response, path, reference, source, visitor)
        }
        return response
    }

    /// Opens a download; its status is 200 or 206.
    private func open(
        _ path: String, of reference: ImageReference, from offset: Int64
    ) async throws(ImageError) -> (HTTPStream, Source) {
        try await ask(for: reference, attempts: 4) {
            (source: Source) async throws(ImageError) -> (HTTPStream, Source) in
            let http = self.sources.client(for: source)
            let way = try await self.sources.way(to: source)
            let (stream, visitor) = try await self.gate.enter(source, way, reference.repository) {
                (authorization: Secret?) async throws(ImageError) -> HTTPStream in
                var request = Self.request("GET", path, of: reference, way, authorization, bytesMax: 64 << 10)
                request.limits.total = nil
                if offset > 0 { request.headers["Range"] = "bytes=\(offset)-" }
                do throws(HTTPError) {
                    let stream = try await http.stream(request)
                    let isLate = Self.firstByte(of: stream, asked: offset) > offset
                    // The gate answers 401 with a new token, and 429 asks for fewer requests.
                    let isRejected: Bool = ![200, 206, 401, 429].contains(stream.status)
                    guard offset > 0, isLate || isRejected else { return stream }
                    // Servers and CDNs reject a range with all kinds of statuses.
                    request.headers["Range"] = nil
                    return try await http.stream(request)
                } catch { throw self.unreachable(error, reference, source) }
            }
            if stream.status == 200 || stream.status == 206 { return (stream, source) }
            var answer = HTTPResponse(status: stream.status, headers: stream.headers, body: [], url: stream.url)
            do throws(HTTPError) { answer.body = try await stream.body.collect(bytesMax: 64 << 10) } catch {
                throw self.unreachable(error, reference, source)
            }
            throw self.refusal(answer, path, reference, source, visitor)
        }
    }

    private static func request(
        _ method: String, _ path: String, of reference: ImageReference, _ way: RegistrySources.Way,
        _ authorization: Secret?, bytesMax: Int
    ) -> HTTPRequest {
        var headers: HTTPHeaders = [:]
        if path.hasPrefix("manifests/") { headers["Accept"] = MediaType.manifests.joined(separator: ", ") }
        if let authorization { headers["Authorization"] = authorization.text }
        return HTTPRequest(
            method: method, url: "\(way.base)/v2/\(reference.repository)/\(path)", headers: headers,
            limits: limits(way, bytesMax: bytesMax), trust: way.trust)
    }

    static func limits(_ way: RegistrySources.Way, bytesMax: Int) -> HTTPLimits {
        // Connecting has its own limit, which says more.
        var limits = HTTPLimits(connect: way.connect, stall: way.connect + .seconds(10), bodyBytesMax: bytesMax)
        // Each piece of a layer is copied several times. From 1 MiB on, malloc maps new pages for every copy.
        limits.bufferBytesMax = 256 << 10
        return limits
    }

    // MARK: Errors

    func refusal(
        _ response: HTTPResponse, _ what: String, _ reference: ImageReference, _ source: Source,
        _ visitor: RegistryVisitor, isPush: Bool = false
    ) -> ImageError {
        struct Answer: Decodable {
            struct Item: Decodable {
                var code: String?
                var message: String?
            }
            var errors: [Item]?
        }
        let answer = try? JSON.decode(Answer.self, from: Data(response.body))
        let item = answer?.errors?.first
        let retryAfter = response.headers["Retry-After"].flatMap { RetryAfter.seconds($0, now: Self.now()) }
        let refusal = RegistryRefusal(
            registry: reference.registry, mirror: source.isMirror ? source.host : nil, status: response.status,
            said: [item?.code, item?.message].compactMap { $0 }.joined(separator: ": "),
            retryAfterSeconds: retryAfter, visitor: visitor)
        return isPush ? refusal.pushError(what, of: reference) : refusal.error(what, of: reference)
    }

    func unreachable(_ error: HTTPError, _ reference: ImageReference, _ source: Source) -> ImageError {
        // Perhaps it is reached in another way by now.
        sources.forget(source)
        let name = source.isMirror ? "mirror \(source.host)" : "registry \(reference.registry)"
        if error.code == .tooLarge { return ImageError(.imageInvalid, "\(name): \(error.message)") }
        var hint = error.hint
        if error.code == .tls {
            hint =
                "if the registry uses a private CA, specify its certificate: hivemind daemon --registry-ca "
                + "\(source.host)=FILE"
        }
        var unreachable = ImageError(
            .registryUnreachable, "cannot reach \(name) for \(reference): \(error.message)", hint: hint,
            isTransient: error.isTransient)
        unreachable.isHostUnknown = error.isHostUnknown && !source.isMirror
        return unreachable
    }

    /// 0.2 s, doubling, at most 3 s, or as long as the registry wishes.
    static func pause(_ attempt: Int, after wish: Int? = nil) async throws(ImageError) {
        let own = min(3000, 200 << min(attempt, 5))
        let wished = min(max(wish ?? 0, 0), waitSecondsMax) * 1000
        do { try await Task.sleep(for: .milliseconds(max(own, wished))) } catch {
            throw ImageError(.registryUnreachable, "the pull was cancelled")
        }
    }

    /// By the clock of the machine, as dates of servers are.
    static func now() -> Timestamp {
        var seconds = time_t()
        time(&seconds)
        return Timestamp(milliseconds: Int64(seconds) * 1000)
    }

    private static func mediaType(
        of body: [UInt8], header: String?, _ reference: ImageReference
    ) throws(ImageError) -> String {
        struct Kind: Decodable { var mediaType: String? }
        let inside = (try? JSON.decode(Kind.self, from: Data(body)))?.mediaType
        let outside = header.map { String($0.prefix { $0 != ";" && $0 != " " }) }
        for type in [inside, outside] {
            if let type, MediaType.manifests.contains(type) { return type }
        }
        throw ImageError(
            .imageInvalid, "\(reference) has an unsupported manifest type `\(inside ?? outside ?? "unknown")`",
            hint: "rebuild the image with an up-to-date tool: only OCI and Docker schema 2 are supported")
    }
}
