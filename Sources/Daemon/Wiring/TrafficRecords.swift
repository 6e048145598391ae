// SPDX-License-Identifier: Apache-2.0
internal import AppManagement
package import ContainerNetwork
internal import Discovery
package import Findings
package import Model

// The effect modules do not know the types of findings.

extension KernelNetworking: CallRecording {
    package func recordedCalls(from sources: Set<IPv4Address>, includingAnswered: Bool, now: Timestamp) async throws
        -> [NetworkObservation.Calls]
    {
        try await calls(from: sources, includingAnswered: includingAnswered).map { calls in
            NetworkObservation.Calls(
                calls.outcome == .refused ? .refused : calls.outcome == .answered ? .answered : .unanswered,
                from: calls.source, to: calls.destination, port: calls.port, count: calls.count,
                at: now + -calls.ageMilliseconds)
        }
    }
}

extension LastingNames: LookupRecording {
    func recordedMisses(now: Timestamp) -> [NetworkObservation.Miss] {
        failedLookups.map {
            NetworkObservation.Miss(
                $0.name, by: $0.client, isDenied: $0.isDenied, firstAt: now + -$0.firstAgeMilliseconds,
                at: now + -$0.ageMilliseconds)
        }
    }
}
