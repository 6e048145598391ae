// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Glibc
import Model
import TestSupport
import Testing

@testable import Volumes

@Suite struct LocalVolumesTests {
    let key = ObjectKey(namespace: "shop", name: "data")

    @Test func `local volumes keep what every driver promises`() async throws {
        try await withTemporaryDirectory("vol") { temporary in
            try await VolumeConformance(volumes: LocalVolumes(directory: temporary.file("volumes")), prefix: "v")
                .checkAll()
        }
    }

    @Test func `a volume is a directory with its record next to it`() async throws {
        try await withTemporaryDirectory("vol") { temporary in
            let before = umask(0o077)
            defer { umask(before) }
            let volumes = LocalVolumes(directory: temporary.file("deep/volumes/"))
            let state = try await volumes.ensure(key)
            expectEqual(state, VolumeState(path: temporary.file("deep/volumes/shop/data/data"), isSeeded: false))
            expectEqual(mode(state.path), 0o755)
            expectEqual(mode(temporary.file("deep/volumes")), 0o700)
            #expect(try temporary.read("deep/volumes/shop/data/volume.json").contains("\"seeded\":false"))
            try await volumes.markSeeded(key)
            #expect(try await LocalVolumes(directory: temporary.file("deep/volumes")).ensure(key).isSeeded)
        }
    }

    @Test func `a first copy of what was moved here is no part of the volume`() async throws {
        try await withTemporaryDirectory("vol") { temporary in
            let volumes = LocalVolumes(directory: temporary.path)
            let staged = try await volumes.stage(key)
            try makeDirectory("\(staged)/\(FilePurpose.firstCopy)")
            try temporary.write("new", to: "shop/data/data.new/file")
            try await volumes.replaceByStaged(key)
            try expectEqual(
                FileManager.default.contentsOfDirectory(atPath: try await volumes.ensure(key).path), ["file"])
        }
    }

    @Test func `the next process deletes the files that a killed one has staged`() async throws {
        try await withTemporaryDirectory("vol") { temporary in
            let staged: String = try await LocalVolumes(directory: temporary.path).stage(key)
            try temporary.write("old", to: "shop/data/data/file")
            try temporary.write("new", to: "shop/data/data.new/file")
            try await LocalVolumes(directory: temporary.path).discardAllStaged()
            #expect(!exists(staged))
            try expectEqual(temporary.read("shop/data/data/file"), "old")
        }
    }

    @Test func `an empty directory that was only prepared for a volume is not its data`() async throws {
        try await withTemporaryDirectory("vol") { temporary in
            let volumes = LocalVolumes(directory: temporary.path)
            _ = try await volumes.ensure(ObjectKey(namespace: "shop", name: "unused"))
            let emptied = try await volumes.ensure(ObjectKey(namespace: "shop", name: "emptied"))
            try FileManager.default.removeItem(atPath: emptied.path)
            for name in ["prepared", "copied"] {
                try FileManager.default.createDirectory(
                    atPath: temporary.file("shop/\(name)/data"), withIntermediateDirectories: true)
            }
            try temporary.write("42", to: "shop/copied/data/orders")
            try await expectEqual(volumes.listWithData().map(\.name).sorted(), ["copied", "unused"])
        }
    }

    @Test func `the mode a task gave its volume stays`() async throws {
        try await withTemporaryDirectory("vol") { temporary in
            let volumes = LocalVolumes(directory: temporary.path)
            let path = try await volumes.ensure(key).path
            expectEqual(chmod(path, 0o700), 0)
            _ = try await volumes.ensure(key)
            expectEqual(mode(path), 0o700)
        }
    }

    @Test(arguments: ["shop", "shop/data", "shop/data/data"])
    func `a volume left half made is finished`(made: String) async throws {
        try await withTemporaryDirectory("vol") { temporary in
            try makeDirectory(temporary.file(made))
            if made.contains("/") { try temporary.write("{\"crea", to: "shop/data/volume.json.new") }
            chmod(temporary.file(made), 0o700)
            let volumes = LocalVolumes(directory: temporary.path)
            let state = try await volumes.ensure(key)
            #expect(!state.isSeeded)
            expectEqual(mode(state.path), 0o755)
            #expect(!exists(temporary.file("shop/data/volume.json.new")))
            try await expectEqual(volumes.ensure(key), state)
        }
    }

