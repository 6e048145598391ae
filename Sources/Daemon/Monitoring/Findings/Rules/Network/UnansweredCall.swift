// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Connections to an address outside the cluster get no answer, and the app complains about it.
enum UnansweredCall {
    private static let errorWords: [String] = ["timed out", "timeout", "timedout", "unreach", "no route to host"]

    static func find(_ facts: Facts) throws -> [Finding] {
        let ranges: AddressRanges = try facts.state.meta().ranges
        return facts.apps.flatMap(facts.callers).compactMap { task -> Finding? in
            let silent: [NetworkObservation.Calls] = (facts.observed.nodes[task.node]?.network?.calls ?? []).filter {
                $0.source == task.address && $0.outcome == .unanswered && !ranges.containers.contains($0.destination)
                    && !ranges.virtual.contains($0.destination)
            }
            guard let calls = silent.max(by: { $0.count < $1.count }) else { return nil }
            // The kernel remembers an attempt for two minutes, so only the log shows that it still fails.
            let log: [TaskLogLine] = facts.log(of: task, since: facts.now + -30_000, containing: errorWords)
            guard !log.isEmpty, calls.count >= 2 || facts.isTroubled(task) else { return nil }
            let node: String = facts.nodeName(task.node)
            var finding: Finding = Finding(
                "call_unanswered", facts.object(of: task),
                "its connections to port \(calls.port.shown) of \(calls.destination) get no answer",
                fix: "check the address, and that the firewalls on the way allow connections from node `\(node)`")
            finding.reasonCode = .networkFailed
            return facts.dated(finding.showing(log.suffix(1).map(\.text), of: task), of: task)
        }.onePerCause
    }
}
