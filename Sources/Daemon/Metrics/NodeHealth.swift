// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What the parts of a node have counted since its daemon began.
struct NodeHealth: Sendable {
    var applies = WorkTotals()
    var pulls = WorkTotals()
    var questions: Int64 = 0
    var upstreamFailures: Int64 = 0

    /// Puts in what happened in the `milliseconds` since then.
    func fill(_ values: inout MetricValues, since before: NodeHealth, milliseconds: Int64) {
        guard milliseconds > 0 else { return }
        func rate(_ count: Int64) -> Double { Double(max(0, count)) * 1000 / Double(milliseconds) }
        values[.nodeApply] = applies.meanMilliseconds(since: before.applies)
        values[.nodeQuestions] = rate(questions - before.questions)
        values[.nodeUpstreamFailures] = rate(upstreamFailures - before.upstreamFailures)
        values[.nodePulls] = rate(pulls.done - before.pulls.done)
        values[.nodePullFailures] = rate(pulls.failed - before.pulls.failed)
        values[.nodePull] = pulls.meanMilliseconds(since: before.pulls)
    }
}
