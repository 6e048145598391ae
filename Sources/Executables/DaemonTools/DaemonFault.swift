// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import DaemonSupport
internal import Model

/// Turns errors of the daemon's modules into errors of the command line.
enum DaemonFault {
    /// Problems of an offline verb as the same problem of the API would end the command.
    static func translating<Value>(_ body: () throws -> Value) throws -> Value {
        do {
            return try body()
        } catch let problem as Problem {
            throw CLIError.local(problem)
        } catch {
            throw translated(error) ?? error
        }
    }

    /// Nil for what says nothing a person could read.
    static func translated(_ error: any Error) -> CLIError? {
        switch error {
        case let error as any ReasonError:
            CLIError(.general, error.reason.message, hint: error.reason.hint ?? "see the log lines above")
        case let error as DaemonError:
            CLIError(.general, error.message, hint: error.hint ?? "see the log lines above")
        default: nil
        }
    }
}
