// SPDX-License-Identifier: Apache-2.0
import APIClient
import Expectations
import FeatureAPI
import Testing

@testable import ClusterCommands

struct ReleaseListTests {
    private let list = ReleaseList(
        [
            "hivemind_0.10.0_amd64.deb", "hivemind_0.9.0_amd64.deb", "hivemind-0.10.0-linux-x86_64.tar.gz",
            "hivemind-0.10.0-linux-aarch64.tar.gz", "hivemind-client_0.11.0_arm64.deb",
            "hivemind-hops-0.11.0-linux-x86_64.tar.gz",
        ].map { "\(String(repeating: "a", count: 64))  \($0)\n" }.joined())

    private func cluster(_ nodes: (version: String, architecture: String, needsDeb: Bool)...) -> UpgradeView {
        let rows = nodes.map {
            let report = UpgradeReport(architecture: $0.architecture, needsDeb: $0.needsDeb, newestLevel: 7)
            return UpgradeView.Node(name: "a", version: $0.version, state: "ready", isVoter: true, report: report)
        }
        return UpgradeView(leader: "a", featureLevel: 7, nodes: rows)
    }

    @Test func `each kind of node gets its newest package`() throws {
        let view = cluster(("0.9.0", "amd64", true), ("0.10.0", "amd64", true), ("0.4.0", "arm64", false))
        try expectEqual(
            list.packages(for: view), ["hivemind-0.10.0-linux-aarch64.tar.gz", "hivemind_0.10.0_amd64.deb"])
        try expectEqual(list.packages(for: cluster(("0.4.0", "amd64", false))), ["hivemind-0.10.0-linux-x86_64.tar.gz"])
    }

    @Test func `a release that is older than one node or lacks its package is rejected`() {
        for view in [cluster(("0.4.0", "amd64", true), ("0.10.1", "amd64", true)), cluster(("0.4.0", "arm64", true))] {
            let error = #expect(throws: CLIError.self) { try list.packages(for: view) }
            expectEqual(error?.exit, .conflict)
        }
    }
}
