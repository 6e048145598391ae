// SPDX-License-Identifier: Apache-2.0

/// The endpoints for external services.
public enum ExternalServiceAPI {
    public static let list = Endpoint<NoBody, ItemList<ExternalServiceView>>(
        .get, "/v1/external-services", access: .read(.service), group: .network,
        summary: "List external services")
    public static let put = Endpoint<ExternalServiceRequest, ExternalServiceView>(
        .put, "/v1/external-services/{name}", access: .write(.service), group: .network,
        summary: "Create or update an external service", statuses: [200, 201])
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/external-services/{name}", access: .write(.service), group: .network,
        summary: "Delete an external service", statuses: [204])
}
