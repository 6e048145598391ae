// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Console
internal import FoundationEssentials
internal import Model

/// Follows `GET /v1/events` and takes up a broken connection where it ended.
package struct EventWatch: Sendable {
    package let client: Client
    package let query: [(String, String?)]
    package let terminal: Terminal

    package init(client: Client, query: [(String, String?)], terminal: Terminal) {
        self.client = client
        self.query = query
        self.terminal = terminal
    }

    /// Between attempts to reach the daemon again.
    private static let pauses: [Duration] = [.milliseconds(100), .milliseconds(250), .milliseconds(500), .seconds(1)]

    /// Ends only by cancellation.
    /// - Parameter live: called once, when all that was has been handed over.
    /// - Throws: `CLIError` when the daemon refuses, or cannot be reached at first.
    package func follow(after start: String?, live: () -> Void, each: (EventView, [UInt8]) throws -> Void) async throws
    {
        var position = start
        var isFirst = true
        var isLive = false
        var attempt = 0
        while true {
            do {
                try await client.events(after: position, query) { frame in
                    isFirst = false
                    attempt = 0
                    if frame.event == "compacted" { throw Self.lost(frame) }
                    if frame.event == "live", !isLive {
                        isLive = true
                        live()
                    }
                    if !frame.data.isEmpty {
                        let event: Answer<EventView> = try client.decode(APIReply(status: 200, body: frame.data))
                        try each(event.value, frame.data)
                    }
                    // Only after it was shown: an event that was not comes again after a reconnect.
                    if let id = frame.id { position = id }
                }
            } catch let error as CLIError where !isFirst && error.mayPass {
                if attempt == 0 { terminal.note("connection lost: \(error.message); reconnecting") }
            }
            try Task.checkCancellation()
            isFirst = false
            try await terminal.sleep(Self.pauses[min(attempt, Self.pauses.count - 1)])
            attempt += 1
        }
    }

    private static func lost(_ frame: EventFrame) -> CLIError {
        let problem = try? JSON.decode(Problem.self, from: Data(frame.data))
        return CLIError(
            .general, problem?.detail ?? "events were dropped before they were read", hint: Hints.problem(.compacted),
            code: Problem.Code.compacted.rawValue)
    }
}
