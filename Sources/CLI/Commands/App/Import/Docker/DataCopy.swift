// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import BaseText
internal import CommandSupport
internal import Console
internal import Glibc
internal import Model
internal import Synchronization

/// Copies the data of a project with rsync, from a container of the old server through this machine into the helper's task.
struct DataCopy: Sendable {
    let server: DockerServer
    let output: Output
    let client: Client
    let task: TaskID
    let places: [DockerContainer.Source: String]

    private static let flags: String =
        "-aHAXS --no-devices --delete --partial --filter='-x security.selinux' --info=progress2 --no-h"

    /// - Parameter since: see `MoveRecord.Notes`.
    /// - Parameter isLast: no container writes any more.
    /// - Returns: the next `since`, and the size of the changed files.
    func pass(since: Int64, isLast: Bool) async throws -> (since: Int64, bytes: Int64) {
        // rsync compares only sizes and modification times, so each file with a newer ctime first gets a wrong time here.
        // After `sync`, a write through a memory mapping changes the ctime too. `/end` shows that the list was complete.
        let start: Int64 = try await relay(
            from:
                "sync -f /data/* && find /data -ignore_readdir_race -type f -newerct @\(since) -print0 && printf '/end\\0'",
            to: "touch /end; xargs -0 touch -ch -d @1; [ /end -ot /bin/sh ]", errors: { _ in })
        let progress = CopyProgress(output, "copied", total: nil)
        defer { _ = progress.end() }
        let bytes: Mutex<Int64> = Mutex(0)
        // Code 24 means that files have vanished.
        let check: String = isLast ? "" : " || [ $? = 24 ]"
        try await relay(
            from: CopyTools.sender,
            to: "exec 3<&0 4>&1 >&2; { \(CopyTools.receiver(Self.flags, into: "/data"))\(check); } && sync -f /data/*"
        ) { line in
            guard let count = line.split(separator: " ").first.flatMap({ Int64($0) }) else { return }
            let before: Int64 = bytes.withLock { exchange(&$0, with: count) }
            if count >> 30 > before >> 30 { progress.take(Array("\(count)".utf8)) }
        }
        return (start - 1, bytes.withLock { $0 })
    }

    /// Connects the input and output of two scripts.
    /// - Returns: the server's time before the start.
    @discardableResult
    private func relay(from old: String, to new: String, errors: @escaping @Sendable (Substring) -> Void) async throws
        -> Int64
    {
        let mounts: [String] = places.map { DockerServer.mount($0, at: "/data/\($1)") }
        // The receiver reports the script's failures. Higher exit codes are Docker's own.
        let session: SSHSession = try await server.start(
            mounts.joined() + "say $(date +%s)\n" + DockerServer.tools(old) + " || [ $? -lt 100 ]")
        let start: Int64 = Int64(try await session.next()) ?? 0
        let (stream, faults): (Int32, CopyFaults) = (session.handOver(), CopyFaults())
        let streams = SessionClient.Streams(
            source: "/dev/fd/\(stream)",
            output: { bytes in
                // If ssh has ended, rsync notices that on its input.
                _ = send(stream, bytes, bytes.count, Int32(MSG_NOSIGNAL))
            },
            errorOutput: { bytes in
                for line in String(utf8: bytes).split(whereSeparator: \.isNewline) {
                    if line.hasPrefix("rsync") { faults.add(Array("\(line)\n".utf8)) } else { errors(line) }
                }
            })
        let program = ProgramSpec(command: ["sh", "-c", new], hasInput: true)
        let code: Int = try await SessionClient(client: client).run(.run(program), in: task, streams)
        shutdown(stream, Int32(SHUT_WR))
        try await session.finish(within: .seconds(60))
        guard code == 0 else {
            throw faults.error(
                hint: "check the free space of the nodes with `hivemind system df`, and run the import again")
        }
        return start
    }
}
