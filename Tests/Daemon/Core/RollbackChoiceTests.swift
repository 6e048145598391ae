// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import AppManagement
@testable import Backend

/// Which release people mean when they name none.
@Suite struct RollbackChoiceTests {
    private let key = ObjectKey(name: "web")

    /// - Parameter images: of one release after the other; one that ends with `!` fails and goes back, `secret` is a new version of one.
    private func releases(_ images: [String], command: ReleaseCommand? = nil) throws -> [ReleaseRow] {
        let state = try StateMachine(path: nil)
        var index: UInt64 = 0
        func apply(_ change: Change) throws {
            index += 1
            let command = Command(at: Timestamp(milliseconds: Int64(index)), change: change)
            _ = try state.apply([.init(index: index, term: 1, command: command)])
        }
        func end(_ outcome: EndRollout.Outcome) throws {
            let id = try #require(try state.read { try $0.rollout(app: key) }?.id)
            try apply(.endRollout(EndRollout(id: id, outcome: outcome)))
        }
        try apply(.raiseLevel(RaiseLevel(level: .newest)))
        let file = FileSpec(name: "db", target: "/run/secrets/db")
        func putSecret() throws {
            try apply(.putSecret(PutSecret(secret: ObjectKey(name: file.name), sealedData: "sealed \(index)")))
        }
        if images.contains("secret") { try putSecret() }
        for (place, image) in images.enumerated() {
            if image == "secret" {
                try putSecret()
            } else if place > 0, images[place - 1] == image {
                try apply(.restartApp(AppChange(app: key)))
            } else {
                var service = ServiceSpec(
                    name: "web", image: image, imageDigest: "sha256:\(image)", replicas: place + 1,
                    secrets: images.contains("secret") ? [file] : nil)
                service.beforeRelease = command
                try apply(.putApp(PutApp(spec: AppSpec(key: key, services: [service]))))
            }
            if image.hasSuffix("!") { try end(.failed(Reason(.crashLoop, "it keeps ending"), task: nil)) }
            try end(image.hasSuffix("!") ? .rolledBack : .succeeded)
        }
        return try state.read { try $0.releases(of: key) }
    }

    @Test(arguments: [
        (["one", "two"], 1),
        // A restart changed nothing, and what failed never worked.
        (["one", "two", "two"], 1), (["one", "two", "three!", "four"], 2),
        // Secrets stay as they are, unless only they differ.
        (["one", "two", "secret"], 1), (["one", "secret"], 1),
    ])
    func `it is the last one that worked and is another than what runs`(images: [String], number: Int) throws {
        try expectEqual(RollbackChoice.choose(nil, among: try releases(images), of: key).number, number)
    }

    @Test func `the suggested rollback names the namespace`() throws {
        let all = try releases(["one", "two", "three!"])
        let problem = #expect(throws: Problem.self) {
            try RollbackChoice.choose(nil, among: all, of: ObjectKey(namespace: "red", name: "web"))
        }
        expectEqual(problem?.hint?.contains("rollback web --to N --namespace red"), true)
    }

    @Test(arguments: [["one", "two", "three!"], ["one", "two", "three!", "four!"]])
    func `an app that has gone back by itself goes no further, and says what is current`(images: [String]) throws {
        let all = try releases(images)
        do {
            _ = try RollbackChoice.choose(nil, among: all, of: key)
            Issue.record("nobody asked for release 1")
        } catch {
            #expect(error.code == .conflict && error.detail.contains("from release \(images.count)"), "\(error)")
            #expect(error.detail.contains("the current release is 2"), "\(error)")
            expectEqual(error.hint?.contains("rollback web --to"), true, "\(error)")
        }
        try expectEqual(RollbackChoice.choose(1, among: all, of: key).number, 1)
    }

    @Test func `a release whose command never ended well is not gone back to`() throws {
        let images: [String] = ["one", "two!", "three"]
        let all: [ReleaseRow] = try releases(images, command: ReleaseCommand(command: ["migrate"]))
        let good: ReleaseRow = try RollbackChoice.choose(1, among: all, of: key)
        try RollbackChoice.refuseUnprepared(good, among: all, tasks: [], of: key)
        let bad: ReleaseRow = try RollbackChoice.choose(2, among: all, of: key)
        do {
            try RollbackChoice.refuseUnprepared(bad, among: all, tasks: [], of: key)
            Issue.record("nothing has migrated for release 2")
        } catch {
            #expect(
                error.code == .conflict && error.detail.contains("in release 2 has no recorded successful run"),
                "\(error)")
        }
        let plain: [ReleaseRow] = try releases(images)
        let failed: ReleaseRow = try RollbackChoice.choose(2, among: plain, of: key)
        try RollbackChoice.refuseUnprepared(failed, among: plain, tasks: [], of: key)
    }

    @Test func `without an earlier one, or with a number that is not kept, the refusal says so`() throws {
        let one = try releases(["one"])
        #expect(throws: Problem.self) { try RollbackChoice.choose(nil, among: one, of: key) }
        let two = try releases(["one", "two!"])
        try expectEqual(RollbackChoice.choose(2, among: two, of: key).services.map(\.image), ["two!"])
        do {
            _ = try RollbackChoice.choose(7, among: two, of: key)
            Issue.record("there is no release 7")
        } catch {
            #expect(error.code == .notFound && error.detail.contains("available releases: 1, 2"), "\(error)")
        }
    }
}
