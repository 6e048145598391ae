// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import HTTPClient
internal import Model
internal import Orchestrator

/// A web service that changes what a name server says, as lego's provider `httpreq` asks it.
struct DNSHook: Sendable {
    enum Action: String, Sendable { case present, cleanup }

    /// Nil if the nodes serve the zone. They publish the proof that `note` stores.
    let address: String?
    let http: HTTPClient
    /// Until all name servers of a domain have what was changed.
    var pause = Duration.seconds(10)
    /// `user:password`, or a token.
    var login: SecretBytes?
    /// Keeps what a name server is to show, so that it is taken away also when this daemon ends before; nil once that is done.
    var note: @Sendable (String?) async throws -> Void = { _ in }

    static func name(of domain: String) -> String { CertificatePlan.challengeName(of: domain) + "." }

    private struct Record: Encodable {
        var fqdn: String
        var value: String
    }

    /// What cannot be taken away now stays noted.
    func withdraw(_ name: String, _ value: String) async {
        guard (try? await call(.cleanup, name, value)) != nil else { return }
        try? await note(nil)
    }

    /// - Parameter name: with a dot at its end.
    /// - Throws: `ACMEClient.Fault`.
    func call(_ action: Action, _ name: String, _ value: String) async throws {
        guard let address else { return }
        var headers: HTTPHeaders = ["Content-Type": "application/json"]
        if let login {
            var text = String(decoding: login.bytes, as: UTF8.self)
            while text.last?.isNewline == true { text.removeLast() }
            headers["Authorization"] =
                text.utf8.contains(UInt8(ascii: ":"))
                ? "Basic \(Data(text.utf8).base64EncodedString())" : "Bearer \(text)"
        }
        let base = address.hasSuffix("/") ? String(address.dropLast()) : address
        var request = HTTPRequest(
            method: "POST", url: "\(base)/\(action.rawValue)", headers: headers,
            body: .bytes(Array(try JSON.encodeExact(Record(fqdn: name, value: value)))))
        request.limits = HTTPLimits(total: .seconds(60), bodyBytesMax: 64 << 10)
        request.followsRedirects = false
        let answer: HTTPResponse
        do throws(HTTPError) { answer = try await http.send(request) } catch {
            throw ACMEClient.Fault(message: "cannot reach the DNS hook: \(error.message)")
        }
        guard answer.isSuccess else {
            throw ACMEClient.Fault(
                message: "the DNS hook rejected `\(name)` (status \(answer.status))")
        }
    }
}
