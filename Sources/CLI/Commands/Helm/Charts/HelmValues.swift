// SPDX-License-Identifier: Apache-2.0
package import Compose

/// Values that an upgrade uses again.
package enum HelmValues {
    /// Helm reads every number of a values file as a float, and prints one from this size on as `1e+06`.
    private static let exponentMin: Int = 1_000_000

    /// The arguments for `--set` that keep the large integers of `reused` integers, unless `merged` has overridden them.
    package static func integers(of reused: Value, in merged: Value?, at path: String = "") -> [String] {
        if let number: Int = reused.integer {
            let isKept: Bool = merged?.integer.map { Double($0) == Double(number) } ?? false
            return isKept && number.magnitude >= exponentMin ? ["\(path)=\(number)"] : []
        }
        if let list: [Value] = reused.list, let others: [Value] = merged?.list {
            return zip(list, others).enumerated().flatMap { integers(of: $1.0, in: $1.1, at: "\(path)[\($0)]") }
        }
        return (reused.map?.entries ?? []).flatMap { entry -> [String] in
            let key: String = entry.key.map { ".,=[\\".contains($0) ? "\\\($0)" : String($0) }.joined()
            return integers(of: entry.value, in: merged?[entry.key], at: path.isEmpty ? key : "\(path).\(key)")
        }
    }
}
