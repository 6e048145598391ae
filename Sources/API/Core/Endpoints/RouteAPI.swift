// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for HTTP routes, trusted proxies and the ACME settings.
public enum RouteAPI {
    public static let list = Endpoint<NoBody, ItemList<WebRouteView>>(
        .get, "/v1/routes", access: .read(.route), group: .network, summary: "List routes")
    public static let get = Endpoint<NoBody, WebRouteView>(
        .get, "/v1/routes/{name...}", access: .read(.route), group: .network, summary: "Show a route")
    /// The name is like `example.com/api#x-canary=always&x-team=*`, with `#` as `%23`. A single label gets the cluster
    /// domain, unless it ends with a dot. Gets 400 if the port cannot be determined, and 409 if another namespace owns
    /// the domain.
    public static let put = Endpoint<WebRouteSpec, WebRouteView>(
        .put, "/v1/routes/{name...}", access: .write(.route), group: .network, summary: "Create or update a route",
        statuses: [200, 201])
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/routes/{name...}", access: .write(.route), group: .network, summary: "Delete a route",
        statuses: [204])
    public static let check = Endpoint<NoBody, WebRouteCheckView>(
        .get, "/v1/route-checks/{name...}", access: .read(.route), group: .network, summary: "Test a route")
    // The node looks up any name, so it takes the permission to add a route.
    public static let checkDomain = Endpoint<NoBody, DomainCheckView>(
        .get, "/v1/domain-checks/{name}", access: .write(.route), group: .network,
        summary: "Test the DNS records of a domain that has no route yet")
    public static let appDomain = Endpoint<NoBody, AppDomainView>(
        .get, "/v1/app-domains/{name}", access: .read(.route), group: .network,
        summary: "Show the name that an app would get below the cluster domain")
    /// Lines add `request {node, client, user, method, url, status, milliseconds, sent_bytes, received_bytes, route,
    /// fault, trace_id}`.
    public static let logs = Endpoint<NoBody, RawBody>(
        .get, "/v1/route-logs", access: .read(.route), group: .network, summary: "Read the request logs of routes",
        query: ["route", "follow", "tail", "since", "until", "grep"], replyType: "application/x-ndjson")
    public static let getFronts = Endpoint<NoBody, WebFronts>(
        .get, "/v1/route-fronts", access: .read(.network), group: .network,
        summary: "Show the trusted proxies")
    // Trusted proxies decide which client address a request has.
    public static let putFronts = Endpoint<WebFronts, WebFronts>(
        .put, "/v1/route-fronts", access: .write(.network), group: .network,
        summary: "Set the trusted proxies")
    public static let deleteFronts = Endpoint<NoBody, NoBody>(
        .delete, "/v1/route-fronts", access: .write(.network), group: .network,
        summary: "Remove all trusted proxies", statuses: [204])
    public static let getAuthority = Endpoint<NoBody, WebAuthorityView>(
        .get, "/v1/certificate-authority", access: .read(.status), group: .network,
        summary: "Show the certificate authority for domains")
    public static let putAuthority = Endpoint<ACMESettings, WebAuthorityView>(
        .put, "/v1/certificate-authority", access: .write(.security), group: .network,
        summary: "Set the certificate authority for domains")
    public static let deleteAuthority = Endpoint<NoBody, NoBody>(
        .delete, "/v1/certificate-authority", access: .write(.security), group: .network,
        summary: "Stop using a public certificate authority", statuses: [204])
}
