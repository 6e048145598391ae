// SPDX-License-Identifier: Apache-2.0

/// Names of commands in the hints that the state machine stores. Below feature level 7 members compare these hints byte for byte, so
/// the names must be those of 0.3.0.
package enum Spelling {
    /// True only while the state machine applies a command below level 7.
    @TaskLocal package static var isReleased = false

    package static var abort: String { name("rollout abort", was: "app abort") }
    package static var acme: String { name("route acme", was: "route authority") }
    package static var appRemove: String { name("app rm", was: "app delete") }
    package static var modelUninstall: String { name("model uninstall", was: "model rm") }
    package static var networkPolicy: String { name("network policy", was: "security network-policy") }
    package static var networkPolicyShort: String { name("network policy", was: "network-policy") }
    package static var nodeRemove: String { name("node rm", was: "node remove") }
    package static var off: String { name("--off", was: "--schedule off") }
    package static var promote: String { name("rollout promote", was: "app promote") }
    package static var registryLogout: String { name("registry logout", was: "image logout") }

    private static func name(_ name: String, was released: String) -> String { isReleased ? released : name }
}
