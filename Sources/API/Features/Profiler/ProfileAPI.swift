// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoint for CPU and memory profiles of a daemon.
package enum ProfileAPI {
    package static let record = Endpoint<ProfileRequest, ProfileView>(
        .post, "/v1/nodes/{name}/profile", access: .write(.profile), group: .nodes,
        summary: "Record CPU and memory profiles of a node's daemon", isBodyOptional: true)
}

/// `POST /v1/nodes/{name}/profile`.
package struct ProfileRequest: Hashable, Codable, Sendable {
    package enum Kind: String, Hashable, Codable, Sendable, CaseIterable { case cpu, memory }

    package static let secondsDefault: Int = 10
    package static let secondsMax: Int = 120
    /// The time that a node may need after the recording, to find function names and draw the graphs.
    package static let processingSecondsMax: Int = 120

    /// From 1 to 120.
    package var seconds: Int?
    /// Nil records both.
    package var type: Kind?

    package init(seconds: Int? = nil, type: Kind? = nil) {
        self.seconds = seconds
        self.type = type
    }

    package func checkedSeconds() throws(Problem) -> Int {
        let seconds: Int = self.seconds ?? Self.secondsDefault
        guard seconds >= 1, seconds <= Self.secondsMax else {
            throw Problem(
                .badRequest, "cannot profile for \(seconds) seconds", hint: "use 1 to \(Self.secondsMax) seconds")
        }
        return seconds
    }
}

package struct ProfileView: Hashable, Codable, Sendable {
    package struct Graph: Hashable, Codable, Sendable {
        /// `cpu`, `memory` (allocated during the profile) or `retained` (the part of that memory still in use at the end).
        package var name: String
        /// `samples` or `bytes`.
        package var unit: String
        package var total: Int64
        /// A flame graph that needs no other file.
        package var svg: String
        /// A line `outer;inner AMOUNT` for each stack.
        package var folded: String

        package init(name: String, unit: String, total: Int64, svg: String, folded: String) {
            self.name = name
            self.unit = unit
            self.total = total
            self.svg = svg
            self.folded = folded
        }
    }

    package var node: String
    package var startedAt: Timestamp
    package var seconds: Int
    package var graphs: [Graph]

    package init(node: String, startedAt: Timestamp, seconds: Int, graphs: [Graph]) {
        self.node = node
        self.startedAt = startedAt
        self.seconds = seconds
        self.graphs = graphs
    }
}
