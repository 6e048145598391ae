// SPDX-License-Identifier: Apache-2.0
internal import Model
public import Store

extension Alert {
    /// - Parameter milliseconds: negative for a clock that is behind.
    public init(clockOf node: String, aheadBy milliseconds: Int64) {
        let seconds: Int64 = abs(milliseconds) / 1_000
        let size: String =
            seconds >= 172_000
            ? "\((seconds + 43_200) / 86_400) days"
            : seconds >= 7_000 ? "\((seconds + 1_800) / 3_600) hours" : "\(Double(abs(milliseconds) / 100) / 10) s"
        self.init(
            rule: "clock_apart", kind: "node", name: node,
            message:
                "the clock of node `\(node)` is \(size) \(milliseconds > 0 ? "ahead of" : "behind") the cluster's time",
            hint: "enable time synchronization on the node: timedatectl set-ntp true")
    }
}
