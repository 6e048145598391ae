// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import HTTPAPI
internal import Model
internal import Store

extension NodeBackend {
    private static let searchDeadline: Duration = .seconds(5)

    /// Rejects a change that starts a second server on the files of a database, unless the caller has confirmed it.
    /// Other replicas that share files get a warning. Every write passes here.
    func guardSharedWrites(_ change: Change) async throws {
        guard change.impact.start != nil, let namespace = change.impact.namespace,
            let services = try await reader.read({ try WriterChange(change, $0) })
        else { return }
        let context: RequestContext? = try RequestContext.required()
        // The daemon starts only what ran before, as in a restore, and it has no caller who could confirm.
        if services.isStart, context == nil { return }
        let now: WriterComparison = WriterComparison(services, \.writers)
        let atPeak: WriterComparison = WriterComparison(services, \.peakWriters)
        guard !atPeak.added.isEmpty || !now.added.isEmpty else { return }
        let added: [FileWriter] = now.added + atPeak.added
        let others: [FileWriter] = try await state.read { view in
            try view.services(beside: added, except: Set([services.app].compactMap(\.self))).flatMap(\.writers)
        }
        let suspects: [FileWriter] = WriterConflict.suspects(of: added, among: atPeak.after + others)
        let found: [DatabaseFiles] = await DatabaseFinder(self).databases(in: suspects, within: Self.searchDeadline)
        let verdict: SharedWriteVerdict = SharedWriteVerdict(now, atPeak: atPeak, others: others, found: found)
        let warnings: [String] = try verdict.warnings(in: namespace, isConfirmed: context?.confirmsSharedWrites == true)
        for warning in warnings { context?.warn(warning) }
    }
}
