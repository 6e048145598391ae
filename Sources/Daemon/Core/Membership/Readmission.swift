// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FoundationEssentials
package import HTTPClient
package import Logging
package import Model
package import Replication
package import Store
internal import X509

/// Gets a new certificate for this node when its own has expired and opens no connection between nodes any more. It
/// asks the API of other nodes, checks their certificates and proves that the expired one is its own.
package struct Readmission: Sendable {
    package static let limits = HTTPLimits(
        connect: .seconds(2), total: .seconds(6), stall: .seconds(6), bodyBytesMax: 1 << 20)
    /// Between two rounds of asking; the first pause is the shortest, each other one twice as long.
    package static let pauses = Duration.milliseconds(250)...Duration.seconds(4)

    package let clusterID: String
    package let own: NodeID
    package let name: String
    package let state: StateMachine
    package let files: ClusterFiles
    package let log: Logger
    private let client = HTTPClient()

    package init(clusterID: String, own: NodeID, name: String, state: StateMachine, files: ClusterFiles, log: Logger) {
        self.clusterID = clusterID
        self.own = own
        self.name = name
        self.state = state
        self.files = files
        self.log = log
    }

    // MARK: - An expired certificate

    /// Called before this node connects to others: if its certificate has expired, or was issued by a clock that was ahead,
    /// waits until it has a new one. A certificate that cannot be read is reported elsewhere.
    /// - Throws: `DaemonError` when the cluster does not take it back.
    package func renewIfExpired() async throws {
        guard let own = text(of: files.certificates.certificate).flatMap({ try? Certificate(pemEncoded: $0) }),
            Renewal.isInvalid(from: own.notValidBefore, to: own.notValidAfter)
        else { return }
        let expiry: Date = own.notValidAfter
        log.warning(
            expiry <= Date()
                ? "this node's certificate has expired; requesting a new one"
                : "this node's certificate starts in the future; requesting a new one",
            metadata: ["until": "\(expiry.formatted(.iso8601))"])
        var faults: [String] = []
        var pause = Self.pauses.lowerBound
        while true {
            do {
                if try await renew(&faults) { return }
            } catch let problem as Problem where [.forbidden, .unauthenticated].contains(problem.code) {
                throw DaemonError(
                    "this node's certificate is not valid now, and the cluster rejected its renewal: \(problem.detail)",
                    hint: problem.hint)
            }
            log.warning(
                "no node has renewed this node's certificate yet",
                metadata: ["tried": "\(faults.joined(separator: "; "))"])
            faults = []
            try await Task.sleep(for: pause)
            pause = min(pause * 2, Self.pauses.upperBound)
        }
    }

    /// One attempt, with whoever can.
    /// - Returns: whether there is another certificate on disk.
    /// - Throws: `Problem` when it was refused.
    package func renew(_ faults: inout [String]) async throws -> Bool {
        if try await issueToItself() { return true }
        let request = try CertificateRequest(name: name)
        for address in try await addresses() {
            guard let welcome = try await prove(request, at: address, &faults) else { continue }
            try files.write(
                certificate: welcome.certificate, key: try request.keyText, authorities: welcome.authorities)
            log.notice("this node's certificate was renewed", metadata: ["by": "\(address)"])
            return true
        }
        return false
    }

    /// A node that holds the authority's key needs no other: a cluster that was off until all certificates had expired
    /// must come back.
    private func issueToItself() async throws -> Bool {
        guard let key = files.clusterKey() else { return false }
        let (rows, row) = try await state.read { [own] in (try $0.authorities(), try $0.node(own)) }
        let believed = rows.filter { $0.phase != .gone }
        guard let row, let issuing = believed.first(where: { $0.phase == .issuing }) else { return false }
        let authority = try CertificateAuthority(certificate: issuing.certificate, key: try key.open(issuing.sealedKey))
        try files.issue(
            by: authority, to: CertificateAuthority.Subject(name: row.name, node: own.raw, clusterID: clusterID),
            authorities: believed.map(\.certificate), now: Date())
        log.notice("this node's certificate was not valid; as a voter, it issued itself a new one")
        return true
    }

    // MARK: - Asking others

    private func text(of path: String) -> String? {
        FileManager.default.contents(atPath: path).map { String(decoding: $0, as: UTF8.self) }
    }

    /// APIs of the other nodes.
    private func addresses() async throws -> [String] {
        let nodes: [NodeRow] = try await state.read { [own] in try $0.nodes(seenFrom: own) }
        return nodes.filter { $0.id != own && !$0.apiAddress.isEmpty }.map(\.apiAddress)
    }

    private func trust() throws -> HTTPRequest.Trust {
        guard let authorities = text(of: files.certificates.authority) else {
            throw DaemonError("cannot read `\(files.certificates.authority)`")
        }
        return .authority(authorities)
    }

    /// - Returns: nil when nobody answers there, or nobody leads; `faults` says which.
    /// - Throws: `Problem` when the node is refused.
    private func prove(
        _ request: CertificateRequest, at address: String, _ faults: inout [String]
    ) async throws -> JoinWelcome? {
        guard let certificate = text(of: files.certificates.certificate), let key = text(of: files.certificates.key)
        else { throw DaemonError("cannot read `\(files.certificates.certificate)` and its key") }
        let proof = try IdentityProof(certificate: certificate, key: key, request: request.request)
        let answer: HTTPResponse
        do {
            answer = try await client.send(
                HTTPRequest(
                    method: "POST", url: "https://\(address)/v1/renew", headers: ["Content-Type": "application/json"],
                    body: .bytes(Array(try JSON.encode(proof))), limits: Self.limits, followsRedirects: false,
                    trust: try trust()))
        } catch {
            faults.append("\(address): \(error)")
            return nil
        }
        if answer.isSuccess { return try JSON.decode(JoinWelcome.self, from: Data(answer.body)) }
        let problem =
            (try? JSON.decode(Problem.self, from: Data(answer.body)))
            ?? Problem(.internal, "responded with HTTP status \(answer.status)")
        if [.forbidden, .unauthenticated].contains(problem.code) { throw problem }
        faults.append("\(address): \(problem.detail)")
        return nil
    }
}
