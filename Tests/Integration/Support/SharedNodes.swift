// SPDX-License-Identifier: Apache-2.0
import TestSupport
import Testing

/// One node with a registry and one cluster of three, for the tests that break nothing.
///
/// Each starts when a test first needs it, and `SharedNodesTrait` removes both after the last test of `BlackBox`. That suite is
/// serialized, so one test uses them at a time.
actor SharedNodes {
    static let current = SharedNodes()

    private var node: (daemon: TestDaemon, registry: TestRegistry)?
    private var cluster: TestDevCluster?

    func startedNode() async throws -> (daemon: TestDaemon, registry: TestRegistry) {
        if let node { return node }
        let daemon = try await TestDaemon(
            name: "shared", arguments: ["--node-name", "shared", "--min-healthy", "100ms"])
        do {
            try await daemon.start()
            try await daemon.settled()
            let started = (daemon, try await TestRegistry(in: daemon.node, directory: daemon.directory))
            node = started
            return started
        } catch {
            let log = daemon.logTail()
            await daemon.tearDown()
            throw TestFailure("the shared node did not start: \(error)\n\(log)")
        }
    }

    func startedCluster() async throws -> TestDevCluster {
        if let cluster { return cluster }
        let started = try await TestDevCluster("shared", nodes: 3, runtime: "simulated", diskOf: nil)
        cluster = started
        try await started.settled()
        return started
    }

    /// The next test that needs the node or the cluster starts a new one.
    func remove() async throws {
        let (oldNode, oldCluster) = (node, cluster)
        (node, cluster) = (nil, nil)
        await oldNode?.daemon.tearDown()
        try await oldCluster?.down()
    }
}

/// Removes the shared nodes when its suite has ended.
struct SharedNodesTrait: SuiteTrait, TestScoping {
    func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
    ) async throws {
        do {
            try await function()
        } catch {
            try await SharedNodes.current.remove()
            throw error
        }
        try await SharedNodes.current.remove()
    }
}

extension BlackBox {
    /// Runs `body` on the shared node, in the Hivemind namespace `name`, and empties that namespace afterwards.
    ///
    /// Use `withNode` for a test that restarts the daemon, changes a setting of the node or moves a tag in the registry.
    /// Use it also if a rollout must notice a crash, because the shared node watches a release only for a moment.
    static func withSharedNode(_ name: String, _ body: (TestDaemon, TestRegistry) async throws -> Void) async throws {
        let (node, registry) = try await SharedNodes.current.startedNode()
        let daemon = node.scoped(to: name)
        try await runAndClean(cli: { try await daemon.cli($0) }, log: { daemon.logTail() }) {
            try await body(daemon, registry)
        }
    }

    /// The same on the shared cluster, which has three nodes with the simulated runtime.
    static func withSharedCluster(_ name: String, _ body: (TestDevCluster) async throws -> Void) async throws {
        let cluster = try await SharedNodes.current.startedCluster().scoped(to: name)
        try await runAndClean(cli: { try await cluster.nodes[0].cli($0) }, log: { cluster.logTails }) {
            try await body(cluster)
        }
    }

    private static func runAndClean(
        cli: ([String]) async throws -> ShellOutput, log: () -> String, _ body: () async throws -> Void
    ) async throws {
        do {
            try await body()
            // Users of an object come before the object.
            for noun in ["cron", "job", "app", "volume", "secret", "config"] {
                let names = try await cli([noun, "ls", "-o", "name", "--consistency", "linearizable"]).checked().lines
                guard !names.isEmpty else { continue }
                let deleted = try await cli([noun, "delete", "--yes"] + names)
                // Status 6: a job of `run --rm` has removed itself since the listing. The others are deleted anyway.
                if deleted.status != 6 { try deleted.checked() }
            }
        } catch {
            // The state of the nodes is unknown now, and it must not make later tests fail.
            let failure = TestFailure("\(error)\n--- end of the log\n\(log())")
            try? await SharedNodes.current.remove()
            throw failure
        }
    }
}
