// SPDX-License-Identifier: Apache-2.0
internal import Glibc

extension Double {
    /// The number for a label or a table, with this many significant digits. It keeps all digits before the point.
    public func rounded(toDigits digits: Int) -> String {
        let whole = magnitude >= 1 && magnitude < 1e15 ? String(Int(magnitude.rounded())).utf8.count : 0
        var buffer = [CChar](repeating: 0, count: 40)
        let length = withVaList([Int32(max(digits, whole)), self]) { vsnprintf(&buffer, 40, "%.*g", $0) }
        return String(decoding: buffer.prefix(Int(length)).map { UInt8($0) }, as: UTF8.self)
    }
}
