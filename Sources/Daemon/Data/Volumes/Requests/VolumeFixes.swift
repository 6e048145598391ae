// SPDX-License-Identifier: Apache-2.0
package import Model

extension FixAction {
    package static func emptyRestore(ofVolume key: ObjectKey) -> FixAction {
        FixAction(.volumeRestore, key, options: [("empty", "")], label: "Restore volume \(key.name) without its data")
    }

    package static func fileRestore(ofVolume key: ObjectKey, options: Options = []) -> FixAction {
        FixAction(
            .volumeRestore, key, "FILE", options: options, label: "Restore volume \(key.name) from a file",
            needsInput: true)
    }

    /// Stores the keys of a bucket from the usual file of AWS.
    package static func setBucketKeys(in secret: ObjectKey) -> FixAction {
        var action: FixAction = FixAction(.secretSet, secret, needsInput: true)
        action.command += " <~/.aws/credentials"
        return action
    }
}
