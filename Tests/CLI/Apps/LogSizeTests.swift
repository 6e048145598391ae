// SPDX-License-Identifier: Apache-2.0
import APIClient
import Expectations
import Model
import Testing

@testable import Parse

@Suite struct LogSizeTests {
    @Test func `options of Docker become one size`() throws {
        try expectEqual(DockerLogOptions.size([]), nil)
        try expectEqual(DockerLogOptions.size(["max-size=10m", "max-file=5"]), Int64(50 << 20))
        try expectEqual(DockerLogOptions.size(["max-size=1k"]), LogSize.range.lowerBound)
        try expectEqual(DockerLogOptions.size(["max-size=-1"]), LogSize.range.upperBound)
    }

    @Test(arguments: ["tag=a", "max-size", "max-size=much", "max-file=0"])
    func `what is no size is refused`(word: String) {
        #expect(throws: CLIError.self) { try DockerLogOptions.size([word]) }
    }

    @Test func `files together are never larger than the size`() {
        expectEqual(LogSize(nil).files, 3)
        expectEqual(LogSize(nil).fileBytes, LogSize.usualFileBytes)
        for bytes in [LogSize.range.lowerBound, 50 << 20, LogSize.range.upperBound] {
            let size = LogSize(bytes)
            #expect(size.files * size.fileBytes <= bytes && size.fileBytes >= 4096 && size.files <= 100)
        }
    }
}
