// SPDX-License-Identifier: Apache-2.0
import Expectations
import FeatureAPI
import Model
import Testing

@Suite struct DataMountTests {
    private func dataVolume(_ volume: String, at target: String) throws -> String? {
        let plain = ServiceSpec(
            name: "db", image: "postgres:18", mounts: [MountSpec(source: .volume(volume), target: target)])
        return DatabaseService.volume(of: try DatabaseService.expanded(plain, app: "db", isSynchronous: true))
    }

    @Test(arguments: ["/var/lib/postgresql", "/var/lib/postgresql/18/docker", "/home/postgres/pgdata/data"])
    func `a volume at the data directory of an image holds the data`(target: String) throws {
        try expectEqual(dataVolume("rows", at: target), "rows-{replica}")
    }

    @Test func `a database that had another volume at that path keeps its data volume`() throws {
        try expectEqual(dataVolume("x-{replica}", at: "/var/lib/postgresql/18/docker"), "db-data-{replica}")
    }

    @Test func `the error for another shared volume names PGDATA`() {
        let problem = #expect(throws: Problem.self) { try dataVolume("rows", at: "/srv/rows") }
        expectEqual(problem?.hint?.contains("PGDATA"), true)
    }
}
