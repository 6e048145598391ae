// SPDX-License-Identifier: Apache-2.0

extension Schema {
    static let deploy = Keys([
        Field("mode", .text),
        Field("replicas", .integer, keepsZero: true),
        Field("labels", .pairs()),
        Field("update_config", .keys(update), keepsZero: true),
        Field("rollback_config", .keys(update), keepsZero: true),
        Field("resources", .keys(Keys([Field("limits", .keys(limits)), Field("reservations", .keys(reservations))]))),
        Field(
            "restart_policy",
            .keys(
                Keys([
                    Field("condition", .text), Field("delay", .duration, keepsZero: true),
                    Field("max_attempts", .integer, keepsZero: true), Field("window", .duration, keepsZero: true),
                ])), keepsZero: true),
        Field(
            "placement",
            .keys(
                Keys([
                    Field("constraints", .texts), Field("preferences", .list(.keys(Keys([Field("spread", .text)])))),
                    Field("max_replicas_per_node", .integer),
                ]))),
        Field("endpoint_mode", .text),
    ])

    private static let update = Keys([
        Field("parallelism", .integer, keepsZero: true),
        Field("delay", .duration),
        Field("failure_action", .text),
        Field("monitor", .duration),
        Field("max_failure_ratio", .number),
        Field("order", .text),
    ])

    private static let limits = Keys([Field("cpus", .number), Field("memory", .bytes), Field("pids", .integer)])

    private static let reservations = Keys([
        Field("cpus", .number),
        Field("memory", .bytes),
        Field("devices", .list(.keys(deviceRequest))),
        Field(
            "generic_resources",
            .list(
                .keys(
                    Keys([
                        Field("discrete_resource_spec", .keys(Keys([Field("kind", .text), Field("value", .integer)])))
                    ])))),
    ])

    /// Devices by what they can do: the usual way to ask for a GPU.
    static let deviceRequest = Keys([
        Field("capabilities", .texts),
        Field("driver", .text),
        Field("count", .count),
        Field("device_ids", .texts),
        Field("options", .pairs()),
    ])
}
