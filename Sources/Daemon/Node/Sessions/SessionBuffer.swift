// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Model

/// Reads a session ahead, so that whoever takes what came out may give up waiting and lose nothing.
actor SessionBuffer {
    /// More than this is not read ahead.
    private var bytesMax: Int = 0

    private let session: any ContainerSession
    private var frames: [SessionFrame] = []
    private var bytes = 0
    private var isOver = false
    private var work: Task<Void, Never>?
    private var room: CheckedContinuation<Void, Never>?
    private var reader: CheckedContinuation<Void, Never>?
    /// Of the last wait: a clock that rings late finds another one.
    private var turn: UInt64 = 0

    init(_ session: any ContainerSession) { self.session = session }

    /// - Returns: what came out since the last time, at most `bytesMax` and one frame; none when nothing came in time, and nil
    ///   after the end.
    func next(within limit: Duration, bytesMax: Int) async -> [SessionFrame]? {
        self.bytesMax = bytesMax
        if work == nil { work = Task { await self.pump() } }
        if frames.isEmpty, !isOver {
            turn += 1
            let own = turn
            let clock = Task {
                try? await Task.sleep(for: limit)
                self.ring(own)
            }
            await withCheckedContinuation { reader = $0 }
            clock.cancel()
        }
        guard !frames.isEmpty else { return isOver ? nil : [] }
        let taken = frames
        (frames, bytes) = ([], 0)
        room?.resume()
        room = nil
        return taken
    }

    func stop() {
        work?.cancel()
        isOver = true
        room?.resume()
        room = nil
        wake()
    }

    private func pump() async {
        do {
            while !isOver, let output = try await session.read() { await add(SessionFrame(output)) }
        } catch is CancellationError {
        } catch {
            await add(.failed(of: error))
        }
        isOver = true
        wake()
    }

    private func add(_ frame: SessionFrame) async {
        while bytes >= bytesMax, !isOver { await withCheckedContinuation { room = $0 } }
        frames.append(frame)
        bytes += frame.bytesCount
        wake()
    }

    private func ring(_ number: UInt64) {
        if number == turn { wake() }
    }

    private func wake() {
        reader?.resume()
        reader = nil
    }
}

extension SessionFrame {
    package static func failed(of error: any Error) -> SessionFrame {
        let problem = error as? Problem ?? Problem(reason(for: error))
        // A Problem is text and a number: it has no value JSON cannot hold.
        return .failed((try? JSON.encode(problem)).map { Array($0) } ?? [])
    }

    var bytesCount: Int {
        switch self {
        case .output(let bytes), .errorOutput(let bytes), .failed(let bytes): bytes.count + 16
        case .ended: 16
        }
    }
}
