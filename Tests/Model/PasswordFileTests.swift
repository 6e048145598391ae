// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct PasswordFileTests {
    private func file(_ text: String) -> PasswordFile { PasswordFile(SecretBytes(Array(text.utf8))) }

    @Test func `comments, empty lines and Windows line ends are accepted`() {
        let parsed = file("# staff\r\n\r\nann:$2y$05$x\r\nbob:$6$salt$x:Bob\ncy:$y$j9T$s$x\ndi:$5$rounds=9000$s$x")
        expectEqual(parsed.fault, nil)
        expectEqual(parsed.users.map(\.name), ["ann", "bob", "cy", "di"])
        expectEqual(parsed.users.map(\.hash).prefix(2), ["$2y$05$x", "$6$salt$x"])
    }

    @Test(arguments: [
        "$6$rounds=2000000$s$x", "$5$rounds=99999999999999999999999$s$x", "$2b$13$x", "$2b$31$x", "$y$jFT$s$x",
        "$y$j9T/.$s$x",
    ])
    func `a hash that would stall the proxy is left out`(hash: String) {
        let parsed = file("ann:$2b$12$x\nbob:\(hash)\n")
        expectEqual(parsed.users.map(\.name), ["ann"])
        expectEqual(parsed.fault?.message, "line 2 has a hash that takes too much CPU time to check")
    }

    @Test(arguments: ["open-sesame", "open:sesame", "a:$apr1$sesame$x", "a:$7$sesame$x", "a\u{600} b:$1$sesame$x"])
    func `a fault names the line and quotes nothing`(line: String) throws {
        let parsed = file(line), fault = try #require(parsed.fault)
        #expect(parsed.users.isEmpty && fault.message.hasPrefix("line 1 is not NAME:HASH"))
        #expect(!(fault.message + fault.hint).contains("sesame"))
    }

    @Test func `many hashes together have a limit`() {
        let costly = file((1...17).map { "u\($0):$2b$12$x\n" }.joined())
        expectEqual(costly.users.count, 16)
        expectEqual(costly.fault?.message.hasPrefix("line 17 exceeds"), true)
        expectEqual(file((1...2_000).map { "u\($0):$2y$05$x\n" }.joined()).fault, nil)
    }
}
