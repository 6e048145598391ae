// SPDX-License-Identifier: Apache-2.0

/// Labels that record where a service came from.
enum OriginLabel {
    /// The label that Docker Compose puts on its containers.
    static let compose = "com.docker.compose.project"
    /// Set by `import kube`.
    static let kubernetes = "hivemind.import"
}
