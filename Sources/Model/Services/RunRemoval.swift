// SPDX-License-Identifier: Apache-2.0

/// A label of what runs once, for nobody who waits, and is to leave nothing behind: the leader deletes its app when it has ended.
public enum RunRemoval {
    public static let key = "hivemind.remove-at-end"

    public static func label(_ spec: inout ServiceSpec) { spec.labels[key] = "true" }
    public static func isAsked(of spec: ServiceSpec) -> Bool { spec.labels[key] == "true" }
}
