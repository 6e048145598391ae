// SPDX-License-Identifier: Apache-2.0

/// The endpoints for Compose files.
public enum ComposeAPI {
    // A check changes nothing, so it requires only read access.
    /// To deploy the result, PUT its `services`, `volumes` and `files`.
    public static let check = Endpoint<ComposeCheckRequest, ComposeCheckView>(
        .post, "/v1/compose/check", access: .read(.app), group: .apps,
        summary: "Check a Compose file and convert it to an app")
}
