// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HTTPClient
internal import HopsFiles
internal import HopsModel

/// Lists container images: a registry, or Hivemind.
public protocol ImageCatalog {
    func images() throws -> [String]
    /// Throws if there is no such image.
    func tags(of image: String) throws -> [String]
}

/// A registry with the OCI distribution API. It gets credentials only after it has requested them.
public final class ImageRegistry: ImageCatalog {
    private var http: ServiceHTTP
    private let basicAuthorization: String?

    public init(_ address: ServiceAddress) throws {
        http = try ServiceHTTP(address)
        basicAuthorization = address.token == nil ? http.headers["Authorization"] : nil
        if address.token == nil { http.headers["Authorization"] = nil }
    }

    public func images() throws -> [String] { try names("repositories", at: "/v2/_catalog") }

    public func tags(of image: String) throws -> [String] {
        let ownPrefix = ServiceURL.address(host: http.address.host, port: http.address.port) + "/"
        let name = image.hasBytePrefix(ownPrefix) ? String(image.dropFirst(ownPrefix.count)) : image
        let parts = name.splitBytes(at: "/", omittingEmpty: false)
        guard name.utf8.count <= 255, name.utf8.allSatisfy("abcdefghijklmnopqrstuvwxyz0123456789._-/".utf8.contains),
            !parts.isEmpty, parts.allSatisfy({ $0.first?.isLetter == true || $0.first?.isNumber == true })
        else {
            throw HopsError(
                .invalid, "invalid image name `\(image)`", hint: "give a name such as team/app, without host and tag")
        }
        do { return try names("tags", at: "/v2/\(name)/tags/list") } catch let error as HopsError
            where error.code == .notFound
        {
            throw HopsError(
                .notFound, "\(http.address.subject) has no image `\(name)`",
                hint: "list images with `hops registry images`")
        }
    }

    fileprivate func ping() throws { _ = try http.json(of: get("/v2/")) }

    private func names(_ key: String, at path: String) throws -> [String] {
        var (names, bytes) = (Set<String>(), 0)
        try http.paging(from: path) { location in
            let response = try get(location)
            guard let page = try http.json(of: response)[key], page.isNull || page.list?.count == page.texts.count
            else { throw http.unexpected() }
            names.formUnion(page.texts)
            bytes += response.body.count
            guard bytes <= http.bodyBytesMax else { throw http.unexpected("a list without an end") }
            guard let next = response.headers.all("Link").compactMap(nextLink).first else { return nil }
            // Only the query is used, so that a link cannot direct the credentials to another host.
            guard let query = next.cut(at: "?").tail else {
                throw http.unexpected("a link to the next page that has no query")
            }
            return path + "?" + query
        }
        return names.sorted()
    }

    /// Answers one challenge for each request, because a token has a scope and expires.
    private func get(_ location: String) throws -> HTTPResponse {
        let response = try http.send("GET", location)
        guard response.status == 401, http.address.token == nil else { return response }
        if let challenge = response.headers.all("WWW-Authenticate").compactMap(bearerChallenge).first {
            http.headers["Authorization"] = "Bearer " + (try token(for: challenge))
        } else if let basicAuthorization {
            http.headers["Authorization"] = basicAuthorization
        } else {
            return response
        }
        return try http.send("GET", location)
    }

    private func token(for challenge: [String: String]) throws -> String {
        let registry = http.address
        guard let text = challenge["realm"], let realm = try? ServiceURL(parsing: text, of: "realm"),
            let defaultPort: UInt16 = ["http": 80, "https": 443][realm.scheme]
        else { throw http.unexpected("a challenge without the URL of its token service") }
        let (port, isSameHost) = (realm.port ?? defaultPort, realm.host.lowercased() == registry.host.lowercased())
        var address = isSameHost && port == registry.port ? registry : registry.sibling(host: realm.host, port: port)
        (address.scheme, address.path, address.foundBy) = (realm.scheme, "", "the registry's challenge")
        // Only a registry that TLS has authenticated may name another host, and the password must stay encrypted.
        guard basicAuthorization == nil || (registry.scheme == "https" ? realm.scheme == "https" : isSameHost) else {
            throw HopsError(
                .denied, "\(registry.subject) wants the password to be sent to \(address); hops did not send it",
                hint: "use https for the registry and its token service, or set HOPS_REGISTRY_TOKEN")
        }
        let service = try ServiceHTTP(address)
        let path = realm.path.splitBytes(at: "/", omittingEmpty: false).map(ServiceHTTP.segment).joined(separator: "/")
        var query: ServiceHTTP.Query = realm.parameters.map { ($0.name, $0.value) }
        query.append(("service", challenge["service"]))
        for scope in challenge["scope"]?.splitBytes(at: " ") ?? [] { query.append(("scope", scope)) }
        let reply = try service.json("GET", "/" + path, query: query)
        guard let token = reply["token"]?.text ?? reply["access_token"]?.text else {
            throw service.unexpected("no token")
        }
        return token
    }
}

public let probeRegistry: ServiceProbe = { address in
    try ImageRegistry(address).ping()
    return nil
}
