// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import APIClient

@Suite struct KernelFileTests {
    @Test func `a file the kernel makes up is read beyond its first page`() throws {
        let maps = try #require(KernelFile.text("/proc/self/maps"))
        #expect(maps.utf8.count > 8192 && maps.hasSuffix("\n"), "\(maps.utf8.count) bytes")
        expectEqual(KernelFile.text("/proc/self/nothing"), nil)
    }

    @Test func `mounts below a directory are found, whatever its name and however many there are`() {
        let others = (0..<3000).map { "tmpfs /run/other/\($0) tmpfs rw 0 0\n" }.joined()
        let ours = #"""
            overlay /var/my\040nodes/1/root overlay rw 0 0
            tmpfs /var/my\040nodes tmpfs rw 0 0
            proc /var/my\040nodes/2/a\134b proc rw 0 0

            """#
        expectEqual(
            KernelFile.mountPoints(others + ours, below: "/var/my nodes"),
            ["/var/my nodes/1/root", #"/var/my nodes/2/a\b"#])
    }
}
