// SPDX-License-Identifier: Apache-2.0
package import APIModel

/// The endpoints that apply a whole import of Kubernetes manifests, or a whole Helm operation.
package enum ManifestAPI {
    /// Only for the CLI. The body is a `ManifestRun`, and each line of the reply a `ManifestEvent`.
    package static let apply: Endpoint<RawBody, RawBody> = Endpoint(
        .post, "/v1/manifest-runs", access: .write(.app), group: .apps,
        summary: "Apply converted manifests or a Helm release, and stream the progress",
        bodyType: "application/vnd.hivemind.manifest-run+json", replyType: "application/x-ndjson")
    package static let interrupt: Endpoint<NoBody, NoBody> = Endpoint(
        .post, "/v1/manifest-runs/{id}/interrupt", access: .write(.app), group: .apps,
        summary: "Interrupt a Helm operation that this node applies", statuses: [204])
}

/// One line of the reply of `ManifestAPI.apply`. The last one is `succeeded` or `failed`.
package enum ManifestEvent: Codable, Sendable {
    package struct Line: Hashable, Codable, Sendable {
        package var key: String
        package var text: String

        package init(key: String, text: String) { (self.key, self.text) = (key, text) }
    }

    /// A line for standard output.
    case output(text: String)
    /// A line for standard error.
    case note(text: String)
    /// Replaces the lines of progress. None end the wait.
    case progress(lines: [Line])
    case succeeded
    /// `exit` is the exit code of the CLI.
    case failed(exit: Int32, message: String, hint: String?)
}
