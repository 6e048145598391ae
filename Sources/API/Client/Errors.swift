// SPDX-License-Identifier: Apache-2.0
public import Model

/// How `hivemind` ends. The numbers are promised in docs/reference: scripts depend on them.
public enum CLIExitStatus: Int32, Sendable, CaseIterable {
    case ok = 0
    case general = 1
    case usage = 2
    /// The daemon cannot be reached.
    case connection = 3
    case authentication = 4
    case permission = 5
    case notFound = 6
    case conflict = 7
    /// A deploy failed; the previous release runs.
    case rolledBack = 8
    /// A deploy failed and nothing earlier could be kept or brought back.
    case deployFailed = 9
    case timeout = 10
    /// Ctrl-C, as shells count it: 128 + SIGINT.
    case interrupted = 130
}

/// What a command failed with: printed as `error: …` and `hint: …`, and an exit code.
public struct CLIError: Error, Hashable, Sendable {
    public var exit: CLIExitStatus
    /// Which object, what failed; lower case, no full stop.
    public var message: String
    /// What to do next.
    public var hint: String?
    /// The API's problem code, when the daemon refused.
    public var code: String?
    /// The registry that wants a login, when that is the cause.
    public var registry: String?
    /// The problem's fields of the same names.
    public var cause: Problem.Cause?
    public var subject: Problem.Subject?
    public var owner: Problem.Subject?
    /// The request was sent, and nobody knows what became of it.
    public var isAnswerLost = false

    public init(_ exit: CLIExitStatus, _ message: String, hint: String? = nil, code: String? = nil) {
        self.exit = exit
        self.message = message
        self.hint = hint
        self.code = code
    }

    public static func lostAnswer(_ exit: CLIExitStatus, _ message: String, hint: String) -> Self {
        var error = Self(exit, message, hint: hint)
        error.isAnswerLost = true
        return error
    }

    public static func usage(_ message: String, hint: String? = nil) -> Self { Self(.usage, message, hint: hint) }
}

/// For where it is told as the cause of another error.
extension CLIError: CustomStringConvertible {
    public var description: String { message }
}

extension CLIError {
    /// - Parameter problem: found here, with the words of the API.
    /// - Parameter object: to stand before them, when there are several.
    package init(_ problem: Problem, of object: String? = nil) {
        self.init(
            Client.exitStatus(code: problem.code, status: 0),
            object.map { "\($0): \(problem.detail)" } ?? problem.detail, hint: problem.hint)
    }

    /// A problem that was found without the API ends the command as the same problem from the API would.
    package static func local(_ problem: Problem) -> CLIError {
        CLIError(
            Client.exitStatus(code: problem.code, status: problem.status), problem.detail,
            hint: problem.hint ?? Hints.problem(problem.code), code: problem.code.rawValue)
    }

    /// Whether it is worth trying again.
    package var mayPass: Bool {
        switch code.flatMap({ Problem.Code(rawValue: $0) }) {
        case .noLeader, .busy, .timeout, .runtimeUnavailable: true
        case nil: exit == .connection || exit == .timeout
        default: false
        }
    }
}

extension Error {
    /// Whether this is a `CLIError` with one of the exit statuses.
    package func hasExit(_ exits: CLIExitStatus...) -> Bool { exits.contains { $0 == (self as? CLIError)?.exit } }
}
