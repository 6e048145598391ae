// SPDX-License-Identifier: Apache-2.0
package import FeatureAPI
package import Model

extension Source {
    /// - Parameters:
    ///   - current: the app as it is now.
    ///   - pause: the reason why new commits are not deployed.
    package func view(current: AppFingerprint?, pause: String?, now: Timestamp) -> SourceView {
        var view = SourceView(key, settings: settings, owner: grant.name)
        let success: Deployment.Success? = production.success
        (view.branch, view.commit, view.subject) = (production.branch, success?.commit, success?.subject)
        (view.release, view.deployedAt, view.notes) = (success?.release, success?.at, notes(now: now))
        view.settings.interval = DurationText.text(milliseconds: settings.intervalMilliseconds)
        if settings.webhookSecret != nil {
            view.webhookPath = "/v1/apps/\(key.name)/source/webhook?namespace=\(key.namespace)"
        }
        let blocker: SourceFailure? = checkedRevision == revision ? checkFailure ?? missingBranch : nil
        let isCurrent: Bool = production.revision == revision
        view.error = blocker ?? (isCurrent ? production.failure : nil)
        view.revision = revision
        view.warnings = success?.warnings ?? []
        let isIdle: Bool =
            isCurrent && isChecked && production.run == nil && (pause != nil || production.attempted == production.head)
        view.observedRevision = view.error != nil || isIdle ? revision : revision - 1
        if production.run != nil {
            // An attempt that a former leader left open cannot continue without the repository.
            if blocker == nil {
                view.deployingCommit = production.attempted
            } else if let commit: String = production.attempted {
                view.notes.append("the deploy of commit \(commit.prefix(12)) has not finished")
            }
        } else if let pause {
            view.drift = ["\(pause), so new commits are not deployed"]
        } else if let baseline, let current {
            view.drift = current.drift(from: baseline)
        }
        view.state = isCurrent ? production.state : .pending
        if isCurrent, !view.drift.isEmpty { view.state = pause == nil ? .drifted : .paused }
        if view.error != nil { view.state = .failed }
        if isDeleting { view.state = .deleting }
        view.previews = deployments.dropFirst().map { (preview: Deployment) -> SourceView.Preview in
            var item = SourceView.Preview(preview.app, state: preview.state)
            (item.branch, item.domain, item.commit) = (preview.branch, preview.domain, preview.success?.commit)
            (item.expiresAt, item.error) = (preview.expiresAt, preview.failure)
            return item
        }
        return view
    }

    private var missingBranch: SourceFailure? {
        guard production.head == nil else { return nil }
        let suggestion: String = suggestedBranch.map { "; its default branch is `\($0)`" } ?? ""
        return SourceFailure(
            production.branch.map { "branch `\($0)` does not exist in the repository\(suggestion)" }
                ?? "the repository has no default branch",
            hint: "push the branch, or choose another one with `hivemind app source set \(key.argument) --branch NAME`")
    }

    private func notes(now: Timestamp) -> [String] {
        var notes: [String] = production.success?.notes ?? []
        if let time = webhookRejectedAt, now - time < 3_600_000 {
            let cause: String = settings.webhookSecret == nil ? "; the source has no --webhook-secret" : ""
            notes.append("a webhook with a missing or wrong signature was rejected at \(time)\(cause)")
        }
        if skippedBranches > 0 {
            notes.append(
                "the limit of previews is reached, which leaves \(plural(skippedBranches, "branch", "branches")) without one"
            )
        }
        return notes
    }
}

/// The author of a release from git. The log entry that creates a release also stores its author, so a crash cannot
/// separate the release from its commit.
package enum CommitAuthor {
    package static func name(commit: String, owner: String) -> String { "git \(commit) (\(owner))" }

    package static func parse(_ name: String) -> (commit: String, author: String)? {
        let words: [Substring] = name.split(separator: " ", maxSplits: 2)
        guard words.count == 3, words[0] == "git", Branches.isCommit(String(words[1])) else { return nil }
        return (String(words[1]), "git \(words[2])")
    }
}
