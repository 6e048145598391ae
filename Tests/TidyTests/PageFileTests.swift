// SPDX-License-Identifier: Apache-2.0
import Foundation
import TestSupport
import Testing

@Suite struct PageFileTests {
    @Test func `every file of the web page is part of the program`() throws {
        let names = try FileManager.default.contentsOfDirectory(atPath: "\(Repository.root)/Sources/Daemon/Page/Assets")
            .sorted()
        let source = try Repository.text("Sources/Daemon/Page/page.c")
        let listed = source.matches(of: /#embed "Assets\/([^"]+)"/).map { String($0.1) }.sorted()
        #expect(names == listed)
        #expect(names.allSatisfy { source.contains("FILE_OF(\"\($0)\"") })
    }

    @Test func `the page warns of the programs that the command line warns of`() throws {
        let command = try Repository.text("Sources/CLI/NetworkCommands/Network/NetworkExposure.swift")
        let page = try Repository.text("Sources/Daemon/Page/Assets/exposure.js")
        let known: [String] = command.matches(of: /(\d+|"[a-z]+"): "([^"]+)"/).map {
            let key: String = String($0.1).filter { $0.isLetter || $0.isNumber }
            return "\(key): '\($0.2)'"
        }
        #expect(known.count > 20)
        for program in known { #expect(page.contains(program), "\(program)") }
    }
}
