// SPDX-License-Identifier: Apache-2.0
import Expectations
import GRDB
import Model
import Testing

@testable import Store

@Suite struct FeatureRecordTests {
    private static let notes: RecordType<ObjectKey, String> = type()
    private static let revisions: RecordType<ObjectPart, NoValue> = RecordType(
        "helm_revision", coding: .exact)

    private static func type(
        _ kind: String = "note", format: Int = 1, limits: RecordLimits = RecordLimits(), owner: RecordOwner? = nil
    ) -> RecordType<ObjectKey, String> {
        RecordType(kind, coding: .exact, format: format, limits: limits, owner: { _ in owner })
    }

    private func key(_ name: String, in namespace: String = "team") -> ObjectKey {
        ObjectKey(namespace: namespace, name: name)
    }

    private func change(_ items: ChangeRecords.Item...) -> Change { .changeRecords(ChangeRecords(items)) }

    @Test func `a failed condition leaves every record of the command unchanged`() throws {
        let (notes, a, b) = (Self.notes, key("a"), key("b"))
        let create = change(try notes.put(a, "1", sealed: "s", over: nil))
        let fixture = try StateFixture()
        try expectEqual(fixture.apply(create).outcome, .done(.created))
        let first = try #require(try fixture.state.read { try $0.get(notes, a) })
        try fixture.apply(change(try first.replaced(by: "2")))
        try expectEqual(fixture.refusal(change(try notes.put(b, "3"), first.deletion))?.code, .preconditionFailed)
        let kept = try fixture.state.read { try $0.list(notes, in: "team") }
        expectEqual(kept.map(\.value), ["2"])
        expectEqual(kept.map(\.sealed), ["s"])

        try fixture.apply(change(try notes.put(b, "3"), kept[0].deletion))
        try expectEqual(fixture.state.read { try $0.list(notes, after: first.version) }.map(\.key), [b])
    }

    @Test func `limits reject only growth, by namespace and by cluster`() throws {
        let fixture = try StateFixture()
        let large = String(repeating: "x", count: FeatureRecord.bytesMax)
        try expectEqual(fixture.refusal(change(try Self.notes.put(key("a"), large)))?.code, .badRequest)
        for name in ["a", "b", "c"] { try fixture.apply(change(try Self.notes.put(key(name), ""))) }

        let tight = Self.type(limits: RecordLimits(perNamespace: 2, perCluster: 4))
        let refusal = try fixture.refusal(change(try tight.put(key("d"), "")))
        expectEqual(refusal?.detail, "limit of 2 note records reached in namespace `team`")
        #expect(try fixture.refusal(change(try tight.put(key("d"), ""), tight.delete(key("missing")))) != nil)
        try expectEqual(fixture.refusal(change(try tight.put(key("a"), "changed"))), nil)
        try expectEqual(fixture.refusal(change(try tight.put(key("d"), ""), tight.delete(key("b")))), nil)
        try expectEqual(fixture.refusal(change(try tight.put(key("a", in: "other"), ""))), nil)
        let full = try fixture.refusal(change(try tight.put(key("b", in: "other"), "")))
        expectEqual(full?.detail.hasPrefix("the cluster is near its limit of 4 note records"), true)
        try expectEqual(fixture.state.read { try $0.list(tight, in: "team") }.map(\.key.name), ["a", "c", "d"])
    }

    @Test func `the change set names the records that were written, deleted and dropped`() throws {
        let fixture = try StateFixture()
        let recent = Self.type(limits: RecordLimits(keepNewest: 2))
        for name in ["a", "b"] { try fixture.apply(change(try recent.put(key(name), ""))) }
        let last = change(
            try recent.put(key("c"), ""), try recent.put(key("d"), ""), recent.delete(key("b")),
            recent.delete(key("missing")), try Self.type("other").put(key("e"), ""))
        let command = Command(at: fixture.now, change: last)
        let input = StateMachine.Input(index: UInt64(fixture.log.count) + 1, term: 1, command: command)
        try expectEqual(fixture.state.apply([input]).touched.keys(recent).map(\.name), ["a", "b", "c", "d"])
        try expectEqual(fixture.state.read { try $0.keys(recent) }.map(\.name), ["c", "d"])
    }

