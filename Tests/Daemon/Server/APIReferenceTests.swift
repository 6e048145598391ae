// SPDX-License-Identifier: Apache-2.0
import Model
import TestSupport
import Testing

@testable import HTTPAPI
@testable import NodeMetrics

/// The tables of `docs/reference/api.md` and the server's own list say the same.
@Suite struct APIReferenceTests {
    /// ``| `GET /v1/apps` | viewer | … |``
    private struct Row: Hashable, Comparable, CustomStringConvertible {
        /// What stands in a path for a name counts, what it is called does not.
        var path: String
        /// The role it takes, or `anyone`.
        var who: String

        var description: String { "\(path): \(who)" }
        static func < (left: Self, right: Self) -> Bool { left.description < right.description }
    }

    @Test func `the reference has every metric of the history`() throws {
        let text = try Repository.text("docs/reference/api.md")
        let missing: [String] = Metric.allCases.map(\.rawValue).filter { !text.contains("| `\($0)`") }
        #expect(missing.isEmpty)
    }

    @Test func `the reference has every route with who may use it, each once, and no others`() async throws {
        let line = /\| `((?:GET|PUT|POST|PATCH|DELETE) [^`]+)` \| ([a-z]+) \|/
        let documented = try Repository.text("docs/reference/api.md").split(separator: "\n").compactMap { text in
            text.prefixMatch(of: line).map { row in
                Row(path: String(row.1).replacing(/\{[^}]*\}/, with: "{}"), who: String(row.2))
            }
        }
        let served = try await allRoutes().routes.map { route in
            let parts = route.parts.map { part in
                if case .text(let text) = part { "/\(text)" } else { "/{}" }
            }
            return Row(
                path: "\(route.method.rawValue) \(parts.isEmpty ? "/" : parts.joined())",
                who: route.isPublic ? "anyone" : Authorization.need(route.verb, route.kind).role.rawValue)
        }
        #expect(documented.sorted() == served.sorted())
    }
}
