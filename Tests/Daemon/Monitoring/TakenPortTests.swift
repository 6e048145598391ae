// SPDX-License-Identifier: Apache-2.0
import Model
import Testing

@testable import AppManagement
@testable import Backend

@Suite struct TakenPortTests {
    @Test func `a port that programs of other nodes have is a warning for each of them`() {
        let port = PublishedPort(hostPort: 8080, containerPort: 80, protocol: .tcp)
        let reasons = PortConflicts.warnings([(node: "beta", ports: [port])])
        #expect(reasons.map(\.code) == [.portInUse])
        #expect(reasons.first?.message.contains("`beta` uses 8080/tcp") == true, "\(reasons)")
    }
}
