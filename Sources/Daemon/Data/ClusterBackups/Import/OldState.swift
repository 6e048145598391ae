// SPDX-License-Identifier: Apache-2.0
internal import BackupFormat
internal import DaemonSupport
internal import Model
internal import Programs
internal import Replication
internal import Store

/// The state in a cluster backup, with the tables of this version.
struct OldState: Sendable {
    let state: StateMachine
    let head: BackupHead
    /// Holds the state, and the working copies of an import.
    let scratch: String

    /// - Parameters:
    ///   - backup: a file in the format of `cluster backup export`.
    ///   - scratch: an empty directory that only root can read. The caller deletes it.
    init(backup: String, scratch: String) async throws {
        self.scratch = scratch
        (state, head) = try await offThread {
            var check: BackupCheck = BackupCheck()
            try NodeDirectory.read(backup) { check.take($0) }
            let contents: BackupCheck.Contents = try check.finish("the state in the backup")
            let path: String = "\(scratch)/old-\(UInt64.random(in: 0...UInt64.max)).sqlite"
            try NodeDirectory.copyFile(
                backup, from: contents.stateOffset,
                bytes: contents.bytes - contents.stateOffset - UInt64(BackupFile.sumBytes), to: path)
            let state: StateMachine = try StateMachine(path: path)
            try state.raiseToNewestLevel()
            return (state, contents.head)
        }
    }
}

/// Runs work that blocks on a thread of its own.
func offThread<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
    try await Thread.value { Result { try work() } }.get()
}
