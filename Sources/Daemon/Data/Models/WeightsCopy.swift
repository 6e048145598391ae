// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import VolumeData

/// A file of a model that another volume of the cluster has.
struct WeightsCopy: Sendable {
    /// For people: the volume and its node.
    var place: String
    /// Of another namespace: whoever installs the model gets it where the hub gives it, too.
    var isForeign: Bool
    /// Its bytes from a place on.
    var open: @Sendable (Int64) async throws -> any ContainerSession
}

/// A volume that counts as filled has a file that is not what the hub's list promises.
struct DamagedCopy: ReasonError {
    var reason: Reason

    init(_ file: WeightsFile, _ copy: WeightsCopy) {
        reason = Reason(
            .digestMismatch, "`\(file.path)` is corrupt in \(copy.place)",
            hint: "run `hivemind model verify` to find all corrupt files, then `model install` to download them "
                + "again")
    }
}

/// Nothing is fetched from a hub that the cluster has.
extension WeightsFetch {
    /// Brings all that is missing of a file, from volumes that have it.
    /// - Returns: false when none gave it whole. What came may be wrong.
    func copy(_ part: WeightsPart) async throws -> Bool {
        if part.count == part.file.sizeBytes {
            if part.isRight { return true }
            try await restart(part)
        }
        var fault: (any Error)?
        for copy in copies[part.file.path] ?? [] {
            do {
                if copy.isForeign { _ = try await hub.open(part.file, of: source, at: 0..<1, token: token) }
                if try await take(part, from: copy) { return true }
                fault = DamagedCopy(part.file, copy)
            } catch let error where !(error is CancellationError) && (error as? Problem)?.code != .noSpace {
                fault = error
            }
        }
        guard !asksHub else { return false }
        throw fault
            ?? Problem(.conflict, "no other volume still has `\(part.file.path)`", hint: "install the model again")
    }

    /// - Returns: false when the digest differs; nothing is there then.
    func take(_ part: WeightsPart, from copy: WeightsCopy) async throws -> Bool {
        // What an earlier try left may be what is wrong.
        let isOld = part.count > 0
        try await receive(part, from: copy)
        if part.isRight { return true }
        try await restart(part)
        guard isOld else { return false }
        try await receive(part, from: copy)
        if part.isRight { return true }
        try await restart(part)
        return false
    }

    private func receive(_ part: WeightsPart, from copy: WeightsCopy) async throws {
        let session = try await copy.open(part.count)
        try await session.closing {
            if part.count == 0, let here = session as? WeightsFileSession, try await part.clone(here.content) {
                count(part.count, true)
            } else {
                try await receive(part, from: session, copy.place)
            }
        }
    }

    private func receive(_ part: WeightsPart, from session: any ContainerSession, _ place: String) async throws {
        let traffic = VolumeStream.Traffic()
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask {
                while case .output(let bytes)? = try await session.read() {
                    try Task.checkCancellation()
                    traffic.note()
                    // One that is longer is another file: its digest will say so.
                    guard part.count + Int64(bytes.count) <= part.file.sizeBytes else { return }
                    try await part.write(bytes)
                    count(Int64(bytes.count), true)
                    try await look(after: Int64(bytes.count))
                }
            }
            group.addTask {
                while traffic.silence < VolumeStream.silenceMax { try await Task.sleep(for: .seconds(5)) }
                throw Problem(
                    .timeout, "received no data from \(place) for \(VolumeStream.silenceMax.components.seconds) s",
                    hint: "check the disk at the source and the network connection to it")
            }
            _ = try await group.next()
        }
    }
}
