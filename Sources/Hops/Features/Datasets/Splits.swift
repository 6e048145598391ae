// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsModel
internal import HopsViews

typealias Split = TrainingDataset.Split

extension Split {
    static let training = "train"

    static func name(parsing text: String) throws(HopsError) -> String {
        let name = Name.folded(text)
        guard [training, "validation", "val", "test"].contains(name) else {
            throw HopsError(.invalid, "invalid split name `\(text)`", hint: "use train, validation (or val) and test")
        }
        return name == "val" ? "validation" : name
    }

    /// Parses `NAME:SHARE` or `NAME:[START]..[END]`.
    fileprivate init(parsing text: String) throws(HopsError) {
        let invalid = HopsError(
            .invalid, "invalid split `\(text)`",
            hint: "write shares as train:0.8,test:0.2, or times as train:..2024-06-01,test:2024-06-01..")
        guard case (let head, let tail?) = text.cut(at: ":") else { throw invalid }
        self.init(name: try Self.name(parsing: head))
        let limits = tail.split(separator: "..", omittingEmptySubsequences: false).map { String($0).trimmed }
        if limits.count == 2 {
            (start, end) = (Timestamp(parsing: limits[0]), Timestamp(parsing: limits[1]))
            guard (start == nil) == limits[0].isEmpty, (end == nil) == limits[1].isEmpty else { throw invalid }
        } else {
            guard let number = Double(tail.trimmed) else { throw invalid }
            guard number > 0, number <= 1 else {
                throw HopsError(.invalid, "the share of split `\(name)` must be greater than 0 and at most 1")
            }
            share = number
        }
    }
}

extension [Split] {
    /// Parses splits that are separated by commas, and checks that they fit together.
    init(parsing texts: [String]) throws(HopsError) {
        self = []
        for text in texts.flatMap({ $0.splitBytes(at: ",", omittingEmpty: false) }) {
            let split = try Split(parsing: text)
            for other in self {
                guard other.name != split.name else {
                    throw HopsError(.invalid, "split `\(split.name)` is listed twice")
                }
                guard (other.share == nil) == (split.share == nil) else {
                    throw HopsError(.invalid, "give either shares or times for all splits, not both")
                }
                guard split.share != nil || Self.isBefore(split, other) || Self.isBefore(other, split) else {
                    throw HopsError(.invalid, "the times of the splits `\(other.name)` and `\(split.name)` overlap")
                }
            }
            append(split)
        }
        guard isEmpty || contains(where: { $0.name == Split.training }) else {
            throw HopsError(.invalid, "one of the splits must be `\(Split.training)`")
        }
        let total = compactMap(\.share).reduce(0, +)
        guard !isRandom || abs(total - 1) < 1e-6 else {
            throw HopsError(.invalid, "the shares of the splits add up to \(Float(total)), but must add up to 1")
        }
    }

    var isRandom: Bool { first?.share != nil }

    /// The positions of the random splits among the shuffled rows. Each gets its share rounded down, and the last
    /// one gets the rest.
    func ranges(rows: Int64) -> [Range<Int64>] {
        // In floating point, 0.29 of 100 rows would be 28.
        let unit: Int128 = 1_000_000_000_000_000
        var start: Int64 = 0
        return enumerated().map { index, split in
            let size = Int64(Int128(rows) * Int128(((split.share ?? 0) * Double(unit)).rounded()) / unit)
            let end = index == count - 1 ? rows : Swift.min(rows, start + size)
            defer { start = end }
            return start..<end
        }
    }

    private static func isBefore(_ first: Split, _ second: Split) -> Bool {
        guard let end = first.end, let start = second.start else { return false }
        return end <= start
    }
}
