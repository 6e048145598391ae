// SPDX-License-Identifier: Apache-2.0
import APIModel
import Model
import TestSupport
import Testing

@Suite struct VolumeUserTests {
    @Test func `a one-off app that has just removed itself does not stop a copy of its volume`() async throws {
        var volume = Sample.volume
        (volume.name, volume.usedBy) = ("data", ["once"])
        let daemon = FakeDaemon().on("GET /v1/volumes/data", .ok(volume))
            .on("GET /v1/apps/once", .problem(Problem(.notFound, "no app `once`")))
        _ = await hivemind("volume", "import", "data", "-", "--yes", daemon: daemon)
        #expect(daemon.log.contains { $0.hasPrefix("POST /v1/volumes/data/") }, "\(daemon.log)")
    }
}
