// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct ResticPlaceTests {
    @Test(arguments: [
        ("restic:/mnt//restic/", "restic:/mnt/restic"),
        ("restic:s3:https://minio:9000/b/", "restic:s3:https://minio:9000/b"),
        ("restic:s3:s3.amazonaws.com/b/shop", "restic:s3:s3.amazonaws.com/b/shop"),
        ("restic:rest:http://nas:8000/", "restic:rest:http://nas:8000"),
        ("restic:sftp:me@nas:/srv/-restic", "restic:sftp:me@nas:/srv/-restic"),
    ])
    func `a repository is spelled as restic does, in one way`(text: String, expected: String) throws {
        let order = try VolumeBackupOrder(directory: text).validated()
        expectEqual(order.directory, expected)
        let file = VolumeBackupFile(at: Timestamp(milliseconds: 0), path: "\(expected)/f.tar", node: "n", bytes: 1)
        expectEqual(file.place, expected, "its backups lie below it")
        expectEqual(file.isRemote, !expected.hasPrefix("restic:/"))
    }

    @Test(
        arguments: [
            "restic:", "restic:/", "restic:mnt", "restic:rclone:x:y", "restic:s3:", "restic:rest:https://",
            "restic:/a/../b",
            "restic:/a\nb",
            // An option of ssh would run a program.
            "restic:sftp:-oProxyCommand=x:/p", "restic:sftp:me@-oProxyCommand=x:/p", "restic:sftp://-oProxyCommand=x/p",
            // A password would be seen by everybody.
            "restic:rest:https://me:word@nas/",
        ] as [String])
    func `what is no repository is refused`(text: String) {
        #expect(throws: Problem.self) { try ResticPlace(text) }
    }

    @Test func `only a repository is made, and takes no address of a bucket`() {
        let bucket = BucketAccess(credentials: "keys", region: "eu")
        for order in [
            VolumeBackupOrder(directory: "/mnt", creates: true), VolumeBackupOrder(directory: "s3://b", creates: true),
            VolumeBackupOrder(directory: "restic:/mnt", bucket: bucket),
        ] { #expect(throws: Problem.self, "\(order)") { try order.validated() } }
    }
}
