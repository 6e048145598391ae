// SPDX-License-Identifier: Apache-2.0

/// How current a read is, `?consistency=`.
package enum ReadConsistency: String, CaseIterable, Sendable {
    /// Shows every write acknowledged before the read was asked for, by whichever member.
    case linearizable
    /// Shows every write this node's leader knows to be committed, without proof that it still leads.
    case leader
    /// Shows what this node has applied; answers without a leader.
    case local
}
