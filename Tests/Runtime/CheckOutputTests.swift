// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import ContainerRuntime

@Suite struct CheckOutputTests {
    @Test func `of a check by curl the error is left, not its progress`() {
        let table = "0     0    0     0    0     0      0      0 --:--:--  0:00:01 --:--:--     0"
        let output = """
              % Total    % Received % Xferd  Average Speed   Time    Time     Time  Current
                                             Dload  Upload   Total   Spent    Left  Speed
            \r  \(table)\r  \(table)
            curl: (22) The requested URL returned error: 500

            """
        expectEqual(CheckOutput.text(Array(output.utf8)), "curl: (22) The requested URL returned error: 500")
    }

    @Test func `what else a check says stays, and of much the end`() {
        expectEqual(CheckOutput.text(Array("  5 % Total\n\nwell\n".utf8)), "5 % Total\nwell")
        let long = CheckOutput.text(Array((String(repeating: "word ", count: 300) + "end").utf8))
        expectEqual(long.count, 500)
        #expect(long.hasSuffix("word end"))
    }
}
