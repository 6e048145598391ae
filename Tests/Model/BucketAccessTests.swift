// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct BucketAccessTests {
    @Test(
        arguments: [
            (nil, nil, "backups", "https backups.s3.us-east-1.amazonaws.com "),
            (nil, "eu-central-1", "a.b", "https s3.eu-central-1.amazonaws.com /a.b"),
            (nil, "cn-north-1", "backups", "https backups.s3.cn-north-1.amazonaws.com.cn "),
            ("http://127.0.0.1:9000/", nil, "backups", "http 127.0.0.1:9000 /backups"),
            ("https://minio.example:443", nil, "backups", "https minio.example /backups"),
            ("https://x.example/storage/s3", nil, "backups", "https x.example /storage/s3/backups"),
            ("https://{bucket}.oss.example", nil, "backups", "https backups.oss.example "),
        ] as [(String?, String?, String, String)])
    func `a bucket is a part of the path or of the host`(
        endpoint: String?, region: String?, bucket: String, expected: String
    ) throws {
        let access = BucketAccess(credentials: "keys", endpoint: endpoint, region: region)
        let host = try BucketHost(access.validated(), bucket: bucket)
        expectEqual("\(host.isSecure ? "https" : "http") \(host.authority) \(host.path)", expected)
    }

    @Test(arguments: [
        "minio.example", "ftp://x", "https://", "https://me:word@x", "https://x/../y", "https://x?y", "https://a b",
    ])
    func `an address that is none is refused`(endpoint: String) {
        #expect(throws: Problem.self) { try BucketAccess(credentials: "keys", endpoint: endpoint).validated() }
    }

    @Test func `a place has one spelling`() throws {
        let place = try BucketPlace("s3://b//shop/daily/")
        expectEqual(place.description, "s3://b/shop/daily")
        expectEqual(place.key("f"), "shop/daily/f")
        #expect(place.contains("s3://b/shop/daily/f") && !place.contains("s3://b/shop/daily-2/f"))
        try expectEqual(BucketPlace("s3://b").key("f"), "f")
        for text in ["s3://", "s3:///x", "/mnt", "s3://b/../x", "s3://b/./x", "s3://ü/x", "s3://b/a\nb"] {
            #expect(throws: Problem.self, "\(text)") { try BucketPlace(text) }
        }
    }
}
