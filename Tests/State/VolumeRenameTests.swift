// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import TestSupport
import Testing

/// Volumes that get another name while they are in use.
@Suite struct VolumeRenameTests {
    typealias F = StateFixture
    private let data = ObjectKey(name: "data"), notes = ObjectKey(name: "notes")

    private func rename(_ old: ObjectKey, _ name: String, isDone: Bool? = nil) -> Change {
        .renameVolume(RenameVolume(volume: old, name: name, isDone: isDone))
    }

    /// `web` runs with `data`, in its second release.
    private func fixture() throws -> F {
        let fixture = try F()
        try fixture.rise()
        for image in ["nginx:1", "nginx:2"] {
            try fixture.apply(F.put("web", [F.service("web", image: image, volumes: ["data"])]))
            if image == "nginx:1" { try fixture.assign("web", "web", id: "t1", offset: 2) }
            try fixture.endRollout("web", .succeeded)
        }
        try fixture.record("t1", TaskStatus(state: .running, ready: true, container: "t1.0", pid: 3))
        try fixture.apply(.putBackupPlace(PutBackupPlace(volume: data, place: "/mnt/backup")))
        return fixture
    }

    @Test func `its apps, their earlier releases and its backups follow`() throws {
        let fixture = try fixture()
        let node = try fixture.state.read { try $0.volume(data) }?.node
        let applied = try fixture.apply(rename(data, "notes"))
        expectEqual(applied.outcome, .done(.changed))
        let (old, new, task, places) = try fixture.state.read { view in
            (
                try view.volume(data), try view.volume(notes), try view.task("t1"),
                try view.backupPlaces(namespace: "default", volume: "notes").map(\.place)
            )
        }
        expectEqual(old, nil)
        expectEqual(new?.users, ["web"])
        expectEqual(new?.node, node)
        expectEqual(places, ["/mnt/backup"])
        expectEqual(task?.ownSpec.volumes(of: [Int]()), ["notes"])
        // The same deploy under the new name changes nothing, and going back finds the data.
        var service = F.service("web", image: "nginx:2")
        service.mounts = [MountSpec(source: .volume("notes"), target: "/data")]
        try expectEqual(fixture.apply(F.put("web", [service])).outcome, .done(.unchanged))
        try fixture.apply(.rollBackApp(RollBackApp(app: ObjectKey(name: "web"), release: 1)))
        try expectEqual(fixture.services("web").first?.spec.volumes(of: [Int]()), ["notes"])
        try expectEqual(fixture.state.read { try $0.volume(data) }, nil)
    }

    @Test func `a deploy that says the old name gets no empty volume, but may ask for one`() throws {
        let fixture = try fixture()
        try fixture.apply(rename(data, "notes"))
        let old = F.put("web", [F.service("web", image: "nginx:3", volumes: ["data"])])
        try expectEqual(fixture.refusal(old)?.detail.contains("was renamed to `notes`"), true)
        let make = Change.putVolume(PutVolume(volume: data, node: nil))
        // Its directory may still be called so.
        try expectEqual(fixture.refusal(make)?.hint?.contains("hivemind volume rename data notes"), true)
        #expect(try fixture.refusal(.deleteVolume(VolumeChange(volume: notes))) != nil)
        try expectEqual(fixture.refusal(rename(notes, "other"))?.code, .conflict)
        try expectEqual(fixture.apply(rename(data, "notes")).outcome, .done(.unchanged))
        try expectEqual(fixture.apply(rename(data, "notes", isDone: true)).outcome, .done(.changed))
        try expectEqual(fixture.apply(make).outcome, .done(.created))
        try expectEqual(fixture.refusal(old), nil)
    }

    @Test func `what cannot be renamed is refused, with the reason`() throws {
        let fixture = try fixture()
        try fixture.apply(.putVolume(PutVolume(volume: notes, node: nil)))
        try expectEqual(fixture.refusal(rename(data, "notes"))?.detail.contains("already"), true)
        try expectEqual(fixture.refusal(rename(ObjectKey(name: "none"), "x"))?.code, .notFound)
        try expectEqual(fixture.apply(rename(data, "data")).outcome, .done(.unchanged))
        try fixture.apply(F.put("db", [F.service("db", volumes: ["pg-{replica}"])]))
        try expectEqual(
            fixture.refusal(rename(data, "pg-2"))?.detail.contains("per-replica volume: service `db`"), true)
    }

    @Test func `nothing keeps the old name, also while a release comes in`() async throws {
        let fixture = try fixture()
        try fixture.apply(F.put("web", [F.service("web", image: "nginx:3", volumes: ["data"])]))
        try fixture.apply(rename(data, "notes"))
        let columns = try await fixture.state.query(
            """
            SELECT m.name, c.name FROM sqlite_master m, pragma_table_info(m.name) c
            WHERE m.type = 'table' AND c.type = 'TEXT' AND m.name NOT IN ('events', 'requests', 'timeline', 'former_volumes')
            """
        ).rows.map { row in row.map { if case .text(let text) = $0 { text } else { "\($0)" } } }
        #expect(columns.count > 100)
        for column in columns {
            let left = try await fixture.state.query(
                "SELECT 1 FROM \(column[0]) WHERE \"\(column[1])\" = 'data' OR \"\(column[1])\" LIKE '%\"data\"%'")
            #expect(left.rows.isEmpty, "\(column)")
        }
    }
}
