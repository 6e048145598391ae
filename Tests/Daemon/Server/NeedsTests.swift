// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import Model
import Testing

@testable import Images

@Suite struct NeedsTests {
    private static func spec(_ image: String, digest: String? = nil, volume: String? = nil) -> ServiceSpec {
        ServiceSpec(
            name: "web", image: image, imageDigest: digest,
            mounts: volume.map { [MountSpec(source: .volume($0), target: "/data")] } ?? [])
    }

    private let needs = Needs([
        (app: ObjectKey(name: "web"), spec: spec("nginx:2", digest: "sha256:2", volume: "data-{replica}")),
        (app: ObjectKey(name: "web"), spec: spec("nginx:1", digest: "sha256:1", volume: "data")),
        (app: ObjectKey(namespace: "shop", name: "db"), spec: spec("reg.example/db", volume: "rows")),
    ])

    @Test func `an image is needed by its name in any form, or by what a release was made from`() {
        func isNeeded(_ name: String, _ digest: String = "sha256:9") -> Bool {
            needs.contains(ImageSummary(name: name, digest: digest, sizeBytes: 1, createdAt: nil))
        }
        #expect(isNeeded("docker.io/library/nginx:2") && isNeeded("reg.example/db:latest"))
        // The tag has gone on to another image since.
        #expect(isNeeded("docker.io/library/nginx:latest", "sha256:1"))
        #expect(!isNeeded("docker.io/library/nginx:3") && !isNeeded("reg.example/db:2"))
    }

    @Test(arguments: [
        ("docker.io/library/nginx:2", "sha256:9", "nginx:2"),
        ("localhost:5000/team/db:latest", "sha256:9", "localhost:5000/team/db"),
        // The tag has gone on to another image since.
        ("docker.io/library/other:1", "sha256:1", "nginx:1"),
    ])
    func `a spec that needs an image has one of its words`(name: String, digest: String, reference: String) throws {
        let image = ImageSummary(name: name, digest: digest, sizeBytes: 1, createdAt: nil)
        let spec = Self.spec(reference, digest: "sha256:1")
        #expect(Needs([(app: ObjectKey(name: "web"), spec: spec)]).contains(image))
        let text = String(decoding: try JSON.encode(spec), as: UTF8.self), words = Needs.words(for: image)
        #expect(text.contains(words.0) || text.contains(words.1), "\(words) in \(text)")
    }

    @Test func `a volume is needed while any release mounts it, also that of a replica which does not run`() {
        #expect(needs.contains(volume: ObjectKey(name: "data")) && needs.contains(volume: ObjectKey(name: "data-7")))
        #expect(needs.contains(volume: ObjectKey(namespace: "shop", name: "rows")))
        #expect(!needs.contains(volume: ObjectKey(name: "rows")) && !needs.contains(volume: ObjectKey(name: "data-x")))
    }
}
