// SPDX-License-Identifier: Apache-2.0

/// The driver options of Docker's bridge networks, which have no effect on the cluster network.
package enum BridgeOptions {
    /// Nil unless the option restricts traffic.
    package static func fault(_ option: String, _ value: String) -> String? {
        let fix: String? =
            switch option.split(separator: ".").last {
            case "host_binding_ipv4" where value != "0.0.0.0": "give each published port that address"
            case "enable_icc" where value == "false": "put the services on separate networks"
            default: nil
            }
        return fix.map { "the option \(Validation.shown(option)) is not supported; remove it, and \($0)" }
    }
}
