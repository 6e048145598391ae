// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// One page of a directory's names, in the order of their bytes. Its memory does not depend on the size of the directory.
public struct SortedNames {
    public private(set) var names: [[UInt8]] = []
    /// The number of names that follow this page.
    public private(set) var remaining: Int = 0

    /// Blocks.
    /// - Parameters:
    ///   - stream: from `fdopendir`.
    ///   - last: the last name of the previous page.
    ///   - readMax: the rest of a larger directory is ignored.
    public init(reading stream: OpaquePointer, after last: [UInt8] = [], count: Int, readMax: Int = .max) {
        var ceiling: [UInt8]?
        while names.count + remaining < readMax, let entry = readdir(stream) {
            let name = withUnsafeBytes(of: &entry.pointee.d_name) { Array($0.prefix { $0 != 0 }) }
            guard name != [46], name != [46, 46], last.lexicographicallyPrecedes(name) else { continue }
            if let ceiling, ceiling.lexicographicallyPrecedes(name) {
                remaining += 1
                continue
            }
            names.append(name)
            if names.count == 2 * count {
                keepFirst(count)
                ceiling = names.last
            }
        }
        keepFirst(count)
    }

    private mutating func keepFirst(_ count: Int) {
        names.sort { $0.lexicographicallyPrecedes($1) }
        let surplus = max(0, names.count - count)
        names.removeLast(surplus)
        remaining += surplus
    }
}
