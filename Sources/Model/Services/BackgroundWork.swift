// SPDX-License-Identifier: Apache-2.0
extension ServiceSpec {
    private static let backgroundLabel: String = "hivemind.background"

    /// Work that can be repeated, such as a build or a scan. It gets only the node's free memory, and is killed before any app.
    public var isBackground: Bool {
        get { labels[Self.backgroundLabel] == "true" }
        set { labels[Self.backgroundLabel] = newValue ? "true" : nil }
    }
}
