// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Labels that record where a service came from.
package enum OriginLabel {
    package static let compose: String = ServiceSpec.projectLabel
    /// Set by `import kube`.
    package static let kubernetes = "hivemind.import"
}
