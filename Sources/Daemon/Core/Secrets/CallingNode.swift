// SPDX-License-Identifier: Apache-2.0
internal import Model
package import Raft
package import Store

extension StateView {
    /// Nil for a member that is not in the cluster now.
    package func currentNode(_ member: MemberID) throws -> NodeRow? {
        guard let node = try nodes().first(where: { $0.member == member }) else { return nil }
        return try meta().configuration.membership.removed.contains(member) ? nil : node
    }

    /// - Throws: `forbidden` for a member that is not in the cluster now.
    package func requireMember(_ member: MemberID) throws {
        guard try currentNode(member) != nil else {
            throw Problem(.forbidden, "Raft member \(member) does not belong to this cluster")
        }
    }
}
