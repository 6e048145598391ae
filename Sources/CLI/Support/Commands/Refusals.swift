// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Model

/// Runs a check of the model on the user's input. Its problem becomes a usage error.
package func checkingUsage<Value>(_ check: () throws -> Value) throws -> Value {
    do { return try check() } catch let problem as Problem { throw CLIError.usage(problem.detail, hint: problem.hint) }
}

/// - Parameter settings: the values of the options that `--off` excludes.
package func refuseBesideOff(_ settings: [String?]) throws {
    guard settings.contains(where: { $0 != nil }) else { return }
    throw CLIError.usage("--off takes no other settings", hint: "remove them, or remove --off")
}
