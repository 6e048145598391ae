// SPDX-License-Identifier: Apache-2.0

/// Labels that record where a service came from.
package enum OriginLabel {
    /// The label that Docker Compose puts on its containers.
    package static let compose = "com.docker.compose.project"
    /// Set by `import kube`.
    package static let kubernetes = "hivemind.import"
}
