// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

/// What opens a bucket or a repository of restic, and where a bucket is. Said once, the cluster knows it for that
/// place.
struct BucketOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Secret with a bucket's keys or a repository's password.", valueName: "secret"))
    var credentials: String?
    @Option(
        help: ArgumentHelp(
            "Of MinIO, Ceph, R2, B2 and others, with {bucket} where that is a part of the host (default Amazon's).",
            valueName: "URL"))
    var endpoint: String?
    @Option(help: ArgumentHelp("Of the bucket (default us-east-1).", valueName: "region"))
    var region: String?

    var isEmpty: Bool { credentials == nil && endpoint == nil && region == nil }

    /// Nil when nothing is said.
    /// - Parameter place: they are for.
    func access(to place: String) throws(CLIError) -> BucketAccess? {
        if isEmpty { return nil }
        guard place == VolumeRestoreRequest.latest || VolumeBackupOrder.isSealed(place) else {
            throw .usage(
                "--credentials, --endpoint and --region are for buckets, and `\(place.printable)` is none",
                hint: "leave them out, or name a bucket, s3://backups/shop, or a repository, restic:/mnt/restic")
        }
        guard let credentials else {
            throw .usage(
                "which secret has the keys? --credentials is missing",
                hint: "hivemind secret set NAME <~/.aws/credentials, then add --credentials NAME")
        }
        return BucketAccess(credentials: credentials, endpoint: endpoint, region: region)
    }
}
