// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model

extension RolloutVerdict {
    private static let findingsMax: Int = 3

    /// Prints what `why` finds for a release that failed or did not finish, and gives the error its fix.
    /// - Parameter release: nil for one that is still in progress.
    package func explained(_ error: CLIError, release: Int?) async -> CLIError {
        // Without findings, the error is still true.
        let all: [Finding] = (try? await client.call(SystemAPI.why, "app", app).value.findings) ?? []
        let own: [Finding] = all.filter { $0.failedRelease == release && (release != nil || $0.severity == .error) }
        for finding in own.prefix(Self.findingsMax) {
            // Display only: a general finding has the words of the error, or a later restart count.
            let isGeneral: Bool = ["task_failing", "release_failed"].contains(finding.code)
            guard !(isGeneral && release != nil), !error.message.contains(finding.message) else { continue }
            let label: String = finding.guess ? "probable cause" : "cause"
            output.terminal.note("\(label): \(finding.subject): \(finding.message)".printable)
            for line in finding.evidence { output.terminal.note("  \(line.printable)") }
        }
        guard let advice: String = own.first?.advice?.text else { return error }
        var error: CLIError = error
        error.hint = release == nil ? "\(advice); the change continues" : advice
        return error
    }
}
