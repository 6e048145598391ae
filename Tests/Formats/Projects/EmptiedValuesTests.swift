// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FeatureAPI
import Foundation
import Model
import TestSupport
import Testing

@testable import Projects

/// Deploys a project with the variable `PASS`, and then again without it.
@Suite struct EmptiedValuesTests {
    /// - Parameter first: the keys of the first deploy, if they differ.
    /// - Returns: the variable that the rejection names.
    private func rejected(_ keys: String, after first: String? = nil, _ change: (inout ProjectJob) -> Void = { _ in })
        async throws -> String?
    {
        let directory = try TemporaryDirectory("emptied")
        defer { directory.remove() }
        var job = ProjectJob(app: ObjectKey(name: "shop"), origin: .commit, directory: directory.path)
        try FileManager.default.createDirectory(atPath: job.folder, withIntermediateDirectories: true)
        func request(_ keys: String) throws -> PutAppRequest {
            let top = "x-key: &key ${PASS}\nconfigs: {c: {content: 'a=${PASS}'}}\nsecrets: {s: {environment: URL}}\n"
            let files = [
                "compose.yaml":
                    "\(keys.contains("*key") || keys.contains("s: [") ? top : "")services: {web: {image: web, \(keys)}}",
                ".env": keys.contains("URL") ? "URL=db://${PASS}@db" : "", "web.env": "KEY=${PASS}", "bare.env": "PASS",
                "Dockerfile": "FROM a",
            ]
            for (path, text) in files { try Data(text.utf8).write(to: URL(filePath: "\(job.folder)/\(path)")) }
            return try ReceivedProject.translate(job).request
        }
        job.variables = ["PASS": "sesame"]
        let old = try request(first ?? keys)
        job.variables = [:]
        change(&job)
        let new = try request(keys)
        do { try EmptiedValues(present: old.services, last: old.project).check(new, services: new.services) } catch {
            return error.subject?.name
        }
        return nil
    }

    @Test(arguments: [
        "environment: {KEY: '${PASS}'}", "environment: ['KEY=$PASS']", "environment: [PASS]", "env_file: bare.env",
        "environment: {KEY: 'db://ana:${PASS}@db'}", "environment: {KEY: *key}", "environment: {KEY: '${URL}'}",
        "env_file: web.env", "command: 'serve --key ${PASS}'", "build: {args: [PASS]}", "build: {args: {A: $URL}}",
        "healthcheck: {test: 'ping ${PASS}'}", "labels: {a: $PASS}", "configs: [c]",
        "environment: {KEY: '${PASS:-}'}", "labels: {a: '${PASS-}'}", "command: 'serve ${PASS:+--key $PASS}'",
    ])
    func `an unset variable may empty a value only if it is empty or removed`(keys: String) async throws {
        try await expectEqual(rejected(keys), "PASS")
        try await expectEqual(rejected(keys) { $0.clearedVariables = ["PASS"] }, nil)
        try await expectEqual(rejected(keys) { $0.variables = ["PASS": ""] }, nil)
    }

    @Test(arguments: [
        ("environment: {KEY: '${PASS}'}", "PASS"), ("command: 'serve $PASS'", "PASS"),
        ("environment: {KEY: '', NEW: '${PASS}'}", nil), ("environment: {A: b}", nil),
        ("environment: {KEY: '${PASS:-}'}", "PASS"), ("environment: {KEY: '${PASS:-a}'}", nil), ("command: serve", nil),
    ])
    func `the file itself may change, empty or delete a value`(keys: String, variable: String?) async throws {
        try await expectEqual(rejected(keys, after: "environment: {KEY: sesame}, command: serve sesame"), variable)
    }

    @Test func `an edit may shorten a value beside a variable that was never set`() async throws {
        try await expectEqual(rejected("command: 'serve ${MORE:-}'", after: "command: 'serve -v ${MORE:-}'"), nil)
    }

    @Test func `a variable may not leave a kept env file`() throws {
        var (last, request) = (KeptProject(origin: "up"), PutAppRequest(services: []))
        last.files = [KeptProject.File(path: ".env", text: Secret("A=1\nPASS=sesame\n"))]
        request.unset = [UnsetVariable("PASS")]
        #expect(throws: Problem.self) { try EmptiedValues(present: [], last: last).check(request, services: []) }
    }
}
