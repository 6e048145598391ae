// SPDX-License-Identifier: Apache-2.0
package import Model

/// Fixes that databases and the cluster's backups share.
extension FixAction {
    package static let bucketPlaceholders: Options = [("to", "s3://BUCKET/PREFIX"), ("credentials", "SECRET")]
    package static let anotherNode: FixAction = FixAction(.nodeAdd, ["root@ADDRESS"], needsInput: true)
}
