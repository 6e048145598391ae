// SPDX-License-Identifier: Apache-2.0
package import FeatureAPI
package import Model

/// One branch and the app that follows it: production or a preview.
package struct Deployment: Hashable, Codable, Sendable {
    package enum Phase: String, Codable, Sendable { case live, removing, removed }

    package struct Success: Hashable, Codable, Sendable {
        package var commit: String
        package var subject: String
        package var at: Timestamp
        package var release: Int?
        package var notes: [String] = []
        package var warnings: [String] = []

        package init(commit: String, subject: String, at: Timestamp) {
            self.commit = commit
            self.subject = subject
            self.at = at
        }
    }

    struct Commit: Hashable, Codable, Sendable {
        var id: String
        var subject: String
    }

    static let retriesMax: Int = 6
    /// As many as an app has releases.
    static let commitsMax: Int = 10

    package var app: ObjectKey
    package var branch: String?
    /// Nil for production.
    package var domain: String?
    package var phase: Phase = .live
    package var expiresAt: Timestamp?
    /// The newest commit of the branch; nil if the branch does not exist.
    package var head: String?
    /// The commit, and the revision of the source, of the last attempt.
    package var attempted: String?
    package var revision: Int = 0
    /// Identifies the attempt in progress. Only that attempt may change the app or report a result.
    package var run: String?
    package var success: Success?
    package var failure: SourceFailure?
    var failures: Int = 0
    /// The commits that the releases come from, the oldest first. Nil for a preview.
    var released: [Commit]?

    package func subject(of commit: String) -> String? {
        success?.commit == commit ? success?.subject : released?.last { $0.id == commit }?.subject
    }

    /// Of the commits that share a release, only the first is its author.
    private mutating func remember(_ new: Success) {
        guard domain == nil, new.release != success?.release else { return }
        let commit = Commit(id: new.commit, subject: String(new.subject.prefix(100)))
        released = Array(((released ?? []) + [commit]).suffix(Self.commitsMax))
    }

    /// The milliseconds between the end of this leader's last attempt and the next one; nil if none is needed.
    /// - Parameter isPaused: a user has stopped or deleted the app.
    func delay(revision wanted: Int, isPaused: Bool) -> Int64? {
        guard phase == .live, let head else { return nil }
        if run != nil || revision != wanted { return 0 }
        if isPaused { return nil }
        if attempted != head { return 0 }
        guard let failure, !failure.permanent, failure.commit == nil || failures <= Self.retriesMax else { return nil }
        return 5_000 << Int64(min(failures, Self.retriesMax))
    }

    package mutating func begin(_ id: String, revision wanted: Int) {
        if attempted != head || revision != wanted { (failure, failures) = (nil, 0) }
        (run, attempted, revision) = (id, head, wanted)
    }

    /// Ignores the result of an attempt that another one has replaced.
    package mutating func end(_ id: String, _ result: Result<Success, SourceFailure>) {
        guard run == id else { return }
        run = nil
        let fetched: String?
        switch result {
        case .success(let value):
            remember(value)
            (success, failure, failures, fetched) = (value, nil, 0, value.commit)
        case .failure(let error): (failure, failures, fetched) = (error, failures + 1, error.commit)
        }
        // The branch may have moved between the check and the fetch.
        guard let fetched else { return }
        if head == attempted { head = fetched }
        attempted = fetched
    }

    var state: SourceState {
        if phase != .live { return phase == .removing ? .deleting : .expired }
        if failure != nil { return .failed }
        if run != nil { return .deploying }
        return success != nil && attempted == head ? .synced : .pending
    }
}
