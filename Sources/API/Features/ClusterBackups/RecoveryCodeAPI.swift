// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoints for the code that opens the cluster's backups.
package enum RecoveryCodeAPI {
    package static let get = Endpoint<NoBody, RecoveryCodeView>(
        .get, "/v1/cluster/recovery-code", access: .read(.snapshot), group: .cluster,
        summary: "Show whether the recovery code was confirmed")
    /// A write, so that the audit log has it.
    package static let show = Endpoint<NoBody, RecoveryCodeView>(
        .post, "/v1/cluster/recovery-code/show", access: .write(.snapshot), group: .cluster,
        summary: "Get the recovery code from a voter")
    package static let confirm = Endpoint<RecoveryCodeRequest, RecoveryCodeView>(
        .post, "/v1/cluster/recovery-code/confirm", access: .write(.snapshot), group: .cluster,
        summary: "Confirm that the recovery code is stored outside the cluster")
}

package struct RecoveryCodeRequest: Hashable, Codable, Sendable {
    package var recoveryCode: Secret

    package init(recoveryCode: Secret) { self.recoveryCode = recoveryCode }
}

package struct RecoveryCodeView: Hashable, Codable, Sendable {
    /// Nil until an admin has entered the code.
    package var confirmedAt: Timestamp?
    package var confirmedBy: String?
    /// Only in the reply to `show`.
    package var recoveryCode: String?

    package init(confirmedAt: Timestamp?, confirmedBy: String?) {
        (self.confirmedAt, self.confirmedBy) = (confirmedAt, confirmedBy)
    }
}
