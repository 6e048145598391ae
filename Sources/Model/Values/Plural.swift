// SPDX-License-Identifier: Apache-2.0

/// A count with its noun: "1 task", "2 tasks".
/// - Parameter many: the plural, if it is not the noun with an `s`: "policies", "tasks are".
package func plural(_ count: some BinaryInteger, _ noun: String, _ many: String? = nil) -> String {
    "\(count) \(count == 1 ? noun : many ?? noun + "s")"
}
