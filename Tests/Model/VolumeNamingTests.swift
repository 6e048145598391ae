// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct VolumeNamingTests {
    @Test(arguments: ["a", "shop-pgdata", String(repeating: "a-", count: 19) + "zz"])
    func `an old copy has a valid name that is free and names its origin`(volume: String) throws {
        let time = try #require(Timestamp("2026-12-27T09:48:08Z"))
        let first = OldCopyName.make(for: volume, at: time) { _ in false }
        let second = OldCopyName.make(for: volume, at: time) { $0 == first }
        #expect(first.hasSuffix("-old-2612270948") && second.hasSuffix("-old-2612270949"))
        try Validation.name(first, kind: "volume")
        expectEqual(OldCopyName.origin(of: first), String(volume.prefix(25)))
        expectEqual(OldCopyName.origin(of: volume), nil)
    }

    @Test func `a one-shot service gets no automatic volume, and keeps one that it has`() {
        let migrate = ServiceSpec(name: "migrate", image: "postgres", restart: .no)
        let database = ServiceSpec(name: "db", image: "postgres", restart: .no)
        var web = ServiceSpec(name: "web", image: "web")
        web.dependsOn = [
            ServiceDependency(service: "migrate", condition: .completed), ServiceDependency(service: "db"),
        ]
        func paths(_ service: ServiceSpec, kept: [MountSpec] = []) -> [String] {
            ImageVolumes.paths(["/data/"], for: service, among: [migrate, database, web], kept: kept)
        }
        #expect(paths(migrate).isEmpty)
        expectEqual(paths(database), ["/data/"], "`restart: no` is the default of Compose")
        let kept = ImageVolumes.mounts(["/data/"], for: migrate, of: "shop")
        expectEqual(ImageVolumes.mounts(paths(migrate, kept: kept), for: migrate, of: "shop", kept: kept), kept)
    }
}
