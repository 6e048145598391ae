// SPDX-License-Identifier: Apache-2.0

extension StoredWorkCase {
    /// The kinds of work that features keep in their own records.
    static let features: [StoredWorkCase] = []
}
