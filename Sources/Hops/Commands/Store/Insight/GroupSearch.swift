// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsFeatures
internal import HopsModel
internal import HopsTerminal

struct GroupSearch: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "search", abstract: "Find the rows whose embedding is nearest to a vector.",
        discussion: "The search is exact. _score is a distance: the smaller, the nearer.")
    @OptionGroup var target: NameAndVersion
    @Option(
        parsing: .unconditional, help: .init("Numbers with commas between them, or a JSON list.", valueName: "numbers"))
    var vector: String
    @Option(name: [.long, .short], help: "Number of rows.") var k = 10
    @Option("Embedding to search; required if there are several.", valueName: "name") var col: String?
    @OptionGroup var global: GlobalOptions

    func run() throws {
        var text = vector.trimmed
        if text.hasPrefix("["), text.hasSuffix("]") { text = String(text.dropFirst().dropLast()) }
        let numbers = try text.splitOutsideBrackets(at: ",").enumerated().map { index, part in
            guard let number = Double(part), number.isFinite else {
                throw HopsError(
                    .invalid, "element \(index + 1) of the vector, `\(part.prefix(40))`, is not a finite number",
                    hint: "write the vector as 0.1,0.2 or [0.1, 0.2]")
            }
            return number
        }
        let client = try global.client()
        let request = SearchRequest(target.reference, vector: numbers, k: k, column: col)
        try global.output.rows(client.call(InsightOperations.search, request), from: client)
    }
}