    @Test func `namespaces with many records leave the reserve to one with few`() throws {
        let fixture = try StateFixture()
        let notes = Self.type(limits: RecordLimits(perNamespace: 25, perCluster: 100))
        func fill(_ namespace: String) throws -> Int {
            var count = 0
            while try fixture.refusal(change(try notes.put(key("n\(count)", in: namespace), ""))) == nil { count += 1 }
            return count
        }
        try expectEqual(["a", "b", "c", "d", "e"].map(fill), [25, 25, 4, 4, 3])
    }

    @Test func `a busy namespace does not displace the history of another`() throws {
        let fixture = try StateFixture()
        let history = Self.type(limits: RecordLimits(keepNewest: 20))
        let start = UInt64(fixture.log.count)
        try fixture.apply(change(try history.put(key("a", in: "quiet"), "")))
        try fixture.apply(try (1...50).map { change(try history.put(key("n\($0)"), "")) })
        func hasDropped(_ namespace: String?, after index: UInt64) throws -> Bool {
            try fixture.state.read { try $0.hasDropped(history, in: namespace, after: index) }
        }
        try expectEqual(fixture.state.read { try $0.list(history, in: "team").count }, 20)
        try expectEqual(fixture.state.read { try $0.list(history, in: "quiet").count }, 1)
        #expect(try !hasDropped("quiet", after: start))
        for namespace in ["team", nil] {
            #expect(try hasDropped(namespace, after: start + 30))
            #expect(try !hasDropped(namespace, after: start + 31))
        }
    }

    @Test func `a history stays bounded with any number of namespaces, and reports what it has dropped`() throws {
        let fixture = try StateFixture()
        let history = Self.type(limits: RecordLimits(keepNewest: 10))
        let start = UInt64(fixture.log.count)
        try fixture.apply(try (1...120).map { change(try history.put(key("a", in: "team\($0)"), "")) })
        try expectEqual(fixture.state.read { try $0.span(history).count }, 100)
        #expect(try fixture.state.read { try $0.hasDropped(history, in: "team1", after: start) })
        #expect(try fixture.state.read { try !$0.hasDropped(history, in: "team21", after: start + 20) })
    }

    @Test func `changes that level 6 has dropped stay dropped for a watch after the migration`() throws {
        let fixture = try StateFixture()
        let changes = Self.type("resource_change", limits: RecordLimits(keepNewest: 1000))
        let first = try fixture.apply(change(try changes.put(key("first"), ""))).version
        try fixture.apply(.changeRecords(ChangeRecords(try (1...1000).map { try changes.put(key("n\($0)"), "") })))
        try fixture.state.database.write { db in
            // That level kept no note of what it dropped.
            try db.run("DELETE FROM feature_records WHERE kind = 'horizon'")
            try RecordHorizon.addForLevel6(db)
        }
        #expect(try fixture.state.read { try $0.hasDropped(changes, in: "team", after: first - 1) })
        #expect(try fixture.state.read { try !$0.hasDropped(changes, in: "team", after: first) })
    }

