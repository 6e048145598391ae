// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Model
import Testing

@Suite struct OrNullTests {
    private struct View: Codable {
        @OrNull var exitCode: Int?
        var hint: String?
    }

    @Test(arguments: [
        ("{}", #"{"exit_code":null}"#), (#"{"exit_code":null,"hint":null}"#, #"{"exit_code":null}"#),
        (#"{"exit_code":3}"#, #"{"exit_code":3}"#),
    ])
    func `the key may be missing when read, and is always written`(read: String, written: String) throws {
        let view = try JSON.decode(View.self, from: Data(read.utf8))
        expectEqual(String(decoding: try JSON.encode(view), as: UTF8.self), written)
    }
}
