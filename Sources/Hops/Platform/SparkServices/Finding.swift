// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

/// A reason why an application was slow or failed.
public struct Finding: Encodable, Sendable {
    public enum Kind: String, Encodable, Sendable {
        case failure, retries, skew, spill, garbageCollection, shuffleWait, executorWait, singleTask, smallTasks, driver
    }

    public var kind: Kind
    public var stage: Int64?
    public var message: String

    /// Shorter delays are not worth a finding.
    private static let notableMilliseconds: Int64 = 1000

    /// - Parameters:
    ///   - stages: the slowest is first.
    ///   - count: how many of the slowest stages to explain. As many failed stages are added.
    static func all(
        in application: SparkHistory.Application, stages: [SparkHistory.Stage], examining count: Int
    ) -> [Finding] {
        let failed = stages.dropFirst(count).filter { $0.failure != nil }.prefix(count)
        var findings = (stages.prefix(count) + failed).flatMap(all)
        if let total = application.durationMilliseconds, case let idle = total - coveredMilliseconds(stages),
            idle >= notableMilliseconds, idle * 2 > total
        {
            let message =
                "no stage ran for \(durationText(milliseconds: idle)) of \(durationText(milliseconds: total)); "
                + "the driver was starting, planning or running its own code"
            findings.append(Finding(kind: .driver, message: message))
        }
        return findings
    }

    private static func all(in stage: SparkHistory.Stage) -> [Finding] {
        var findings: [Finding] = []
        func add(_ kind: Kind, _ text: String) {
            findings.append(Finding(kind: kind, stage: stage.id, message: "stage \(stage.id) \(text)"))
        }
        func time(_ milliseconds: Int64) -> String { durationText(milliseconds: milliseconds) }
        /// The share in per cent, if it is at least `least`.
        func share(_ part: Int64, of whole: Int64, least: Int64) -> Int64? {
            part >= notableMilliseconds && whole > 0 && part * 100 / whole >= least ? min(100, part * 100 / whole) : nil
        }
        if let failure = stage.failure {
            add(.failure, "failed: \(failure)")
        } else if stage.failedTasks > 0 {
            add(.retries, "retried failed tasks (\(stage.failedTasks)); see `hops spark logs`")
        }
        if let median = stage.medianTaskMilliseconds, let longest = stage.longestTaskMilliseconds,
            longest >= 3 * median,
            share(longest - median, of: stage.durationMilliseconds - stage.waitMilliseconds, least: 25) != nil
        {
            let (usual, most) = (stage.medianTaskRows ?? 0, stage.largestTaskRows ?? 0)
            let cause =
                most >= max(1000, 2 * usual)
                ? "one task read \(most) rows and the median \(usual), so look for a frequent key"
                : "no task read many more rows, so look for slow code or a slow executor"
            add(.skew, "is skewed: its longest task took \(time(longest)) and the median \(time(median)); \(cause)")
        }
        if stage.spilledBytes > 0 {
            add(.spill, "spilled \(byteSize(Double(stage.spilledBytes))) to disk; add partitions or executor memory")
        }
        if let part = share(stage.taskGCMilliseconds, of: stage.taskRunMilliseconds, least: 10) {
            add(.garbageCollection, "spent \(part)% of its task time on garbage collection; add executor memory")
        }
        if let part = share(stage.taskFetchWaitMilliseconds, of: stage.taskRunMilliseconds, least: 25) {
            add(.shuffleWait, "spent \(part)% of its task time waiting for shuffle data; check network and disks")
        }
        if share(stage.waitMilliseconds, of: stage.durationMilliseconds, least: 25) != nil {
            add(.executorWait, "waited \(time(stage.waitMilliseconds)) for a free executor")
        }
        if stage.tasks == 1, stage.taskRunMilliseconds >= 30_000 {
            add(.singleTask, "ran as one task on one core; repartition its input")
        }
        if stage.status == "COMPLETE", stage.tasks >= 200, stage.taskRunMilliseconds / stage.tasks < 50,
            stage.durationMilliseconds >= notableMilliseconds
        {
            let mean = time(stage.taskRunMilliseconds / stage.tasks)
            add(.smallTasks, "ran \(stage.tasks) tasks of \(mean) on average; use fewer partitions")
        }
        return findings
    }

    /// The time in which at least one stage ran. Stages can overlap.
    private static func coveredMilliseconds(_ stages: [SparkHistory.Stage]) -> Int64 {
        let spans = stages.compactMap { stage in
            stage.submitted.map { (start: $0.microseconds / 1000, length: stage.durationMilliseconds) }
        }
        var (covered, end) = (Int64(0), Int64.min)
        for (start, length) in spans.sorted(by: { $0.start < $1.start }) where start + length > end {
            covered += start + length - max(start, end)
            end = start + length
        }
        return covered
    }
}
