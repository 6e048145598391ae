// SPDX-License-Identifier: Apache-2.0
internal import Daemon
internal import Model

/// What verbs share that work with the daemon's module, not with the API.
enum Offline {
    /// Problems of an offline verb as the same problem of the API would end the command.
    static func run<Value>(_ body: () throws -> Value) throws -> Value {
        do {
            return try body()
        } catch let problem as Problem {
            throw CLIError(
                Client.exitStatus(code: problem.code, status: problem.status), problem.detail,
                hint: problem.hint ?? Hints.problem(problem.code), code: problem.code.rawValue)
        } catch {
            throw fault(error) ?? error
        }
    }

    /// Nil for what says nothing a person could read.
    static func fault(_ error: any Error) -> CLIError? {
        switch error {
        case let error as any ReasonError:
            CLIError(.general, error.reason.message, hint: error.reason.hint ?? "see the lines above")
        case let error as DaemonError:
            CLIError(.general, error.message, hint: error.hint ?? "see the lines above")
        default: nil
        }
    }
}
