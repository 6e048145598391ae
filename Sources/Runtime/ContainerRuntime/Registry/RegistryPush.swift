// SPDX-License-Identifier: Apache-2.0
internal import HTTPClient
internal import Model

/// Gives registries what they lack (OCI distribution spec 1.1), as Docker does it: an upload is begun, its bytes follow in one
/// request, and their digest ends it. Mirrors are not asked.
extension RegistryClient {
    private static let attemptsMax = 4

    /// - Parameters:
    ///   - source: as what the image is known here; of the same registry, it may have the blob there already.
    ///   - next: the bytes from an offset on. After a failure it begins anew.
    /// - Returns: false when the registry had it.
    func push(
        _ blob: Descriptor, of source: ImageReference, to reference: ImageReference,
        next: @escaping @Sendable (_ offset: Int64) async throws -> [UInt8]
    ) async throws -> Bool {
        try await persisting { [self] in
            let known = try await tell("HEAD", "blobs/\(blob.digest)", reference)
            if known.answer.isSuccess { return false }
            // 404 and, from some that hide what others have, 401: the next request says whether it may be pushed.
            var path = "blobs/uploads/"
            if source.registry == reference.registry, source.repository != reference.repository {
                path += "?mount=\(blob.digest)&from=\(source.repository)"
            }
            let begun = try await tell("POST", path, reference)
            if begun.answer.status == 201 { return false }
            let base = begun.answer.url.prefixOfHost
            let place = try place(begun, "an upload", reference, base: base)
            let pipe = try UploadPipe(sizeBytes: blob.size, next: next)
            let sent: Told
            do {
                sent = try await tell("PATCH", to: place, reference, body: .file(path: pipe.path))
            } catch {
                throw await pipe.end() ?? error
            }
            if let fault = await pipe.end() { throw fault }
            let asked = place.isOwnHost ? nil : place.url.prefixOfHost
            let end = try self.place(sent, "blob \(blob.digest)", reference, base: base, asked: asked)
            let finished = UploadPlace(url: end.finished(blob.digest), isOwnHost: end.isOwnHost)
            try check(try await tell("PUT", to: finished, reference), "blob \(blob.digest)", reference)
            return true
        }
    }

    /// Under the tag of `reference`.
    func push(manifest: [UInt8], _ descriptor: Descriptor, to reference: ImageReference) async throws {
        try await persisting { [self] in
            let told = try await tell(
                "PUT", "manifests/\(reference.manifestKey)", reference, type: descriptor.mediaType,
                body: .bytes(manifest))
            try check(told, "the manifest", reference)
        }
    }

    // MARK: Requests

    private typealias Told = (answer: HTTPResponse, visitor: RegistryVisitor)

    private func persisting<Value>(_ work: () async throws -> Value) async throws -> Value {
        var attempt = 1
        while true {
            do { return try await work() } catch let error as ImageError
                where error.isTransient && attempt < Self.attemptsMax && !Task.isCancelled
            {
                try await Self.pause(attempt, after: error.retryAfterSeconds)
            }
            attempt += 1
        }
    }

    private func tell(
        _ method: String, _ path: String, _ reference: ImageReference, type: String? = nil,
        body: HTTPRequest.Body = .none
    ) async throws(ImageError) -> Told {
        let way = try await sources.way(to: sources.settings.source(of: reference.scopedRegistry))
        let place = UploadPlace(url: "\(way.base)/v2/\(reference.repository)/\(path)", isOwnHost: true)
        return try await tell(method, to: place, reference, type: type, body: body)
    }

    private func tell(
        _ method: String, to place: UploadPlace, _ reference: ImageReference, type: String? = nil,
        body: HTTPRequest.Body = .none
    ) async throws(ImageError) -> Told {
        let source = sources.settings.source(of: reference.scopedRegistry)
        let way = try await sources.way(to: source)
        let http = sources.client(for: source)
        var request = HTTPRequest(
            method: method, url: place.url, body: body, limits: Self.limits(way, bytesMax: 64 << 10),
            trust: place.isOwnHost ? way.trust : .system)
        request.headers["Content-Type"] = type ?? "application/octet-stream"
        // What is sent goes where it was meant to go; a blob that is there may be somewhere else.
        request.followsRedirects = method == "HEAD"
        // As long as it takes, while bytes go.
        if case .file = body { request.limits.total = nil }
        guard place.isOwnHost else {
            // Whatever it asks for: a login for the registry is neither for it nor for who it says gives out tokens.
            do throws(HTTPError) { return (try await http.send(request), RegistryVisitor()) } catch {
                throw unreachable(error, reference, source)
            }
        }
        let prepared = request
        let (answer, visitor) = try await gate.enter(source, way, reference.repository, actions: "pull,push") {
            (authorization: Secret?) async throws(ImageError) -> HTTPResponse in
            var request = prepared
            request.headers["Authorization"] = authorization?.text
            do throws(HTTPError) { return try await http.send(request) } catch {
                throw self.unreachable(error, reference, source)
            }
        }
        return (answer, visitor)
    }

    /// See `UploadPlace`.
    private func place(
        _ told: Told, _ what: String, _ reference: ImageReference, base: String, asked: String? = nil
    ) throws(ImageError) -> UploadPlace {
        try check(told, what, reference)
        guard let location = told.answer.headers["Location"],
            let place = UploadPlace(location, base: base, asked: asked)
        else {
            throw ImageError(
                .registryUnreachable, "registry \(reference.registry) returned no upload location for \(what)",
                hint: "check that the registry accepts pushes")
        }
        return place
    }

    private func check(_ told: Told, _ what: String, _ reference: ImageReference) throws(ImageError) {
        guard !told.answer.isSuccess else { return }
        let source = sources.settings.source(of: reference.scopedRegistry)
        throw refusal(told.answer, what, reference, source, told.visitor, isPush: true)
    }
}

extension String {
    /// `https://host:port` of an address.
    fileprivate var prefixOfHost: String {
        guard let slashes = firstRange(of: "//") else { return self }
        return String(self[..<(self[slashes.upperBound...].firstIndex(of: "/") ?? endIndex)])
    }
}
