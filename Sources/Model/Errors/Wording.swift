// SPDX-License-Identifier: Apache-2.0

/// Selects between the current and the released wording of text that the state machine stores.
///
/// Below feature level 7, members compare refusals, reasons and timeline details byte for byte. While a cluster can still have
/// members of 0.1.0 or 0.2.0, every member must therefore store the text of those releases.
package enum Wording {
    /// The first feature level at which the current wording is stored.
    package static let level = FeatureLevel.level6

    /// True only while the state machine applies a command below `level`.
    @TaskLocal package static var isReleased = false
}

/// Returns `text`, or `released` while the state machine applies a command below `Wording.level`.
///
/// Never edit a `was:` text: it must match the released programs exactly.
package func worded(_ text: @autoclosure () -> String, was released: @autoclosure () -> String) -> String {
    Wording.isReleased ? released() : text()
}
