// SPDX-License-Identifier: Apache-2.0

/// The keys of a Compose file outside of services.
enum Schema {
    typealias Field = Keys.Field

    static let file = Keys([
        Field("name", .text),
        Field("version", .text),
        Field("include", .list(.short(include, .key("path")))),
        Field("services", .map(.keys(service))),
        Field("networks", .map(.keys(network))),
        Field("volumes", .map(.keys(volume))),
        Field("secrets", .map(.keys(secret))),
        Field("configs", .map(.keys(config))),
        Field("models", .map(.anything)),
    ])

    static let include = Keys([
        Field("path", .texts), Field("project_directory", .text), Field("env_file", .texts),
    ])

    static let network = Keys([
        Field("name", .text),
        Field("driver", .text),
        Field("driver_opts", .map(.text)),
        Field(
            "ipam",
            .keys(
                Keys([
                    Field("driver", .text),
                    Field(
                        "config",
                        .list(
                            .keys(
                                Keys([
                                    Field("subnet", .text), Field("gateway", .text), Field("ip_range", .text),
                                    Field("aux_addresses", .map(.text)),
                                ])), .key("subnet"))),
                    Field("options", .map(.text)),
                ]))),
        Field("external", .external),
        Field("internal", .flag),
        Field("attachable", .flag),
        Field("labels", .pairs()),
        Field("enable_ipv4", .flag, keepsZero: true),
        Field("enable_ipv6", .flag, keepsZero: true),
    ])

    static let volume = Keys([
        Field("name", .text),
        Field("driver", .text),
        Field("driver_opts", .map(.text)),
        Field("external", .external),
        Field("labels", .pairs()),
    ])

    static let secret = Keys([
        Field("name", .text),
        Field("file", .path),
        Field("environment", .text),
        Field("external", .external),
        Field("labels", .pairs()),
        Field("driver", .text),
        Field("driver_opts", .map(.text)),
        Field("template_driver", .text),
    ])

    static let config = Keys([
        Field("name", .text),
        Field("file", .path),
        Field("environment", .text),
        Field("content", .text, keepsZero: true),
        Field("external", .external),
        Field("labels", .pairs()),
        Field("template_driver", .text),
    ])
}
