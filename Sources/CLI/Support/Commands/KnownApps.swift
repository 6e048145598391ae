// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
internal import Model

/// The apps a verb was given, of which some may not be there. As with docker, the others are not kept waiting for that.
package struct KnownApps: Sendable {
    package private(set) var names: [String] = []
    private var missing: [CLIError] = []

    /// - Throws: what one name alone meets, and what has nothing to do with a name.
    package init(_ given: [String], _ client: Client) async throws {
        for name in given {
            do {
                _ = try await client.call(AppAPI.get, name)
                names.append(name)
            } catch let error as CLIError where error.exit == .notFound && given.count > 1 {
                missing.append(error)
            }
        }
        if names.isEmpty, let error = missing.first { throw error }
        if let run = DryRun.current {
            do { try end() } catch let error as CLIError { run.failLater(error) }
        }
    }

    /// After the others are done.
    /// - Throws: `notFound` when one was not there.
    package func end() throws {
        guard let first = missing.first else { return }
        throw CLIError(
            .notFound, missing.map(\.message).joined(separator: "; "),
            hint: first.hint ?? "the command succeeded for the other apps")
    }
}
