// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import Model

/// The jobs of a schedule that wait or run: they go on when it is paused or deleted.
enum OpenRuns {
    private static let namedMax: Int = 10

    /// The schedule has changed by now, so it is no failure when they cannot be listed.
    static func tell(of schedule: String, _ client: Client, _ output: Output) async throws {
        guard DryRun.current == nil, !output.format.isForPrograms else { return }
        let namespace: String = client.namespace ?? ObjectKey.defaultNamespace
        let jobs: Answer<ItemList<JobView>>
        do {
            jobs = try await client.silent.call(JobAPI.list, query: [("name", schedule)])
        } catch let error as CLIError {
            return output.note("note: cannot check the schedule for unfinished jobs: \(error.message.printable)")
        }
        var ids: [String] = []
        for job in jobs.value.items where job.cron == schedule && job.namespace == namespace && !job.state.isEnded {
            ids.append(job.id)
        }
        guard !ids.isEmpty else { return }
        output.note(
            "note: \(ids.count) unfinished "
                + "\(ids.count == 1 ? "job of this schedule continues" : "jobs of this schedule continue")")
        let named: String = ids.prefix(namedMax).joined(separator: " ")
        output.note("hint: \(Output.program) job cancel \(named)\(output.context)")
        if ids.count > namedMax {
            output.note("hint: \(Output.program) cron history \(schedule)\(output.context) lists the others")
        }
    }
}
