// SPDX-License-Identifier: Apache-2.0
package import Backend
package import FeatureAPI
package import HTTPAPI
package import Model
internal import SourcePlan

/// Checks out a branch once, for other features, with the guards and limits of a git source.
package enum RepositoryDownload {
    /// Submodules stay empty.
    /// - Parameters:
    ///   - key: its namespace has the secret with the credentials.
    ///   - folder: directly inside `directory`.
    /// - Returns: the commit.
    package static func checkOut(
        _ request: SourceSettings, for key: ObjectKey, as caller: Caller, backend: NodeBackend, in directory: String,
        to folder: String
    ) async throws -> String {
        let grant: StoredGrant = StoredGrant(
            kind: caller.kind.rawValue, name: caller.label, role: caller.role, namespace: caller.namespace)
        let source: Source = Source(key, id: "", settings: try SourceSettings().applying(request), grant: grant)
        try SourceGrants.permit(caller, toRun: source)
        do {
            var git: GitClient = try await GitClient(source, SourceStore(backend: backend), in: directory)
            git.isRetried = false
            let branches: Branches = try await git.branches(of: source)
            guard let branch: String = source.settings.branch ?? branches.defaultBranch else {
                throw Problem(.invalidSpec, "\(git.url.text) has no default branch", hint: "choose one with --branch")
            }
            let commit: String = try await git.fetch(branch).commit
            var used: (files: Int, bytes: Int) = (0, 0)
            _ = try await git.checkOut(commit, to: folder, used: &used)
            return commit
        } catch let failure as SourceFailure {
            throw Problem(
                failure.permanent ? .invalidSpec : .providerUnreachable, failure.message, advice: failure.advice)
        }
    }
}
