// SPDX-License-Identifier: Apache-2.0
import Crypto
import Foundation
import Model
import SwiftASN1
import Synchronization
import TestSupport
import X509

@testable import WebRouting

/// A certificate authority on loopback with scripted faults, which a real one shows only under load. It checks no signatures.
final class FakeACMEServer: Sendable {
    struct Fault: Sendable {
        /// 0 closes the connection.
        var status: Int
        var type = "malformed"
        var retryAfter: Int?
        /// The request takes effect, and only its answer is lost.
        var takesEffect = false
    }

    struct State: Sendable {
        var port = 0
        /// By path. Each request uses up one.
        var faults: [String: [Fault]] = [:]
        /// How many more times a validated order is reported as `pending`.
        var lag = 0
        var hasAccount = false
        var isValidated = false
        var certificate: String?
        var issued = 0
        var requests: [(path: String, payload: String)] = []
    }

    let state: Mutex<State>

    init(_ state: State) { self.state = Mutex(state) }

    var directory: String { "http://127.0.0.1:\(state.withLock { $0.port })/directory" }

    func payloads(_ path: String) -> [String] {
        state.withLock { $0.requests.filter { $0.path == path }.map(\.payload) }
    }

    func start() async throws -> LoopbackServer {
        let server = try await LoopbackServer.start { bytes, _ in
            guard let request = LoopbackServer.request(&bytes) else { return [] }
            return self.state.withLock { Self.answer(request, &$0) }
        }
        state.withLock { $0.port = server.port }
        return server
    }

    private static func answer(_ request: LoopbackServer.Request, _ state: inout State) -> [LoopbackServer.Step] {
        let path = String(request.head[0].split(separator: " ")[1])
        let payload = String(decoding: field("payload", of: Data(request.body)), as: UTF8.self)
        state.requests.append((path, payload))
        let fault: Fault? = state.faults[path]?.isEmpty == false ? state.faults[path]?.removeFirst() : nil
        var (status, body, headers) = (200, "", "Replay-Nonce: n\(state.requests.count)\r\n")
        if fault?.takesEffect ?? true {
            do { (status, body) = try perform(path, payload, &state) } catch { (status, body) = (400, "\(error)") }
        }
        if let fault {
            guard fault.status != 0 else { return [.close] }
            (status, body) = (fault.status, problem(fault.type))
            if let seconds = fault.retryAfter { headers += "Retry-After: \(seconds)\r\n" }
        }
        headers += "Location: http://127.0.0.1:\(state.port)/\(path == "/new-order" ? "order" : "account")\r\n"
        let head = "HTTP/1.1 \(status) -\r\n\(headers)Content-Length: \(body.utf8.count)\r\nConnection: close\r\n\r\n"
        return [.say(head + body), .close]
    }

    private static func perform(_ path: String, _ payload: String, _ state: inout State) throws -> (Int, String) {
        let base = "http://127.0.0.1:\(state.port)"
        switch path {
        case "/directory":
            let urls =
                #""newNonce":"\#(base)/nonce","newAccount":"\#(base)/new-account","newOrder":"\#(base)/new-order""#
            return (200, #"{\#(urls),"renewalInfo":"\#(base)/renewal"}"#)
        case "/nonce", "/account": return (200, "")
        case "/new-account":
            if state.hasAccount { return (200, #"{"contact":["mailto:old@example.com"]}"#) }
            if payload.contains("onlyReturnExisting") { return (400, problem("accountDoesNotExist")) }
            state.hasAccount = true
            return (201, "{}")
        case "/challenge":
            if state.isValidated { return (400, problem("malformed")) }
            state.isValidated = true
            return (200, "{}")
        case "/authorization":
            let status = state.isValidated ? "valid" : "pending"
            let challenge = #"{"type":"http-01","url":"\#(base)/challenge","status":"\#(status)"}"#
            return (200, #"{"identifier":{"value":"a.example"},"status":"\#(status)","challenges":[\#(challenge)]}"#)
        case "/certificate": return (200, state.certificate ?? "")
        case "/renewal/a.b":
            return (200, #"{"suggestedWindow":{"start":"2026-01-02T00:00:00Z","end":"2026-01-03T00:00:00.5Z"}}"#)
        case "/new-order": state.certificate = nil
        case "/order": if state.isValidated { state.lag = max(0, state.lag - 1) }
        case "/finalize":
            guard state.isValidated, state.lag == 0, state.certificate == nil else {
                return (403, problem("orderNotReady"))
            }
            state.certificate = try sign(field("csr", of: Data(payload.utf8)))
            state.issued += 1
        default: return (404, problem("malformed"))
        }
        let status = state.certificate != nil ? "valid" : state.isValidated && state.lag == 0 ? "ready" : "pending"
        let urls = #""finalize":"\#(base)/finalize","certificate":"\#(base)/certificate""#
        return (200, #"{"status":"\#(status)","authorizations":["\#(base)/authorization"],\#(urls)}"#)
    }

    private static func problem(_ type: String) -> String {
        #"{"type":"urn:ietf:params:acme:error:\#(type)","detail":"\#(type)"}"#
    }

    /// A base64url field of a JSON object; empty if there is none.
    private static func field(_ name: String, of json: Data) -> Data {
        let text: String = (try? JSON.decodeExact([String: String].self, from: json))?[name] ?? ""
        let padding = String(repeating: "=", count: (4 - text.count % 4) % 4)
        return Data(base64Encoded: text.replacing("-", with: "+").replacing("_", with: "/") + padding) ?? Data()
    }

    private static func sign(_ request: Data) throws -> String {
        let key = try CertificateSigningRequest(derEncoded: Array(request)).publicKey
        return try certificate(for: key, serial: [1], keyIdentifier: [2]).serializeAsPEM().pemString
    }

    static func certificate(for key: Certificate.PublicKey, serial: [UInt8], keyIdentifier: [UInt8]) throws
        -> Certificate
    {
        try Certificate(
            version: .v3, serialNumber: Certificate.SerialNumber(bytes: serial), publicKey: key, notValidBefore: Date(),
            notValidAfter: Date() + 86_400, issuer: DistinguishedName { CommonName("fake") },
            subject: DistinguishedName {}, signatureAlgorithm: .ecdsaWithSHA256,
            extensions: Certificate.Extensions {
                SubjectAlternativeNames([.dnsName("a.example")])
                AuthorityKeyIdentifier(keyIdentifier: keyIdentifier[...])
            }, issuerPrivateKey: Certificate.PrivateKey(P256.Signing.PrivateKey()))
    }
}
