// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Model

extension Client {
    /// After the first answer that was lost, as when the daemon starts again.
    private static let patience = Duration.seconds(60)
    private static let pause = Duration.milliseconds(500)

    /// Has a job begin. The daemon knows the request again by its key: where the answer is lost it is asked once more, and there is
    /// one job all the same.
    package func beginJob<Body: Codable & Sendable>(
        _ endpoint: Endpoint<Body, JobView>, _ parameters: [String], body: Body?, timeout: Duration = .seconds(60),
        _ terminal: any Reporter
    ) async throws -> Answer<JobView> {
        var random = SystemRandomNumberGenerator()
        let headers = ["Idempotency-Key": IdentifierMaker.make(using: &random) + IdentifierMaker.make(using: &random)]
        let request = request(
            endpoint.description, parameters, body: try body.map { try .json($0) } ?? .none, headers: headers,
            timeout: timeout)
        var lostAt: Duration?
        while true {
            do {
                return try decode(try await send(request))
            } catch let error as CLIError where error.isAnswerLost || lostAt != nil && error.mayPass {
                if lostAt == nil {
                    terminal.note("note: no response from the daemon; retrying, which does not start a second job")
                }
                let since = lostAt ?? terminal.elapsed()
                lostAt = since
                guard terminal.elapsed() - since < Self.patience else { throw error }
                try await terminal.sleep(Self.pause)
            }
        }
    }

    package func beginJob(_ request: JobRequest, _ terminal: any Reporter) async throws -> Answer<JobView> {
        // The registry may be asked for its image first.
        try await beginJob(JobAPI.create, [], body: request, timeout: .seconds(300), terminal)
    }
}
