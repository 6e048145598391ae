// SPDX-License-Identifier: Apache-2.0
internal import Console

/// The version of a secret or config is the Raft index of its write, which readers mistake for a count.
enum VersionNote {
    /// Explains the VERSION column to a person at a terminal.
    static func show(_ output: Output) {
        guard output.terminal.isOutputTTY else { return }
        output.note("note: VERSION is an ID assigned by the cluster, not a count of changes")
    }
}
