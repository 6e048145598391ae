// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

/// What opens a bucket or a repository of restic, and where a bucket is. Said once, the cluster knows it for that
/// place.
struct BucketOptions: ParsableArguments {
    @Option("Secret that contains the bucket's access keys or the restic repository's password.", valueName: "secret")
    var credentials: String?
    @Option(
        "URL of an S3-compatible service such as MinIO, Ceph, R2 or B2 (default: Amazon S3). Use {bucket} if the "
            + "host name includes the bucket.", valueName: "URL")
    var endpoint: String?
    @Option(help: "Region of the bucket (default: us-east-1).")
    var region: String?

    var isEmpty: Bool { credentials == nil && endpoint == nil && region == nil }

    /// Nil when nothing is said.
    /// - Parameter place: they are for.
    func access(to place: String) throws(CLIError) -> BucketAccess? {
        if isEmpty { return nil }
        guard place == VolumeRestoreRequest.latest || VolumeBackupOrder.isSealed(place) else {
            throw .usage(
                "cannot use --credentials, --endpoint or --region with `\(place.printable)`: it is not a bucket or a "
                    + "restic repository",
                hint: "remove these flags, or specify a bucket (s3://backups/shop) or a repository "
                    + "(restic:/mnt/restic)")
        }
        guard let credentials else {
            throw .usage(
                "--credentials is required: it specifies the secret that contains the keys",
                hint: "run `hivemind secret set NAME <~/.aws/credentials`, then add --credentials NAME")
        }
        return BucketAccess(credentials: credentials, endpoint: endpoint, region: region)
    }
}
