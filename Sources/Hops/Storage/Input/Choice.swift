// SPDX-License-Identifier: Apache-2.0
/// Why a value cannot be read. The table adds the file, row and column.
struct CellFault: Error {
    /// A sentence that follows the value, such as "is not a valid int".
    var reason: String
    var hint: String?

    init(_ reason: String, hint: String? = nil) { (self.reason, self.hint) = (reason, hint) }
}

/// One of two conventions that a column follows: decimal point or comma, day or month first.
///
/// Some values fit only one convention and so prove it. The others are read with `isFirst`, and are read again if that
/// turns out to be wrong.
struct Choice {
    struct Sighting {
        var row: Int
        var text: String
    }

    var isFirst: Bool
    /// Whether an option or an earlier pass decided.
    var isSettled = false
    private(set) var proof: Sighting?
    private(set) var isProven = false
    /// The first value that must not be read without a proof.
    private(set) var doubt: Sighting?
    private var wasAssumed = false
    /// Whether a value was read with the wrong convention, or could not be read.
    var needsRepeat = false

    init(isFirst: Bool, isSettled: Bool = false) { (self.isFirst, self.isSettled) = (isFirst, isSettled) }

    /// Records a value that fits only one convention.
    mutating func prove(_ first: Bool, by value: Bytes, row: Int, option: StaticString) throws {
        if isProven && first == isFirst { return }
        if let proof {
            throw CellFault(
                "is written differently from `\(proof.text)` in row \(proof.row)",
                hint: "use one format in the whole column")
        }
        guard !isSettled || first == isFirst else { throw CellFault("does not match \(option)") }
        (proof, isProven) = (Sighting(row: row, text: value.excerpt), true)
        settle(first)
    }

    /// Records a value that fits both conventions.
    /// - Parameter hasDefault: whether the first convention applies unless something proves the other one.
    mutating func assume(for value: Bytes, row: Int, hasDefault: Bool) {
        guard !isSettled else { return }
        wasAssumed = true
        if !hasDefault, doubt == nil { doubt = Sighting(row: row, text: value.excerpt) }
    }

    mutating func settle(_ first: Bool) {
        if wasAssumed && first != isFirst { needsRepeat = true }
        (isFirst, isSettled, doubt) = (first, true, nil)
    }
}
