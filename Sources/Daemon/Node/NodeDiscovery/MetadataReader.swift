// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import FoundationEssentials
internal import HTTPClient
internal import Model

/// Reads a machine's zone and region from the metadata service that an admin has configured.
struct MetadataReader: Sendable {
    private struct Document: Decodable {
        var zone: String?
        var region: String?
        var location: String?
        var availabilityZone: String?
    }

    private static let limits: HTTPLimits = HTTPLimits(
        connect: .seconds(2), total: .seconds(3), stall: .seconds(3), bodyBytesMax: 256 << 10)

    private let source: MetadataSource
    /// It uses no proxy, which would report its own zone.
    private let client: HTTPClient = HTTPClient()

    init(_ source: MetadataSource) { self.source = source }

    /// Every viewer sees the URL, so it may not have a password or a query.
    static func check(_ source: MetadataSource) throws {
        let url: String = source.url
        let rest: Substring? = ["http://", "https://"].first { url.hasPrefix($0) }.map { url.dropFirst($0.count) }
        guard let rest, let first = rest.first, first != "/", first != ":", url.utf8.count <= 500,
            rest.utf8.allSatisfy({ (33..<127).contains($0) && !"@?#\\".utf8.contains($0) })
        else {
            throw Problem(
                .badRequest, "invalid metadata URL",
                hint: "use http://ADDRESS or https://ADDRESS, without a user, a password or a query")
        }
    }

    /// - Returns: the labels `zone` and `region`, or one of them.
    func labels() async throws -> [String: String] {
        let found: Document = try await read()
        var labels: [String: String] = [:]
        if let zone = found.zone, !zone.isEmpty { labels["zone"] = zone }
        if let region = found.region, !region.isEmpty { labels["region"] = region }
        guard !labels.isEmpty else { throw Problem(.notFound, "the metadata service reports no zone and no region") }
        do { try Validation.node(NodePatch(labels: labels)) } catch {
            // The answer may be any document of the server, so the error does not quote it.
            throw Problem(.badRequest, "the zone or region from the metadata service is not a valid label value")
        }
        return labels
    }

    private func read() async throws -> Document {
        switch source.format {
        case .aws:
            // IMDSv2. A service that has only version 1 rejects this request and needs no token.
            let session: HTTPResponse = try await send(
                "PUT", "/latest/api/token", ["X-aws-ec2-metadata-token-ttl-seconds": "60"])
            let token: String = Self.trimmed(session.body)
            let isToken: Bool = session.status == 200 && token.utf8.allSatisfy { (33..<127).contains($0) }
            let headers: HTTPHeaders = isToken ? ["X-aws-ec2-metadata-token": token] : [:]
            return Document(
                zone: try await text("/latest/meta-data/placement/availability-zone", headers),
                region: try await text("/latest/meta-data/placement/region", headers))
        case .gcp:
            // The answer is projects/123/zones/europe-west3-a.
            let path: String = try await text("/computeMetadata/v1/instance/zone", ["Metadata-Flavor": "Google"])
            let zone: String = String(path.split(separator: "/").last ?? "")
            return Document(zone: zone, region: zone.split(separator: "-").dropLast().joined(separator: "-"))
        case .azure:
            let found: Document = try await json(
                "/metadata/instance/compute?api-version=2021-02-01", ["Metadata": "true"])
            // Azure numbers the zones within each region.
            guard let region = found.location, let zone = found.zone, !zone.isEmpty else {
                return Document(region: found.location)
            }
            return Document(zone: "\(region)-\(zone)", region: region)
        case .hetzner:
            return Document(
                zone: try await text("/hetzner/v1/metadata/availability-zone"),
                region: try await text("/hetzner/v1/metadata/region"))
        case .digitalocean: return Document(region: try await text("/metadata/v1/region"))
        case .openstack: return Document(zone: try await json("/openstack/latest/meta_data.json").availabilityZone)
        case .json: return try await json("")
        }
    }

    private func json(_ path: String, _ headers: HTTPHeaders = [:]) async throws -> Document {
        let body: String = try await text(path, headers)
        do { return try JSON.decode(Document.self, from: Data(body.utf8)) } catch {
            throw Problem(.badRequest, "the metadata service's answer is not in the format \(source.format.rawValue)")
        }
    }

    private func text(_ path: String, _ headers: HTTPHeaders = [:]) async throws -> String {
        let reply: HTTPResponse = try await send("GET", path, headers)
        guard reply.status == 200 else {
            throw Problem(.notFound, "the metadata service responded to \(url(path)) with status \(reply.status)")
        }
        return Self.trimmed(reply.body)
    }

    private func send(_ method: String, _ path: String, _ headers: HTTPHeaders) async throws -> HTTPResponse {
        let request: HTTPRequest = HTTPRequest(
            method: method, url: url(path), headers: headers, body: method == "PUT" ? .bytes([]) : .none,
            limits: Self.limits, followsRedirects: false)
        do throws(HTTPError) { return try await client.send(request) } catch {
            throw Problem(.busy, "cannot read the metadata service: \(error.message)")
        }
    }

    private func url(_ path: String) -> String {
        !path.isEmpty && source.url.hasSuffix("/") ? String(source.url.dropLast()) + path : source.url + path
    }

    private static func trimmed(_ bytes: [UInt8]) -> String {
        var rest: ArraySlice<UInt8> = bytes.drop { $0 <= 32 }
        while let last = rest.last, last <= 32 { rest.removeLast() }
        return String(decoding: rest, as: UTF8.self)
    }
}
