// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import APIModel
package import Console
package import Model

/// Jobs as a person reads them.
package enum JobText {
    /// `job result` has all.
    private static let resultsMax = 20
    private static let barColumns = 20

    package static func table(_ jobs: [JobView], now: Timestamp) -> Table {
        var table = Table(["ID", .namespace(jobs.map(\.namespace)), "STATE", "AGE", "TOOK", "EXIT", "COPIES", "REASON"])
        table.rows = jobs.map { job in
            [
                Cell(job.id), Cell(job.namespace), .state(job.state.rawValue),
                Cell(Format.age(job.createdAt, now: now)),
                Cell(took(job, now: now)), Cell(job.exitCode.map { String($0) }),
                Cell("\(job.copies.completed)/\(job.copies.total)"), Cell(job.reason?.message),
            ]
        }
        return table
    }

    package static func took(_ job: JobView, now: Timestamp) -> String? {
        job.startedAt.map { Format.duration(seconds: max(0, ((job.endedAt ?? now) - $0) / 1000)) }
    }

    package static func block(_ job: JobView, results: JobResults?, now: Timestamp) -> Block {
        var block = Block()
        block.add("job", job.id)
        block.add("namespace", job.namespace)
        block.add("state", job.state.rawValue, .state(job.state.rawValue))
        block.add("progress", progress(job))
        block.add("reason", job.reason?.message)
        block.add("hint", job.reason?.hint)
        block.add("exit code", job.exitCode.map { String($0) })
        block.add("image", job.spec.service.image)
        block.add("command", job.spec.service.command?.joined(separator: " "))
        block.add("parameters", ParameterOption.text(of: job.spec.service))
        block.add("copies", copies(job.copies))
        block.add("schedule", job.cron)
        block.add("due", job.scheduledAt?.description)
        block.add("created", job.createdAt.description)
        block.add("took", took(job, now: now))
        block.add("follows", job.spec.after?.joined(separator: ", "))
        guard let results else { return block }
        let said = results.items.filter { $0.result != nil }
        if job.copies.total == 1 {
            block.add("result", said.first?.result)
        } else {
            var table = Table(["COPY", "EXIT", "RESULT"])
            table.rows = said.prefix(resultsMax).map { item -> [Cell] in
                [Cell(item.copy), Cell(item.exitCode.map { String($0) }), Cell(item.result)]
            }
            block.add(said.count > resultsMax ? "results, \(resultsMax) of \(said.count)" : "results", table)
        }
        return block
    }

    private static func copies(_ copies: JobView.Copies) -> String? {
        guard copies.total > 1 || copies.failed > 0 else { return nil }
        var text = "\(copies.completed) of \(copies.total) completed"
        if copies.running > 0 { text += ", \(copies.running) running" }
        if copies.failed > 0 { text += ", \(plural(copies.failed, "attempt")) failed" }
        return text
    }

    /// `████████░░░░░░░░░░░░ 42 % downloading`; the words alone where it says no per cent.
    package static func bar(_ job: JobView) -> String? {
        guard let words = progress(job) else { return nil }
        guard let percent = job.progress else { return words }
        let full: Int = min(max(percent, 0), 100) * barColumns / 100
        let done = String(repeating: "█", count: full)
        let left = String(repeating: "░", count: barColumns - full)
        return "\(done)\(left) \(words)"
    }

    /// `42 % downloading`
    package static func progress(_ job: JobView) -> String? {
        let words = [job.progress.map { "\($0) %" }, job.progressText].compactMap { $0 }
        return words.isEmpty ? nil : words.joined(separator: " ")
    }
}
