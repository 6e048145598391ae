// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Store
import TestSupport
import Testing

@testable import ModelWeights
@testable import SimulatedEffects

/// Files of models for other volumes.
@Suite struct WeightsReadingTests {
    private static let model = ObjectKey(name: "m")
    private static let volume = ObjectKey(name: "model-m")
    private static let file = WeightsFile(path: "sub/a.bin", sizeBytes: 6, digest: nil)

    private static func state(isReady: Bool, _ file: WeightsFile = Self.file) throws -> StateMachine {
        let state = try StateMachine(path: nil)
        var index: UInt64 = 0
        func apply(_ change: Change) throws {
            index += 1
            let command = Command(at: Timestamp(milliseconds: 1_000), change: change)
            let results = try state.apply([.init(index: index, term: 1, command: command)]).results
            if case .refused(let problem) = results.first?.outcome { throw problem }
        }
        let node = NodeRow(
            id: "n1", name: "n1", address: "192.0.2.1",
            subnet: IPv4Subnet(IPv4Address(value: 0x0AD2_0100), prefix: 24), cpuMillis: 1_000, memoryBytes: 1 << 30,
            version: BuildInfo.version)
        try apply(.putNode(node))
        try apply(.raiseLevel(RaiseLevel(level: .newest)))
        let source = WeightsSource(model: "a/m", endpoint: "https://hub.example", revision: "main", commit: "c0")
        let place = PutWeights.Place(volume: volume.name, node: "n1")
        try apply(
            .putWeights(PutWeights(weights: model, source: source, files: [file], places: [place], sealedToken: nil)))
        guard isReady else { return state }
        let action = ChangeWeights.Action.record(volume: volume.name, version: index, phase: .ready, reason: nil)
        try apply(.changeWeights(ChangeWeights(weights: model, action: action)))
        return state
    }

    @Test func `files of a whole model are given from any place on, and nothing else of its volume`() async throws {
        try await withTemporaryDirectory("weights") { directory in
            let volumes = SimulatedVolumes(directory: directory.file("volumes"))
            let path = try await volumes.ensure(Self.volume).path
            try FileManager.default.createDirectory(atPath: "\(path)/sub", withIntermediateDirectories: true)
            for name in ["sub/a.bin", "secret"] {
                try Data("abcdef".utf8).write(to: URL(fileURLWithPath: "\(path)/\(name)"))
            }
            let reading = WeightsReading(node: "n1", state: try Self.state(isReady: true), volumes: volumes)
            let session = try await reading.open(Self.file, of: Self.volume, at: 2)
            try await expectEqual(session.read(), .output(Array("cdef".utf8)))
            try await expectEqual(session.read(), .ended(code: 0))
            try await expectEqual(session.read(), nil)

            let other = WeightsFile(path: "secret", sizeBytes: 6, digest: nil)
            await #expect(throws: Problem.self) { _ = try await reading.open(other, of: Self.volume, at: 0) }
            let early = WeightsReading(node: "n1", state: try Self.state(isReady: false), volumes: volumes)
            await #expect(throws: Problem.self) { _ = try await early.open(Self.file, of: Self.volume, at: 0) }
            let elsewhere = WeightsReading(node: "n2", state: try Self.state(isReady: true), volumes: volumes)
            await #expect(throws: Problem.self) { _ = try await elsewhere.open(Self.file, of: Self.volume, at: 0) }
        }
    }

    @Test func `while a model comes, what is whole of it is given, and what is on its way is waited for`() async throws
    {
        try await withTemporaryDirectory("weights") { directory in
            let volumes = SimulatedVolumes(directory: directory.file("volumes"))
            let path = try await volumes.ensure(Self.volume).path
            let file = WeightsFile(path: "a.bin", sizeBytes: 6, digest: "sha256:a")
            let desk = WeightsDesk()
            let reading = WeightsReading(
                node: "n1", state: try Self.state(isReady: false, file), volumes: volumes, desk: desk)
            func refusal() async -> Problem.Code? {
                await #expect(throws: Problem.self) { _ = try await reading.open(file, of: Self.volume, at: 0) }?.code
            }
            await expectEqual(refusal(), .conflict)
            #expect(desk.beginFetching(file, from: "https://other.example"))
            await expectEqual(refusal(), .conflict, "another hub may never deliver the file")
            let hub = "https://hub.example"
            #expect(desk.beginFetching(file, from: hub) && !desk.beginFetching(file, from: hub))
            await expectEqual(refusal(), .busy)
            desk.endFetching(file, from: hub)
            // What another revision left under that name.
            try Data("abc".utf8).write(to: URL(fileURLWithPath: "\(path)/a.bin"))
            await expectEqual(refusal(), .conflict)
            try Data("abcdef".utf8).write(to: URL(fileURLWithPath: "\(path)/a.bin"))
            try await expectEqual(reading.open(file, of: Self.volume, at: 0).read(), .output(Array("abcdef".utf8)))
        }
    }
}
