// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Console
internal import Model

/// One backup by the node that has the volume, and whether one can be restored.
struct BackupNow: Sendable {
    let volume: String
    let client: Client
    let output: Output

    /// - Parameter stops: the apps that use it, for that time.
    func make(_ order: VolumeBackupOrder, stops: Bool) async throws {
        let pause = VolumePause(client: client, terminal: output.terminal, volume: volume, stops: stops)
        let (users, size) = try await pause.look()
        let (progress, faults) = (CopyProgress(output, "written", total: size), CopyFaults())
        let code: Int? = try await pause.without(stops ? users : []) { [client, volume] in
            try await SessionClient(client: client).work(
                VolumeAPI.backUp, on: volume, order, stop: stops,
                SessionClient.Streams(output: progress.take, errorOutput: faults.add))
        }
        let json = progress.end()
        guard let code else {
            throw CLIError(
                .interrupted, "the backup was interrupted",
                hint: "the partial backup was deleted; run the command again")
        }
        guard code == 0 else { throw faults.error(hint: "no backup was created") }
        let outcome = try progress.result(VolumeBackupOutcome.self, json)
        let file = outcome.file
        try output.show(json: json, names: [file.path]) { _ in
            "backed up \(Format.bytes(file.bytes)) to `\(file.path)`\n"
        }
        let writer: String? = stops || order.before != nil ? nil : users.first?.text
        for note in Self.notes(outcome.consistency, writer: writer) { output.note(note) }
        if let reason = outcome.reason { throw CLIError(.general, reason.message, hint: reason.hint) }
        output.next("volume backup \(volume) --test")
    }

    /// - Parameters:
    ///   - consistency: nil if the node did not report it.
    ///   - writer: an app that was running.
    static func notes(_ consistency: CopyConsistency?, writer: String?) -> [String] {
        guard let consistency else {
            guard let writer else { return [] }
            return ["note: `\(writer)` may write to the volume during the backup; add --stop for a consistent copy"]
        }
        let start: String = consistency.isConsistent ? "the copy is consistent: the" : "the"
        let frozen: String? = consistency.frozenMilliseconds.map { "\(start) volume's apps were frozen for \($0) ms" }
        return [frozen].compactMap { $0 } + consistency.notes.map { "note: \($0.printable)" }
    }

    /// Has a backup restored beside the volume, and deleted there.
    func test(_ request: VolumeRestoreRequest) async throws {
        let (progress, faults) = (CopyProgress(output, "read", total: nil), CopyFaults())
        let code: Int? = try await output.terminal.untilInterrupted { [client, volume] in
            try await SessionClient(client: client).work(
                VolumeAPI.restore, on: volume, request,
                SessionClient.Streams(output: progress.take, errorOutput: faults.add))
        }
        let json = progress.end()
        guard let code else {
            throw CLIError(.interrupted, "the restore test was interrupted", hint: "run the command again")
        }
        let hint: String = "try another backup: hivemind volume backup ls \(volume)\(client.namespaceFlag)"
        guard code == 0 else { throw faults.error(hint: hint) }
        let proof = try progress.result(VolumeProof.self, json)
        try output.show(json: json, names: [proof.path]) { _ in
            proof.reason == nil ? "`\(proof.path)` can be restored: \(Self.text(proof))\n" : ""
        }
        if let reason = proof.reason { throw CLIError(.general, reason.message, hint: reason.hint ?? hint) }
    }

    static func text(_ proof: VolumeProof) -> String {
        "\(plural(proof.entries, "file or directory", "files and directories")), \(Format.bytes(proof.bytes))"
            + (proof.isCompared ? ", all contents verified" : "")
    }
}
