// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Model
import Testing

@Suite struct ExternalPlaceTests {
    @Test(arguments: [
        "db.example.org:5432", "db.example.org", "nas", "192.0.2.7", "192.0.2.7:53/udp", "2001:db8::7",
        "[2001:db8::7]:443",
    ])
    func `hosts and addresses are read and written alike`(text: String) throws {
        let place = try ExternalPlace(text)
        expectEqual(place.description, text)
        try expectEqual(JSON.decodeExact([ExternalPlace].self, from: Data(try JSON.encodeExact([place]))), [place])
    }

    @Test func `names of hosts are in lower case and end without a point`() throws {
        try expectEqual(ExternalPlace("DB.Example.org.:5432/tcp").description, "db.example.org:5432")
    }

    @Test(arguments: [
        ("https://api.example.org/v1", "is a URL"), ("127.0.0.1:80", "the calling container itself"),
        ("[::1]:80", "the calling container itself"), ("0.0.0.0", "the calling container itself"),
        ("localhost:80", "inside the cluster"), ("web.default.hive.internal", "inside the cluster"),
        ("10.0.0.256", "is not a valid IP address"),
        ("fd00::1::", "is not a valid IP address"), ("*.example.org", "must not be a wildcard"),
        ("db_.example.org:x", "invalid port"),
        ("db..example.org", "has the invalid label"), ("", ""), (":80", ""),
    ])
    func `what containers do not reach there is refused in words`(text: String, words: String) {
        let problem = #expect(throws: Problem.self) { try ExternalPlace(text) }
        #expect(words.isEmpty || problem?.detail.contains(words) == true, "\(problem?.detail ?? "")")
    }
}
