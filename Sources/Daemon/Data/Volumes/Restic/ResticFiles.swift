// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import VolumeDelta

/// Snapshots that have the files of a volume in their one directory. Their tags are `name=` and, if it is known before,
/// `entries=` with the number of files and directories.
extension ResticRepository {
    /// A line that restic prints with `--json`.
    private struct Report: Decodable {
        var bytesDone: Int64?, filesDone: Int?, bytesRestored: Int64?, filesRestored: Int?
        var totalBytesProcessed: Int64?
        var snapshotId: String?
    }

    /// Reads only the files that have changed since the last snapshot of the same `host`.
    /// - Parameter progress: gets the bytes since its last call, and throws to end the backup.
    /// - Returns: the size of the files.
    func backUp(
        _ source: VolumeSource, of snapshots: VolumeSnapshots, as name: String, host: String,
        progress: (Int) async throws -> Void
    ) async throws -> Int64 {
        var tags: [String] = [Self.tag, "name=\(name)"]
        // The device number differs in each mount, and would make restic store all directories again.
        var variables: [String: String] = ["RESTIC_FEATURES": "device-id-for-hardlinks"]
        let directory: String
        if let snapshot = source.snapshot {
            tags.append("entries=\(snapshot.contents.regularFiles + snapshot.contents.directories)")
            directory = snapshot.root
            // `..` stays in a mount without a mount point. Restic shortens this to `/`, and so records `/data`.
            variables["PWD"] = "/proc/self/cwd/../../.."
        } else {
            directory = "\(try await snapshots.reading.path(of: source.key))/.."
        }
        let arguments: [String] =
            ["backup", "--no-scan", "--host=\(host)"] + tags.flatMap { ["--tag", $0] } + [SnapshotMount.entry]
        var last: Report?
        do {
            try await transfer(arguments, in: directory, variables: variables, last: &last, progress)
        } catch {
            // No listing shows a snapshot that lacks files, and the next expiry deletes one that stays.
            if let id = last?.snapshotId { try? await forget([id], prunes: false, patience: .zero) }
            if !Task.isCancelled { _ = try await snapshots.review(source) }
            throw error
        }
        BackupBaselines.keep(source, in: self)
        return last?.totalBytesProcessed ?? 0
    }

    /// Replaces an empty directory by that of a snapshot. A single file becomes its only entry.
    /// - Parameter verifies: reads the files again, and compares them with the snapshot.
    func restore(_ id: String, into directory: String, verifies: Bool = false, count: (Int) -> Void) async throws {
        // Restic runs as root, so no snapshot may lead it out of the directory.
        let confined: Int32 = hm_mount_confined(directory)
        guard confined >= 0 else { throw Self.failure("mount", directory, -confined) }
        defer { close(confined) }
        let arguments: [String] =
            ["restore", id, "--target", "/proc/\(getpid())/fd/\(confined)/tree", "--sparse"]
            // Labels such as those of SELinux belong to the machine.
            + ["--exclude-xattr", "security.[^c]*"] + (verifies ? ["--verify"] : [])
            + (locksToRead ? [] : ["--no-lock"])
        var last: Report?
        try await transfer(arguments, last: &last, count)
        try await DaemonSupport.Thread.value {
            Result {
                try HolePuncher.punch(below: directory)
                try Self.moveUp(in: directory)
            }
        }.get()
    }

    /// Restic restores the owner and mode of a directory only inside its target.
    private static func moveUp(in directory: String) throws {
        let (tree, beside): (String, String) = ("\(directory)/tree", "\(directory).tree")
        var found: stat = stat()
        lstat("\(tree)/\(SnapshotMount.entry)", &found)
        let target: String = found.st_mode & S_IFMT == S_IFREG ? "\(directory)/\(SnapshotMount.entry)" : directory
        // A crash may have left it.
        removeIfPossible(beside)
        guard rename("\(tree)/\(SnapshotMount.entry)", beside) == 0, rmdir(tree) == 0, rename(beside, target) == 0
        else {
            let number: Int32 = errno
            removeIfPossible(beside)
            throw failure("move the restored files to", directory, number)
        }
    }

    private static func failure(_ action: String, _ path: String, _ number: Int32) -> Problem {
        Problem(.conflict, "cannot \(action) `\(path)`: \(errorText(number))")
    }

    private func transfer(
        _ arguments: [String], in directory: String? = nil, variables: [String: String] = [:], last: inout Report?,
        _ progress: (Int) async throws -> Void
    ) async throws {
        let variables: [String: String] = variables.merging(["RESTIC_PROGRESS_FPS": "1"]) { $1 }
        try await waitingForLocks(Self.lockLimit) {
            let process: ResticProcess = try start(arguments + ["--json"], in: directory, variables: variables)
            do {
                try await follow(process, last: &last, progress)
                try await finish(process)
            } catch {
                await process.stop()
                throw error
            }
        }
    }

    private func follow(_ process: ResticProcess, last: inout Report?, _ progress: (Int) async throws -> Void)
        async throws
    {
        var (rest, done): ([UInt8], (bytes: Int64, files: Int)) = ([], (0, 0))
        var end: ContinuousClock.Instant = .now + ResticProcess.silenceMax
        while let piece = try await process.read(until: end) {
            let lines = (rest + piece).parts(between: UInt8(ascii: "\n"))
            rest = Array((lines.last ?? []).suffix(1 << 20))
            for report in lines.dropLast().compactMap({ try? JSON.decodeForeign(Report.self, from: Array($0)) }) {
                last = report
                let bytes: Int64 = max(done.bytes, report.bytesDone ?? report.bytesRestored ?? 0)
                let files: Int = report.filesDone ?? report.filesRestored ?? 0
                // Restic also reports while nothing moves.
                if (bytes, files) != done { end = .now + ResticProcess.silenceMax }
                try await progress(Int(bytes - done.bytes))
                done = (bytes, files)
            }
            guard ContinuousClock.now < end else { throw process.silent() }
        }
    }
}
