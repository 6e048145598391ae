// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Programs
import TestSupport
import Testing

@Suite struct FileLockTests {
    private static func isTaken(_ path: String, isShared: Bool = false) -> Bool {
        do { _ = try FileLock(path, isShared: isShared, creates: !isShared) } catch { return error.isTaken }
        return false
    }

    @Test func `a lock is free once it is dropped, though a copy of its descriptor is open`() async throws {
        try await withTemporaryDirectory("lock") { directory in
            let path = directory.file("lock")
            func hold() throws -> Int32 {
                let lock = try FileLock(path, creates: true)
                defer { withExtendedLifetime(lock) {} }
                #expect(Self.isTaken(path) && Self.isTaken(path, isShared: true))
                // What a child has between its start and its exec.
                return fcntl(lock.descriptor, F_DUPFD_CLOEXEC, 0)
            }
            let copy = try hold()
            try #require(copy >= 0)
            defer { close(copy) }
            #expect(!Self.isTaken(path))
        }
    }

    @Test func `readers share a lock, keep a writer out, and make no file`() async throws {
        try await withTemporaryDirectory("lock") { directory in
            let path = directory.file("lock")
            #expect(throws: FileFault.self) { try FileLock(path, isShared: true) }
            _ = try FileLock(path, creates: true)
            let reader = try FileLock(path, isShared: true)
            defer { withExtendedLifetime(reader) {} }
            #expect(Self.isTaken(path) && !Self.isTaken(path, isShared: true))
        }
    }

    @Test func `a wait for a lock ends at its limit`() async throws {
        try await withTemporaryDirectory("lock") { directory in
            let holder = try FileLock(directory.path)
            defer { withExtendedLifetime(holder) {} }
            let start = ContinuousClock.now
            let fault = #expect(throws: FileFault.self) { try FileLock(directory.path, within: .milliseconds(20)) }
            expectEqual(fault?.isTaken, true)
            #expect(start.duration(to: .now) >= .milliseconds(20))
        }
    }
}
