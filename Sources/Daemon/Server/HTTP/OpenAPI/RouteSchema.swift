// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The objects of `AppSchema` for the routes of a service.
enum RouteSchema {
    typealias Field = AppSchema.Field

    private static let weight: AppSchema.Shape = .number(0...1000)
    private static let target: [Field] = [
        Field("app", .text(most: 40), "App that receives the requests.", isRequired: true),
        Field("service", .text(most: 40), "Its service."),
        Field("port", .number(1...65535), "Container port. Default: the published port, or that of the image."),
    ]

    static let route: [Field] = [
        Field("address", .text(), "Domain, with an optional path and header conditions.", isRequired: true),
        Field("spec", .object(.routeSpec), "Settings, as in `PUT /v1/routes/{name}`.", isRequired: true),
        Field("keeps_users", .flag, "A deploy of this route without `users` keeps them."),
        Field("keeps_allow", .flag, "A deploy of this route without `allow` keeps it."),
        Field("keeps_forward_auth", .flag, "A deploy of this route without `forward_auth` keeps it."),
    ]

    static let share: [Field] = target + [Field("weight", weight, "Its part of the requests.", isRequired: true)]

    static let spec: [Field] =
        target + [
            Field("weight", weight, "The part of the requests that the route's own service receives."),
            Field("shares", .list(.object(.routeShare), most: 20), "Other services that receive requests."),
            Field("https", .words(WebRouteSpec.HTTPS.allCases.map(\.rawValue)), "Use of HTTPS. Default: auto."),
            Field("certificate", .text(), "Secret with a certificate and its key."),
            Field("strip_path", .flag, "Remove the route's path from requests."),
            Field("redirect", .text(most: 1000), "Redirect requests to this URL."),
            Field("maintenance", .flag, "Answer with the maintenance page."),
            Field("timeout_milliseconds", .number(1000...86_400_000), "Time for the app to respond."),
            Field("body_bytes_max", .number(1...Int64.max), "Maximum size of a request body."),
            Field("requests_per_second", .number(1...1_000_000), "Rate limit for each client."),
            Field("users", .text(), "Secret with a password file."),
            Field("forward_auth", .text(most: 1000), "URL of a service that decides whether a request may pass."),
            Field("forward_auth_headers", .list(.text(), most: 50), "More headers of its answer that the app gets."),
            Field("allow", .list(.text(), most: 200), "Client networks that have access."),
            Field("public", .flag, "Do not inherit the login and `allow` from other routes."),
            Field("sticky", .flag, "Keep a browser on one replica."),
            Field("balance", .words(WebRouteSpec.Balance.allCases.map(\.rawValue)), "How a replica is chosen."),
            Field("headers", .map(.text(), most: 50), "Headers that are set on requests."),
            Field("response_headers", .map(.text(), most: 50), "Headers that are set on responses."),
            Field("compress", .flag, "Compress text responses."),
            Field("http2", .flag, "The app speaks HTTP/2 without TLS."),
            Field("proxy_protocol", .flag, "The app reads the PROXY protocol."),
            Field("log_queries", .flag, "Keep query strings in the request log."),
            Field("tracing", .flag, "Create and continue W3C traces."),
            Field("trace_sample_rate", .fraction, "Fraction of new traces that are sampled."),
            Field("circuit_breaker", .number(1...1000), "Consecutive errors after which a replica is paused."),
        ]
}