    @Test func `an unreadable or newer record fails its own key and not the list`() throws {
        let fixture = try StateFixture()
        let numbers = RecordType<ObjectKey, Int>("note", coding: .exact)
        let newer = change(try Self.type(format: 2).put(key("newer"), ""))
        try fixture.apply([newer, change(try numbers.put(key("broken"), 1), try Self.notes.put(key("good"), "x"))])

        let list = try fixture.state.read { try $0.list(Self.notes) }
        expectEqual(list.map(\.value), ["x"])
        expectEqual(list.unreadable.map(\.key.name), ["broken", "newer"])
        #expect(throws: Problem.self) { try list.complete() }
        for name in ["broken", "newer"] {
            #expect(throws: Problem.self) { try fixture.state.read { try $0.get(Self.notes, key(name)) } }
        }
        try expectEqual(fixture.refusal(change(try Self.notes.put(key("newer"), "")))?.code, .conflict)
        try expectEqual(fixture.refusal(change(Self.notes.delete(key("newer")), Self.notes.delete(key("broken")))), nil)
        try expectEqual(fixture.state.read { try $0.list(Self.notes).complete() }.count, 1)
    }

    @Test func `a record is deleted with its owner, and with its owner's owner`() throws {
        let fixture = try StateFixture()
        let (data, renamed) = (key("data"), key("renamed"))
        let token = APITokenRow(
            id: "t", name: "", hash: "00", role: .viewer, namespace: nil, createdAt: fixture.now,
            expiresAt: fixture.now + 3_600_000)
        let target = LogTargetRow(
            name: "l", kind: .lokiTLS, host: "h", sealed: "AA==", apps: [], namespaces: [], createdAt: fixture.now)
        try fixture.apply([
            .putAPIToken(token), .putLogTarget(target), .putSecret(PutSecret(secret: data, sealedData: "AA==")),
            .putVolume(PutVolume(volume: data, node: nil)),
        ])
        let removals: [(RecordOwner, [Change])] = [
            (.apiToken("t"), [.removeAPIToken(APITokenChange(id: "t"))]),
            (.logTarget("l"), [.removeLogTarget(LogTargetChange(name: "l"))]),
            (.secret(data), [.deleteSecret(SecretChange(secret: data))]),
            (
                .volume(data),
                [
                    .renameVolume(RenameVolume(volume: data, name: renamed.name)),
                    .renameVolume(RenameVolume(volume: data, name: renamed.name, isDone: true)),
                    .deleteVolume(VolumeChange(volume: renamed)), .removeVolume(VolumeChange(volume: renamed)),
                ]
            ),
        ]
        for (number, removal) in removals.enumerated() {
            let parent = Self.type(owner: removal.0)
            let child = Self.type(owner: .record(parent.id(key("parent\(number)"))))
            try fixture.apply(
                change(try parent.put(key("parent\(number)"), ""), try child.put(key("child\(number)"), "")))
        }
        for (number, removal) in removals.enumerated() {
            for step in removal.1 { try expectEqual(fixture.refusal(step), nil) }
            let left = try fixture.state.read { try $0.keys(Self.notes) }
            expectEqual(left.count, 2 * (removals.count - number - 1), "after \(removal.0)")
        }
    }

    @Test(arguments: [nil, 6, 7] as [Int?])
    func `an old log entry gets the same row with the label of an old level as without a label`(level: Int?)
        async throws
    {
        var item = try Self.revisions.put(ObjectPart(key("web"), "1"), NoValue())
        item.label = level.map { RecordLabel(namespace: "team", owner: "record:helm_release:team/web", level: $0) }
        let fixture = try StateFixture()
        let bytes = try Command(at: fixture.now, change: change(item)).encoded()
        expectEqual(String(decoding: bytes, as: UTF8.self).contains("\"level\":\(level ?? 8)"), level != nil)
        try fixture.apply(try Command(decoding: bytes).change)
        let rows = try await fixture.state.query("SELECT namespace, owner, format FROM feature_records").rows
        expectEqual(rows, [[.text("team"), .text("record:helm_release:team/web"), .integer(1)]])
    }

    @Test func `a write needs the level of its type`() throws {
        let new = RecordType<ObjectKey, String>("new", coding: .exact, level: .level9)
        let old = try Self.notes.put(key("a"), "")
        expectEqual(change(old, new.delete(key("a"))).level, .previous)
        try expectEqual(change(old, new.put(key("a"), "")).level, .level9)
    }
}
