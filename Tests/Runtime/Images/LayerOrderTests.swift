// SPDX-License-Identifier: Apache-2.0
import Model
import Synchronization
import TestSupport
import Testing

@testable import ContainerRuntime

struct LayerOrderTests {
    private let layers = (0..<5).map { Descriptor(mediaType: MediaType.ociLayer, digest: "\($0)", size: 1) }

    @Test(.timeLimit(.minutes(5)))
    func `fast layers are downloaded one after the other, and the pull does not wait for the timer`() async throws {
        let steps = Mutex<[String]>([])
        try await ImageStore.transfer(layers, headStart: .seconds(3_600)) { layer in
            steps.withLock { $0.append(layer.digest) }
            try await Task.sleep(for: .milliseconds(2))
            steps.withLock { $0.append(layer.digest) }
        }
        #expect(steps.withLock { $0.joined() } == "0011223344")
    }

    @Test func `slow layers are downloaded three at a time`() async throws {
        let state = Mutex((running: 0, most: 0, done: 0))
        try await ImageStore.transfer(layers, headStart: .milliseconds(1)) { _ in
            state.withLock {
                $0.running += 1
                $0.most = max($0.most, $0.running)
            }
            try await eventually("three downloads run") { state.withLock { $0.most >= 3 } }
            state.withLock { $0 = ($0.running - 1, $0.most, $0.done + 1) }
        }
        #expect(state.withLock { [$0.most, $0.done] } == [3, 5])
    }
}
