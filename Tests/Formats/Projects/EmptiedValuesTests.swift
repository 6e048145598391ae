// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FeatureAPI
import Foundation
import Model
import TestSupport
import Testing

@testable import Projects

/// The running service has `KEY=db://ana:sesame@db`, and the command `serve --key sesame`.
@Suite struct EmptiedValuesTests {
    /// - Returns: the message of the refusal.
    private func refusal(_ keys: String, cleared: Set<String> = []) async throws -> String? {
        try await withTemporaryDirectory { directory in
            var job = ProjectJob(app: ObjectKey(name: "shop"), origin: .commit, directory: directory.path)
            try FileManager.default.createDirectory(atPath: job.folder, withIntermediateDirectories: true)
            let files = [
                "compose.yaml": "x-key: &key ${ANCHORED}\nx-other: ${OTHER}\nservices:\n  web: {image: web, \(keys)}",
                ".env": "BLANK=\nURL=db://${INNER}@db", "web.env": "KEY=${IN_FILE}",
            ]
            for (path, text) in files { try Data(text.utf8).write(to: URL(filePath: "\(job.folder)/\(path)")) }
            var running = ServiceSpec(name: "web", image: "web")
            running.environment = ["KEY": "db://ana:sesame@db"]
            running.command = ["serve", "--key", "sesame"]
            job.cluster.services = [running]
            job.clearedVariables = cleared
            do { _ = try ReceivedProject.translate(job) } catch let problem as Problem { return problem.detail }
            return nil
        }
    }

    @Test(arguments: [
        ("environment: {KEY: '${GONE}'}", "GONE"), ("environment: ['KEY=$GONE']", "GONE"),
        ("environment: {KEY: '${GONE:-}'}", "GONE"), ("environment: {KEY: '${BLANK}'}", "BLANK"),
        ("environment: {KEY: 'db://ana:${GONE:-}@db'}", "GONE"), ("environment: {KEY: 'db://bo:${GONE}@db2'}", "GONE"),
        ("environment: [KEY]", "KEY"), ("environment: {KEY: *key}", "ANCHORED"),
        ("environment: {KEY: '${URL}'}", "INNER"), ("env_file: web.env", "IN_FILE"),
        ("command: 'serve --key ${GONE}'", "GONE"),
    ])
    func `a missing variable may empty a running value only after its removal`(keys: String, name: String) async throws
    {
        try await expectEqual(refusal(keys)?.contains("the variable `\(name)` is unset or empty"), true)
        try await expectEqual(refusal(keys, cleared: [name]), nil)
    }

    @Test(arguments: [
        "environment: {KEY: '', NEW: '${GONE}'}", "environment: {KEY: short, NEW: '${GONE}'}", "environment: {A: b}",
        "environment: {KEY: '${GONE:-short}'}", "environment: {KEY: 'other${GONE:-}'}", "command: serve",
    ])
    func `the file itself may change, empty or delete a value`(keys: String) async throws {
        try await expectEqual(refusal(keys), nil)
    }
}
