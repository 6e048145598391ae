// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import APIClient

struct SSHTests {
    @Test func `a destination becomes arguments of ssh, and is saved in a form that reads back the same`() throws {
        let cases: [(text: String, arguments: String)] = [
            ("edge", "-- edge"), ("ssh://ada@edge/", "-l ada -- edge"), ("ada@edge:2222", "-l ada -p 2222 -- edge"),
            ("ada@corp.example@10.0.0.1", "-l ada@corp.example -- 10.0.0.1"), ("root@fd00::1", "-l root -- fd00::1"),
            ("ssh://[fd00::1]:22/run/a.sock", "-p 22 -- fd00::1"),
        ]
        for (text, arguments) in cases {
            let destination: SSHDestination = try SSHDestination(text)
            let saved: SSHDestination = try SSHDestination(destination.description)
            #expect(destination.arguments.joined(separator: " ") == arguments && saved == destination, "\(text)")
        }
    }

    @Test func `anything but a plain destination is rejected`() {
        let texts: [String] = [
            "", "ssh://", "@edge", "ada@", "-v", "-v@edge", "edge:", "edge:0", "edge:65536", "edge:ssh", "[fd00::1",
            "[fd00::1]22", "a b", "a;b", "ada:secret@edge", "tcp://edge", "edge/a b", "é",
        ]
        let accepted: [String] = texts.filter { (try? SSHDestination($0)) != nil }
        #expect(accepted.isEmpty)
    }
}
