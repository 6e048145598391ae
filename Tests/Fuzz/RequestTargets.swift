// SPDX-License-Identifier: Apache-2.0
import APIModel
import Backend
import BaseText
import FeatureAPI
import FoundationEssentials
import HTTPTypes
import Logging
import Model
import NIOCore

import struct Store.APITokenRow
import struct Store.Act

@testable import HTTPAPI
@testable import Routes
@testable import SecretSources
@testable import WebRouting

/// The parts of an API request that have no target of their own.
extension FuzzTarget {
    static let requests: [FuzzTarget] = [
        FuzzTarget("api-request", kib: 64) { try fuzzRequest($0) },
        FuzzTarget("certificate", kib: 8) { try fuzzCertificate($0) },
    ]

    /// A request needs a node, but its parsers do not call it.
    private struct IdleNode: APINode {
        let appliedIndex: UInt64 = 0
        let leaderlessMilliseconds: Int64? = nil
        let page: PageSessions = PageSessions()

        func waitForFeatureLevel() async throws {}
        func readBarrier(_ consistency: ReadConsistency) async throws -> UInt64 { 0 }
        func apiToken(_ id: String) async throws -> APITokenRow? { nil }
        func tokenRotation(_ id: String) async throws -> TokenRotation? { nil }
        func node(named names: [String]) async throws -> String? { nil }
        func hasNode(named name: String) async throws -> Bool { false }
        func record(_ act: Act) {}
        func recordDurably(_ act: Act) async {}
    }

    private static let idleAPI: LocalAPI = LocalAPI(
        routes: RouteTable(routes: []), node: IdleNode(), metrics: APIMetrics(), logger: Logger(label: "fuzz"))

    private static func makeRequest(query: String, headers: HTTPFields) throws -> APIRequest {
        try APIRequest(id: "a", api: idleAPI, caller: Caller.root, names: ["name": "a"], query: query, headers: headers)
    }

    /// Decodes a body as a route does, with the explanation of its errors.
    static func helmRequest(_ body: String) throws -> HelmBegin {
        var request: APIRequest = try makeRequest(query: "", headers: HTTPFields())
        request.body = ByteBuffer(string: body)
        return try request.json(HelmBegin.self)
    }

    private static func fuzzRequest(_ input: Input) throws {
        if let begin = try? helmRequest(input[1]) {
            var release: HelmRelease = HelmRelease(ObjectKey(name: "a"))
            let time: Timestamp = Timestamp(milliseconds: 1_800_000_000_000)
            try? release.begin(begin, by: "a", restricted: true, sizeBytes: 1, now: time)
            try? release.end(HelmEnd(id: begin.id, failure: begin.failure), now: time)
            for id in begin.reclaimed ?? [] { _ = HelmObject(id: id) }
        }
        _ = try? CallerLimits(parsing: input[2])
        _ = try? ExternalPlace(input[5]).description
        checkSecretSources(at: input[6])

        var headers: HTTPFields = HTTPFields()
        headers[.ifMatch] = input[3]
        headers[.cookie] = input[4]
        _ = PageCookie.value(headers, named: idleAPI.node.page.cookieName)
        let request: APIRequest = try makeRequest(query: input[0], headers: headers)
        _ = try? request.condition()
        _ = try? request.values("label")
        _ = try? request.key("app")
        _ = try? request.logSelection()
        _ = EventPosition(request.query["after"] ?? "")?.description
    }

    /// For the target `password-file`. Its file cannot import `Routes`, which has another `ModelSchema`.
    static func readPlainPasswords(_ bytes: [UInt8]) { _ = try? PasswordHashes.users(in: SecretBytes(bytes)) }

    /// Each kind of source has its own rules for the URL.
    private static func checkSecretSources(at url: String) {
        let plain: SecretSourceRequest = SecretSourceRequest(kind: .url, url: url)
        var vault: SecretSourceRequest = SecretSourceRequest(kind: .vault, url: url, path: "secret/db")
        vault.field = "password"
        vault.credentials = Secret("token")
        var aws: SecretSourceRequest = SecretSourceRequest(kind: .aws, url: url, path: "db")
        aws.region = "eu-west-1"
        aws.credentials = Secret("id key")
        for request in [plain, vault, aws] {
            guard let source = try? SecretSource(request, by: Caller.root) else { continue }
            _ = (source.view, source.authority)
        }
    }

    private static let issueTime: Date = Date(timeIntervalSince1970: 1_800_000_000)

    /// The lines of a certificate, its authority and its private key.
    private static let issuedLines: [String] = {
        let text: String? = try? WebAuthority.make(now: issueTime).issue("example.com", now: issueTime).text
        return (text ?? "").splitBytes(at: "\n")
    }()

    /// Changes the certificate before it is encoded, so that mutations reach the code behind the PEM reader.
    private static func fuzzCertificate(_ input: Input) throws {
        let end: Int = try accepted(issuedLines.firstIndex(of: "-----END CERTIFICATE-----"))
        let last: Int = try accepted(issuedLines.lastIndex(of: "-----END CERTIFICATE-----"))
        let original: Data = try accepted(Data(base64Encoded: issuedLines[1..<end].joined()))
        var bytes: [UInt8] = [UInt8](original)
        for edit in input[1].splitBytes(at: ",") {
            let numbers: [UInt] = edit.splitBytes(at: "=").compactMap { (word: String) -> UInt? in UInt(word) }
            guard numbers.count == 2 else { continue }
            let place: Int = Int(numbers[0] % UInt(bytes.count))
            bytes[place] = UInt8(truncatingIfNeeded: numbers[1])
        }
        let encoded: [UInt8] = [UInt8](Data(bytes).base64EncodedString().utf8)
        var lines: [String] = [issuedLines[0]]
        for start in stride(from: 0, to: encoded.count, by: 64) {
            lines.append(String(decoding: encoded[start...].prefix(64), as: UTF8.self))
        }
        lines.append(issuedLines[end])

        var text: String = input[0].replacingBytes("@certificate", with: lines.joined(separator: "\n"))
        text = text.replacingBytes("@authority", with: issuedLines[(end + 1)...last].joined(separator: "\n"))
        text = text.replacingBytes("@key", with: issuedLines[(last + 1)...].joined(separator: "\n"))
        let secret: String = String(decoding: text.utf8.prefix(Validation.secretBytesMax), as: UTF8.self)
        _ = try KeyPair(secret, for: "example.com").fault(at: issueTime)
    }
}
