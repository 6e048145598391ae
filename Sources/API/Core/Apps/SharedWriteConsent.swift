// SPDX-License-Identifier: Apache-2.0
public import Model

/// How a caller allows a second server on the files of a database, which the daemon otherwise rejects.
public enum SharedWriteConsent {
    /// With the value `confirmation`, this header allows it for one request.
    public static let header: String = "Hivemind-Confirm"
    public static let confirmation: String = "shared-writes"
    /// With the value `true`, this label allows it for every change of one service.
    public static let label: String = "hivemind.allow-shared-writes"
}

extension Problem.Cause {
    /// The change would start a second server on a database's files. `Hivemind-Confirm: shared-writes` allows it.
    public static let sharedWrites: Problem.Cause = Problem.Cause(rawValue: "shared_writes")
}
