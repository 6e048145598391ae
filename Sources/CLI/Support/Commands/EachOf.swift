// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import ArgumentParser
package import Console

/// The same done to several things. As with docker, what one of them meets does not keep the others waiting.
package enum EachOf {
    /// These are about all of them.
    private static let common: Set<CLIExitStatus> = [.connection, .authentication, .interrupted]

    /// - Throws: what they met, after all others are done, with the exit code of the first.
    package static func run(_ names: [String], _ work: (String) async throws -> Void) async throws {
        var failed: [CLIError] = []
        var isTried = false
        for name in names {
            do { try await work(name) } catch let error as CLIError
                where names.count > 1 && !common.contains(error.exit)
            {
                failed.append(error)
            } catch is DryRun.Ended {
                isTried = true
            }
        }
        if isTried, failed.isEmpty { throw DryRun.Ended() }
        guard let first = failed.first else { return }
        var told: [String] = []
        for message in failed.map(\.message) where !told.contains(message) { told.append(message) }
        throw CLIError(
            first.exit, told.joined(separator: "; "),
            hint: first.hint
                ?? (DryRun.current == nil
                    ? "the command succeeded for the other names" : "remove that name from the command"))
    }

    /// Shows each, for people with an empty line between.
    package static func show(_ names: [String], _ output: Output, _ work: (String) async throws -> Void) async throws {
        var isFirst = true
        try await run(names) { name in
            if !isFirst, !output.format.isForPrograms { output.terminal.print("") }
            isFirst = false
            try await work(name)
        }
    }

    /// For work that says itself why it failed, and throws an exit code alone: the first one counts.
    package static func judge(_ names: [String], _ work: (String) async throws -> Void) async throws {
        var first: ExitCode?
        try await run(names) { name in
            do { try await work(name) } catch let code as ExitCode { first = first ?? code }
        }
        if let first { throw first }
    }

    /// A step that all take before the first goes on; what each met is kept for its turn.
    package static func tried<Value>(
        _ names: [String], _ work: (String) async throws -> Value
    ) async throws -> [String: Result<Value, CLIError>] {
        var results: [String: Result<Value, CLIError>] = [:]
        for name in names {
            do { results[name] = .success(try await work(name)) } catch let error as CLIError
                where !common.contains(error.exit)
            {
                results[name] = .failure(error)
            }
        }
        return results
    }

    /// `a`, `b`
    package static func list(_ names: [String]) -> String { names.quotedList }
}
