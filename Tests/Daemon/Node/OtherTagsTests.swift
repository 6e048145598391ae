// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import Backend

@Suite struct OtherTagsTests {
    @Test func `other tags of an image are named, as people wrote them`() {
        let known = ["debian:12", "docker.io/library/debian:11", "debian", "nginx:1.27", "team/debian:1", "debian:12"]
        expectEqual(OtherTags.names(of: "debian", among: known), ["debian:12", "docker.io/library/debian:11"])
        #expect(OtherTags.names(of: "debian:13", among: known).contains("debian"))
        let hint = "this node has docker.io/library/debian:12"
        #expect(OtherTags.names(of: "debian", among: ["debian:12"], besides: hint).isEmpty)
        #expect(OtherTags.names(of: "UPPER", among: known).isEmpty)
    }
}
