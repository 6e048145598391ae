// SPDX-License-Identifier: Apache-2.0

/// The endpoints for the progress of deploys.
public enum OperationAPI {
    /// An app keeps its last 10.
    public static let get = Endpoint<NoBody, OperationView>(
        .get, "/v1/operations/{id}", access: .read(.operation), group: .apps, summary: "Show the progress of a deploy")
}
