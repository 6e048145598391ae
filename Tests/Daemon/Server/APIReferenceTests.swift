// SPDX-License-Identifier: Apache-2.0
import Foundation
import TestSupport
import Testing

@testable import HTTPAPI

/// The API reference has the server's routes and types.
@Suite struct APIReferenceTests {
    /// The page also pins the JSON names of bodies and replies: a released name must not leave it.
    @Test func `the page of endpoints matches the routes`() async throws {
        let path: String = "docs/reference/api-routes.md"
        let table: RouteTable = try await allRoutes()
        let text: String = APIRoutesPage.text(of: table)
        if ProcessInfo.processInfo.environment["UPDATE_GOLDEN"] == "1" {
            try text.write(toFile: "\(Repository.root)/\(path)", atomically: true, encoding: .utf8)
            return
        }
        // A failed comparison inside `#expect` would print both pages.
        let isCurrent: Bool = try Repository.text(path) == text
        #expect(isCurrent, "\(path) is outdated; run this test with UPDATE_GOLDEN=1 and review the diff")
    }
}
