// SPDX-License-Identifier: Apache-2.0
import TestSupport

extension TemporaryDirectory {
    /// A script that can be run at once.
    ///
    /// Another process writes it. Were it open for writing here, a child that another test starts meanwhile would hold it too, and
    /// the kernel runs no file that somebody may write.
    func writeProgram(_ text: String, to name: String) async throws {
        let script: String = #"cat >"$1"; chmod 755 "$1""#
        try await Shell.run(["sh", "-ec", script, "sh", file(name)], input: text).checked()
    }
}
