// SPDX-License-Identifier: Apache-2.0
import Dispatch
import Expectations
import FoundationEssentials
import Glibc
import Model
import TestSupport
import Testing

@testable import ContainerRuntime

/// With a stand-in for mount(2); `Tests/VM/nfs.sh` has a kernel and a server.
@Suite struct NFSTests {
    private static func request(_ options: String..., server: String = "127.0.0.1") -> NFSRequest {
        NFSRequest(export: NFSExport(server: server, path: "/x", options: options), isReadOnly: false)
    }

    @Test func `versions are tried in turn unless one is named, and flags are no options`() {
        expectEqual(Self.request().tries(address: "a").first, "vers=3,addr=a")
        expectEqual(
            Self.request("nfsvers=4", "soft").tries(address: "a"),
            ["soft,vers=4.2,addr=a", "soft,vers=4.1,addr=a", "soft,vers=4.0,addr=a"])
        let exact = Self.request("vers=4.1", "noexec", "_netdev")
        expectEqual(exact.tries(address: "a"), ["vers=4.1,addr=a"])
        expectEqual(exact.flags, UInt(MS_NOEXEC))
    }

    @Test(arguments: [(ENODEV, "does not support NFS"), (EACCES, "denied"), (ECONNREFUSED, "is not responding")])
    func `a refusal is explained and leaves nothing`(number: Int32, words: String) async throws {
        let directory = try TemporaryDirectory("nfs")
        defer { directory.remove() }
        let mounts = NFSMounts(dataDirectory: "/a", root: directory.path, call: { _, _, _, _ in number })
        let error = await #expect(throws: RuntimeError.self) { _ = try await mounts.mount(Self.request()) }
        expectEqual(error?.reason.code, .mountSourceMissing)
        expectEqual(error?.reason.message.contains(words), true)
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path).isEmpty)
    }

    @Test func `a silent server is given up, and holds up no other`() async throws {
        let directory = try TemporaryDirectory("nfs")
        defer { directory.remove() }
        let gate = DispatchSemaphore(value: 0)
        defer { gate.signal() }
        let call: NFSMounts.Call = { source, _, _, options in
            if source.hasPrefix("127.0.0.2") { gate.wait() }
            return options == "vers=4.1,addr=127.0.0.1" || source.hasPrefix("127.0.0.2") ? 0 : EPROTONOSUPPORT
        }
        let hasty = NFSMounts(dataDirectory: "/a", root: directory.path, deadline: .milliseconds(20), call: call)
        let error = await #expect(throws: RuntimeError.self) {
            _ = try await hasty.mount(Self.request(server: "127.0.0.2"))
        }
        expectEqual(error?.reason.message.contains("is not responding"), true)
        let patient = NFSMounts(dataDirectory: "/a", root: directory.path, call: call)
        let mounted = try await patient.mount(Self.request(server: "localhost"))
        #expect(mounted.point.hasPrefix(directory.path))
    }
}
