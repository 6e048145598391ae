// SPDX-License-Identifier: Apache-2.0

extension TrainingDataset {
    /// True for a dataset of version 0.3.0. It keeps its values, because its joins and the columns that its Python
    /// functions get follow the rules of that version.
    public var usesOldRules: Bool { rules == nil }
}

extension [TrainingDataset] {
    /// Version 0.3.0 used the statistics of the newest dataset, and the datasets that it computed still do.
    var oldDefault: TrainingDataset? { last { $0.fitted == nil } }
}
