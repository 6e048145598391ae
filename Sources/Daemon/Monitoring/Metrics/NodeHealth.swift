// SPDX-License-Identifier: Apache-2.0
package import Model

/// What the parts of a node have counted since its daemon began.
package struct NodeHealth: Sendable {
    package var applies: WorkTotals
    package var pulls: WorkTotals
    package var questions: Int64
    package var upstreamFailures: Int64

    package init(
        applies: WorkTotals = WorkTotals(), pulls: WorkTotals = WorkTotals(), questions: Int64 = 0,
        upstreamFailures: Int64 = 0
    ) {
        self.applies = applies
        self.pulls = pulls
        self.questions = questions
        self.upstreamFailures = upstreamFailures
    }

    /// Puts in what happened in the `milliseconds` since then.
    package func fill(_ values: inout MetricValues, since before: NodeHealth, milliseconds: Int64) {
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
