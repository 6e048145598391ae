// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The answer of `GET /v1/jobs/{name}/results`.
struct ResultsOfJob: Decodable, Sendable {
    struct Copy: Decodable, Sendable {
        var copy: Int
        var exitCode: Int?
        var result: String?
        var truncated: Bool
    }

    var job: String
    var state: JobState
    var copies: Int
    var items: [Copy]
    var notices: [String]
}
