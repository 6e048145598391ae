// SPDX-License-Identifier: Apache-2.0

/// How long to wait for an app. `WaitDeadline` extends or shortens only a default timeout.
package struct WaitTimeout: Sendable {
    package let duration: Duration
    /// The user has not chosen the duration.
    package let isDefault: Bool

    package static func byDefault(_ duration: Duration) -> Self { Self(duration: duration, isDefault: true) }

    package static func exactly(_ duration: Duration) -> Self { Self(duration: duration, isDefault: false) }
}
