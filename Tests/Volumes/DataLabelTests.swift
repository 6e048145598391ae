// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Glibc
import Model
import TestSupport
import Testing

@testable import Volumes

@Suite struct DataLabelTests {
    private let key = ObjectKey(namespace: "shop", name: "data")
    private let old = DataLabel("a1")
    private let new = DataLabel("b2", replaces: "a1")

    private func labelled(in temporary: TemporaryDirectory) async throws -> LocalVolumes {
        let volumes = LocalVolumes(directory: temporary.path)
        #expect(try await volumes.inspect(key) == nil && !exists(temporary.file("shop")))
        try await volumes.label(key, as: old)
        try temporary.write("42", to: "shop/data/data/orders")
        try await expectEqual(volumes.inspect(key), StoredData(label: old, hasFiles: true))
        return volumes
    }

    @Test func `an empty directory in the place of the data does not have its label`() async throws {
        try await withTemporaryDirectory("vol") { temporary in
            let volumes = try await labelled(in: temporary)
            let (data, away) = (temporary.file("shop/data/data"), temporary.file("away"))
            expectEqual(rename(data, away), 0)
            try await expectEqual(volumes.inspect(key), nil)
            try makeDirectory(data)
            try await expectEqual(volumes.inspect(key), nil)
            expectEqual(rename(away, data), 0)
            try await expectEqual(volumes.inspect(key)?.label, old)
            // The file system usually gives the new directory the inode number of the deleted one.
            try FileManager.default.removeItem(atPath: data)
            try makeDirectory(data)
            try await expectEqual(volumes.inspect(key), nil)
        }
    }

    @Test func `missing data stays missing until the staged files are in place`() async throws {
        try await withTemporaryDirectory("vol") { temporary in
            let volumes = try await labelled(in: temporary)
            try FileManager.default.removeItem(atPath: temporary.file("shop/data/data"))
            _ = try await volumes.stage(key)
            try temporary.write("43", to: "shop/data/data.new/orders")
            try await expectEqual(volumes.inspect(key), nil)
            try await volumes.replaceByStaged(key, as: new)
            try await expectEqual(volumes.inspect(key), StoredData(label: new, hasFiles: true))
            try expectEqual(temporary.read("shop/data/data/orders"), "43")
        }
    }

    @Test func `a crash during a replacement leaves each body of data with its own label`() {
        func place(_ inode: UInt64) -> DataPlace {
            DataPlace(fileSystem: 1, inode: inode, isMount: false, hasFiles: true)
        }
        var record = VolumeRecord.now(seeded: true)
        (record.label, record.place, record.pending) = (old, place(1), VolumeRecord.Pending(label: new, inode: 2))
        expectEqual(record.label(at: place(1)), old)
        expectEqual(record.label(at: place(2)), new)
    }

    @Test func `a disk that was unmounted or replaced with an empty one is gone, but a copy on a new disk is not`() {
        let disk = DataPlace(fileSystem: 1, inode: 2, isMount: true, hasFiles: true)
        #expect(disk.isGone(at: DataPlace(fileSystem: 9, inode: 7, isMount: false, hasFiles: true)))
        #expect(disk.isGone(at: DataPlace(fileSystem: 3, inode: 2, isMount: true, hasFiles: false)))
        #expect(!disk.isGone(at: DataPlace(fileSystem: 3, inode: 2, isMount: true, hasFiles: true)))
        #expect(!disk.isGone(at: DataPlace(fileSystem: 1, inode: 2, isMount: true, hasFiles: false)), "the app did it")
    }
}
