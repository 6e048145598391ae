// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import FoundationEssentials
internal import Model
internal import Sessions
internal import Synchronization

/// The tar stream of a volume for a client. The snapshot can take minutes, so the first read waits for it, not the request.
final class SnapshotSession: ReadOnlySession {
    private typealias Opened = (source: VolumeSource, files: any ContainerSession)

    private let snapshots: VolumeSnapshots
    private let opening: Task<Opened, any Error>
    private let owesEnd: Atomic<Bool> = Atomic(false)

    init(_ request: VolumeSnapshots.Request, _ snapshots: VolumeSnapshots) {
        self.snapshots = snapshots
        opening = Task {
            let source: VolumeSource = try await snapshots.take(request)
            do {
                return (source, try await snapshots.open(source))
            } catch {
                await snapshots.discard(source)
                throw error
            }
        }
    }

    func read() async throws -> SessionOutput? {
        if owesEnd.exchange(false, ordering: .relaxed) { return .ended(code: 0) }
        let opened: Opened
        do { opened = try await opening.value } catch {
            let cause: Reason = VolumeCopy.fault(error)
            throw error as? Problem ?? Problem(.conflict, cause.message, advice: cause.advice)
        }
        let output: SessionOutput? = try await opened.files.read()
        guard case .ended(let code) = output else { return output }
        let consistency: CopyConsistency = try await snapshots.review(opened.source)
        await snapshots.discard(opened.source)
        guard code == 0 else { return output }
        owesEnd.store(true, ordering: .relaxed)
        guard snapshots.reading.isOfHost else { return .errorOutput(Array(try JSON.encode(consistency))) }
        return .errorOutput(Array(try JSON.encode(HostDirectoryCopy(consistency: consistency))))
    }

    func close() async {
        opening.cancel()
        guard case .success(let opened) = await opening.result else { return }
        await opened.files.close()
        await snapshots.discard(opened.source)
    }
}
