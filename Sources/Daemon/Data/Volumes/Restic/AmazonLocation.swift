// SPDX-License-Identifier: Apache-2.0

/// An S3 repository in a region of Amazon that is newer than restic.
///
/// restic replaces every host that it recognises as Amazon's with one from its own list, and takes that of `us-east-1` for
/// an unknown region. This spells the location so that restic does not recognise the host and leaves it alone.
struct AmazonLocation: Hashable {
    /// Those of the version in `packaging/restic`.
    static let knownRegions: Set<Substring> = Set(
        """
        af-south-1 ap-east-1 ap-east-2 ap-northeast-1 ap-northeast-2 ap-northeast-3 ap-south-1 ap-south-2 ap-southeast-1 \
        ap-southeast-2 ap-southeast-3 ap-southeast-4 ap-southeast-5 ap-southeast-7 ca-central-1 ca-west-1 cn-north-1 \
        cn-northwest-1 eu-central-1 eu-central-2 eu-north-1 eu-south-1 eu-south-2 eu-west-1 eu-west-2 eu-west-3 \
        il-central-1 me-central-1 me-south-1 mx-central-1 sa-east-1 us-east-1 us-east-2 us-gov-east-1 us-gov-west-1 \
        us-west-1 us-west-2
        """.split(separator: " "))

    var location: String
    var region: String
    /// The value of restic's option `s3.bucket-lookup`.
    var lookup: String

    /// - Returns: nil for a location that restic handles correctly.
    init?(_ given: String) {
        let pattern =
            #/s3:(https?://)?s3\.((?:dualstack\.)?([a-z0-9-]+-[0-9]+)\.amazonaws\.com(?:\.cn)?)(?::443)?/([^/]+)(.*)/#
        guard let (_, scheme, domain, region, bucket, path) = given.wholeMatch(of: pattern)?.output,
            !Self.knownRegions.contains(region)
        else { return nil }
        self.region = String(region)
        let start = "s3:\(scheme ?? "https://")"
        let label = domain.hasPrefix("dualstack.") ? "s3.dualstack" : "s3"
        if !bucket.contains("."), bucket.utf8.count + label.utf8.count < 63 {
            // restic puts the bucket `NAME.s3` in front of the host, which gives Amazon's usual `NAME.s3.REGION.amazonaws.com`.
            location = "\(start)\(domain.trimmingPrefix("dualstack."))/\(bucket).\(label)\(path)"
            lookup = "dns"
        } else {
            // restic's patterns depend on case, but host names do not.
            location = "\(start)S3.\(domain)/\(bucket)\(path)"
            lookup = "path"
        }
    }
}
