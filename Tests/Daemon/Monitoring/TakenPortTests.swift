// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import AppManagement
@testable import Backend

@Suite struct TakenPortTests {
    @Test func `a port that programs of other nodes have is a warning for each of them`() {
        let port = PublishedPort(hostPort: 8080, containerPort: 80, protocol: .tcp)
        let reasons = PortConflicts.warnings([(node: "beta", ports: [port])])
        expectEqual(reasons.map(\.code), [.portInUse])
        expectEqual(reasons.first?.message.contains("`beta` uses 8080/tcp"), true, "\(reasons)")
    }
}
