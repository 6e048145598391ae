// SPDX-License-Identifier: Apache-2.0
package import Model

package enum SourceState: String, Hashable, Codable, Sendable, CaseIterable {
    case pending, deploying, synced, drifted, failed, paused, deleting, expired
}

/// The reason why a repository was not read or a commit was not deployed.
package struct SourceFailure: Error, Hashable, Codable, Sendable, Advising {
    package var message: String
    package var hint: String?
    /// The commands in `hint`, as data.
    package var actions: [FixAction]?
    /// Nil if no commit is to blame.
    package var commit: String?
    /// The last lines that the build and the deploy printed.
    package var log: [String]?
    /// Trying the same commit again would not help, or would disturb the app.
    package var permanent: Bool

    package init(_ message: String, hint: String? = nil, permanent: Bool = false) {
        self.message = message
        self.hint = hint
        self.permanent = permanent
    }

    package init(_ message: String, advice: Hint?, permanent: Bool = false) {
        self.init(message, permanent: permanent)
        self.advice = advice
    }
}

package struct SourceView: Hashable, Codable, Sendable {
    package struct Preview: Hashable, Codable, Sendable {
        package var app: String
        package var namespace: String
        package var state: SourceState
        package var branch: String?
        package var domain: String?
        package var commit: String?
        package var expiresAt: Timestamp?
        package var error: SourceFailure?

        package init(_ key: ObjectKey, state: SourceState) {
            app = key.name
            namespace = key.namespace
            self.state = state
        }
    }

    package var app: String
    package var namespace: String
    package var settings: SourceSettings
    /// The user whose permissions the deploys have.
    package var owner: String
    package var state: SourceState = .pending
    package var branch: String?
    /// The last commit that was deployed successfully.
    package var commit: String?
    package var subject: String?
    /// The commit that the app runs, which differs from `commit` after a rollback. Only in a list.
    package var runningCommit: String?
    package var runningSubject: String?
    package var release: Int?
    package var deployedAt: Timestamp?
    package var deployingCommit: String?
    package var error: SourceFailure?
    /// The differences between the app and `commit`.
    package var drift: [String] = []
    package var notes: [String] = []
    /// The losses of the deploy of `commit`, then its warnings and notes.
    package var warnings: [String] = []
    package var previews: [Preview] = []
    package var webhookPath: String?
    /// With `hivemind.DOMAIN`; nil unless the cluster serves that name.
    package var webhookUrl: String?
    /// The names of the stored variables. Nil in a list, and while they cannot be decrypted.
    package var variables: [String]?
    package var previewVariables: [String]?
    /// Those of `variables` that previews do not have.
    package var missingPreviewVariables: [String]?
    /// Each `set` and `sync` raises it. The result is known once `observedRevision` has reached it.
    package var revision: Int = 0
    package var observedRevision: Int = 0

    package init(_ key: ObjectKey, settings: SourceSettings, owner: String) {
        app = key.name
        namespace = key.namespace
        self.settings = settings
        self.owner = owner
    }
}
