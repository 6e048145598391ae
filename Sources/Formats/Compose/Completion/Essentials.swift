// SPDX-License-Identifier: Apache-2.0

/// What an entry written out as a map cannot do without: the short forms always have it. Without it there would be nothing to
/// publish or mount, and nobody would hear of it.
enum Essentials {
    private static let needed: [(key: String, names: [String])] = [
        ("ports", ["target"]), ("secrets", ["source"]), ("configs", ["source"]), ("devices", ["source", "target"]),
    ]

    static func check(_ service: Project.Service, _ findings: inout Findings) {
        let trail = Trail("services", service.name)
        for (key, names) in needed {
            for (index, entry) in (service[key]?.list ?? []).enumerated() {
                require(names, in: entry, trail.then(key).then(index), &findings)
            }
        }
        for (index, entry) in (service["build"]?["secrets"]?.list ?? []).enumerated() {
            require(["source"], in: entry, trail.then("build").then("secrets").then(index), &findings)
        }
        for (name, limit) in service["ulimits"]?.map?.entries ?? [] where limit.map != nil {
            require(["soft", "hard"], in: limit, trail.then("ulimits").then(name), &findings)
        }
        checkDevices(service, trail, &findings)
    }

    private static func require(_ names: [String], in entry: Value, _ trail: Trail, _ findings: inout Findings) {
        for name in names where entry[name].map({ $0.isNull || $0.text == "" }) ?? true {
            findings.fail(.missing, "`\(name)` is required", key: trail, at: entry.place)
        }
    }

    /// Devices to be reserved are counted or named.
    private static func checkDevices(_ service: Project.Service, _ trail: Trail, _ findings: inout Findings) {
        let reserved = service["deploy"]?["resources"]?["reservations"]?["devices"]
        let reservations = trail.then("deploy").then("resources").then("reservations").then("devices")
        for (list, trail) in [(service["gpus"], trail.then("gpus")), (reserved, reservations)] {
            for (index, entry) in (list?.list ?? []).enumerated()
            where entry["count"] != nil && entry["device_ids"] != nil {
                findings.fail(
                    .conflict, "`count` and `device_ids` cannot be used together", key: trail.then(index),
                    at: entry.place,
                    hint: "remove one of them")
            }
        }
    }
}
