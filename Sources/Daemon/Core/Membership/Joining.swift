// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Crypto
internal import FoundationEssentials
internal import HTTPClient
package import Model
internal import Replication
internal import X509

/// The knocking side of `cluster join`: finds the cluster a token names, makes sure that it is that one, applies.
package struct Joining: Sendable {
    static let attemptLimits = HTTPLimits(
        connect: .seconds(3), total: .seconds(15), stall: .seconds(15), bodyBytesMax: 1 << 20)
    /// An admission cannot be repeated, so the machine waits for a busy cluster.
    private static let answerLimits: HTTPLimits = HTTPLimits(
        connect: .seconds(10), total: .seconds(55), stall: nil, bodyBytesMax: 1 << 20)

    package static let patience = Duration.seconds(8)
    /// For a cluster that answers, but is too busy.
    private static let busyPatience: Duration = .seconds(90)

    /// Its addresses are tried in order.
    package private(set) var token: JoinToken
    let client = HTTPClient()

    package init(token: JoinToken) {
        self.token = token
    }

    /// - Parameter application: everything but the token's part.
    package func apply(_ application: JoinApplication) async throws -> JoinWelcome {
        var application = application
        application.tokenId = token.id
        application.secret = Base32.text(token.secret)
        return try await ask("/v1/join", application).answer
    }

    /// - Parameter question: everything but the token's part.
    package func check(_ question: PreflightQuestion) async throws -> PreflightAnswer {
        try await ask("/v1/join/check", signed(question)).answer
    }

    /// The same, and later requests start with the address that has answered, so they wait for no other.
    mutating func locate(_ question: PreflightQuestion) async throws -> PreflightAnswer {
        let found: (answer: PreflightAnswer, address: String) = try await ask("/v1/join/check", signed(question))
        token = token(with: [found.address] + token.addresses.filter { $0 != found.address })
        return found.answer
    }

    /// Asks once, at one address of the token.
    /// - Returns: nil if that fails for any reason.
    func check(_ question: PreflightQuestion, at address: String) async -> PreflightAnswer? {
        var (faults, isBusy): ([String], Bool) = ([], false)
        guard let body = try? JSON.encode(signed(question)),
            let found = try? await attempt("/v1/join/check", Array(body), at: [address], &faults, &isBusy)
        else { return nil }
        return try? JSON.decode(PreflightAnswer.self, from: found.body)
    }

    private func token(with addresses: [String]) -> JoinToken {
        JoinToken(identity: token.identity, secret: token.secret, digest: token.digest, addresses: addresses) ?? token
    }

    private func signed(_ question: PreflightQuestion) -> PreflightQuestion {
        var question: PreflightQuestion = question
        question.tokenId = token.id
        question.secret = Base32.text(token.secret)
        return question
    }

    /// A network that has just come up loses what is said first: nothing is given up before `patience`.
    /// - Returns: what the first node says that answers.
    /// - Throws: `Problem` of the cluster, or saying of every address why it is of no use.
    private func ask<Answer: Decodable>(_ path: String, _ question: some Encodable) async throws -> (
        answer: Answer, address: String
    ) {
        let body = Array(try JSON.encode(question))
        let start: ContinuousClock.Instant = .now
        var isBusy: Bool = false
        while true {
            var faults: [String] = []
            if let found = try await attempt(path, body, at: token.addresses, &faults, &isBusy) {
                return (try JSON.decode(Answer.self, from: found.body), found.address)
            }
            guard .now - start < (isBusy ? Self.busyPatience : Self.patience) else {
                throw Problem(
                    .noLeader, "cannot join through any node of the cluster: \(faults.joined(separator: "; "))",
                    hint:
                        "check that one of these nodes is up and that this machine can reach its TCP port, then join "
                        + "again"
                )
            }
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    private func attempt(
        _ path: String, _ question: [UInt8], at addresses: [String], _ faults: inout [String], _ isBusy: inout Bool
    )
        async throws -> (body: Data, address: String)?
    {
        for address in addresses {
            let authority: String
            do {
                authority = try await self.authority(at: address)
            } catch {
                // Another address may still be the cluster's; nothing secret was said to this one.
                faults.append("\(address): \(error)")
                continue
            }
            let answer: HTTPResponse
            do {
                answer = try await client.send(
                    HTTPRequest(
                        method: "POST", url: "https://\(address)\(path)",
                        headers: ["Content-Type": "application/json"],
                        body: .bytes(question),
                        limits: Self.answerLimits, followsRedirects: false, trust: .authority(authority)))
            } catch {
                if error.code == .timeout { isBusy = true }
                faults.append("\(address): \(error)")
                continue
            }
            let body = Data(answer.body)
            if answer.status == 200 { return (body, address) }
            let problem =
                (try? JSON.decode(Problem.self, from: body))
                ?? Problem(.internal, "\(address) responded with HTTP status \(answer.status)")
            // Anybody else would refuse for the same reason; only being without a leader may pass.
            guard [.noLeader, .busy, .timeout].contains(problem.code) else { throw problem }
            if problem.code != .noLeader { isBusy = true }
            faults.append("\(address): \(problem.detail)")
        }
        return nil
    }

    /// The authority's certificate, once it is the one the token names.
    private func authority(at address: String) async throws -> String {
        let answer = try await client.send(
            HTTPRequest(
                url: "https://\(address)/v1/authority", limits: Self.attemptLimits, followsRedirects: false,
                trust: .unverified))
        guard answer.status == 200 else { throw Fault("responded with HTTP status \(answer.status)") }
        let authorities = try JSON.decode(AuthorityView.self, from: Data(answer.body)).authorities
        for (index, text) in authorities.enumerated() {
            let certificate = try Certificate(pemEncoded: text)
            guard CertificateAuthority.digest(of: certificate) == token.digest else { continue }
            // The first is the one that issues.
            guard index == 0 else {
                throw Fault(
                    "the cluster is rotating its certificate authority, and tokens of the old one are no longer "
                        + "valid")
            }
            return text
        }
        throw Fault(
            "the CA digest does not match the token: this is another cluster, or it has rotated its certificate "
                + "authority")
    }

    private struct Fault: Error, CustomStringConvertible {
        var description: String
        init(_ description: String) { self.description = description }
    }
}
