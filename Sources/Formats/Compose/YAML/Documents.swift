// SPDX-License-Identifier: Apache-2.0
import Yams

/// The YAML documents of one file. Yams gives the nodes; what they mean is decided here and by their keys.
struct Documents {
    let file: String
    /// The written values, and the size with all aliases expanded.
    let size: (written: Int, expanded: Int)
    private let roots: [Yams.Node]
    /// Anchors live as long as it does.
    private let parser: Yams.Parser

    /// Written values and uses of anchors, as many as Compose allows.
    static let valuesMax = 100_000
    /// What anchors may grow to, as `Value.size` counts.
    static let expandedMax = 1_000_000
    static let depthMax = 100
    private static let separatorsMax = 500_000

    init(_ text: String, file: String) throws(ComposeError) {
        self.file = file
        let (aliases, separators) = Self.count(in: text)
        if aliases > Self.valuesMax { throw Self.tooLarge(file, "uses of anchors") }
        if separators > Self.separatorsMax { throw Self.tooLarge(file, "values") }
        let extent = try YAMLExtent(text, file: file)
        size = (extent.written, extent.expanded)
        do {
            parser = try Yams.Parser(yaml: text, resolver: .basic, encoding: .utf8)
            var roots: [Yams.Node] = []
            while let root = try parser.nextRoot() { roots.append(root) }
            self.roots = roots
        } catch let error as YamlError {
            throw ComposeError([SyntaxFault.make(error, text: text, file: file)])
        } catch {
            throw ComposeError(.syntax, "\(error)", at: Place(file: file, line: 1))
        }
    }

    /// `name:`, of which the variable `COMPOSE_PROJECT_NAME` is made before there are any others.
    var projectName: String? {
        roots.compactMap { root in
            root.mapping?.first { $0.key.scalar?.string == "name" }?.value.scalar?.string
        }.last { !$0.isEmpty }
    }

    /// The documents as values, with variables put in; nil leaves `$` alone.
    func values(_ interpolation: Interpolation?, mergesLists: Bool = false, _ findings: inout Findings)
        throws(ComposeError) -> [Value]
    {
        var builder = ValueBuilder(file: file, interpolation: interpolation, findings: findings)
        defer {
            findings = builder.findings
            for use in builder.interpolation?.uses ?? [] { findings.uses.add(use) }
        }
        builder.mergesLists = mergesLists
        var values: [Value] = []
        // Variables can make the values larger than the text was.
        var total = 0
        for root in roots {
            guard let (value, size) = builder.build(root) else { break }
            total += size
            if total > Self.expandedMax { throw Self.tooLarge(file, "values after expanding anchors") }
            values.append(value)
        }
        return withExtendedLifetime(parser) { values }
    }

    static func tooLarge(_ file: String, _ what: String) -> ComposeError {
        let most = what == "values" || what == "uses of anchors" ? valuesMax : expandedMax
        return ComposeError(
            .tooLarge, "the file has more than \(most) \(what)", at: Place(file: file, line: 1),
            hint: "split the file and list the parts under `include`")
    }

    /// What would be many values, and many uses of anchors: looked at before a tree is made of them all. Commas and lines may also
    /// stand in texts, so that of them there may be more.
    private static func count(in text: String) -> (aliases: Int, separators: Int) {
        var (aliases, separators) = (0, 0)
        var before = UInt8(ascii: " ")
        for byte in text.utf8 {
            if before == UInt8(ascii: "*"), byte > UInt8(ascii: "/"), byte != UInt8(ascii: "{") { aliases += 1 }
            if byte == UInt8(ascii: ",") || byte == UInt8(ascii: "\n") { separators += 1 }
            before = byte
        }
        return (aliases, separators)
    }
}