    @Test func `a volume without a record that holds files is never seeded over`() async throws {
        try await withTemporaryDirectory("vol") { temporary in
            try makeDirectory(temporary.file("shop/data/data"))
            try temporary.write("mine", to: "shop/data/data/file")
            #expect(try await LocalVolumes(directory: temporary.path).ensure(key).isSeeded)
        }
    }

    @Test func `a damaged record and lost data are told, not papered over`() async throws {
        try await withTemporaryDirectory("vol") { temporary in
            let volumes = LocalVolumes(directory: temporary.path)
            let path = try await volumes.ensure(key).path
            try await volumes.markSeeded(key)
            expectEqual(rmdir(path), 0)
            let lost = await #expect(throws: VolumeError.self) { try await volumes.ensure(key) }
            expectEqual(lost?.path, path)
            try temporary.write("{", to: "shop/data/volume.json")
            let damaged = await #expect(throws: VolumeError.self) { try await volumes.ensure(key) }
            expectEqual(damaged?.message.contains("corrupt"), true)
            #expect(damaged?.hint != nil)
        }
    }

    @Test func `only an existing volume can be marked as seeded`() async throws {
        try await withTemporaryDirectory("vol") { temporary in
            let volumes = LocalVolumes(directory: temporary.path)
            let error = await #expect(throws: VolumeError.self) { try await volumes.markSeeded(key) }
            expectEqual(error?.errno, ENOENT)
            #expect(!exists(temporary.file("shop")))
        }
    }

    @Test func `a link in the place of a volume leads nowhere`() async throws {
        try await withTemporaryDirectory("vol") { temporary in
            try makeDirectory(temporary.file("outside/data"))
            try temporary.write("mine", to: "outside/data/file")
            try makeDirectory(temporary.file("volumes/shop"))
            try link(temporary.file("volumes/shop/data"), to: temporary.file("outside"))
            let volumes = LocalVolumes(directory: temporary.file("volumes"))
            await #expect(throws: VolumeError.self) { try await volumes.ensure(key) }
            await #expect(throws: VolumeError.self) { try await volumes.usedBytes(key) }
            #expect(try await volumes.list().isEmpty)
            try await volumes.delete(key)
            #expect(!exists(temporary.file("volumes/shop")))
            try expectEqual(temporary.read("outside/data/file"), "mine")
        }
    }

    @Test func `the list leaves out what cannot be a volume`() async throws {
        try await withTemporaryDirectory("vol") { temporary in
            let volumes = LocalVolumes(directory: temporary.file("volumes"))
            #expect(try await volumes.list().isEmpty)
            let keys = [ObjectKey(name: "b"), ObjectKey(name: "a"), key]
            for key in keys { _ = try await volumes.ensure(key) }
            try makeDirectory(temporary.file("volumes/lost+found"))
            try makeDirectory(temporary.file("volumes/shop/UPPER"))
            try temporary.write("x", to: "volumes/shop/file")
            try temporary.write("x", to: "volumes/file")
            try await expectEqual(volumes.list(), [ObjectKey(name: "a"), ObjectKey(name: "b"), key])
        }
    }

    @Test func `fifty calls at once on one volume agree`() async throws {
        try await withTemporaryDirectory("vol") { temporary in
            let volumes = LocalVolumes(directory: temporary.path)
            let states = try await withThrowingTaskGroup(of: VolumeState.self) { group in
                for _ in 0..<50 { group.addTask { try await volumes.ensure(key) } }
                return try await group.reduce(into: Set<VolumeState>()) { $0.insert($1) }
            }
            expectEqual(states.count, 1)
        }
    }
}

func exists(_ path: String) -> Bool {
    var status = stat()
    return lstat(path, &status) == 0
}

func mode(_ path: String) -> mode_t? {
    var status = stat()
    return lstat(path, &status) == 0 ? status.st_mode & 0o7777 : nil
}

func makeDirectory(_ path: String) throws {
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
}

func link(_ path: String, to target: String) throws {
    try FileManager.default.createSymbolicLink(atPath: path, withDestinationPath: target)
}
