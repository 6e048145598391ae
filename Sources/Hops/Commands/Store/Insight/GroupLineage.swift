// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsFeatures
internal import HopsModel
internal import HopsTerminal

struct GroupLineage: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lineage", abstract: "Show the sources of a feature group and the objects that use it.")
    @OptionGroup var target: NameAndVersion
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let lineage = try global.client().call(InsightOperations.lineage, LineageRequest(target.reference))
        try global.json ? global.output.json(lineage) : global.output.line(lineage.drawing)
    }
}

extension Lineage {
    /// A tree below the root: first its sources, then its users. A node that was drawn before is not expanded again.
    var drawing: String {
        guard let root else { return "" }
        let names = Dictionary(nodes.map { ($0.id, "\($0.kind) \($0.name):\($0.version)".printable) }) { first, _ in
            first
        }
        let (sources, users) = (Dictionary(grouping: edges, by: \.child), Dictionary(grouping: edges, by: \.parent))
        typealias Branch = (id: Int64, isSource: Bool, indent: String, isLast: Bool)
        func branches(of id: Int64, up: Bool, down: Bool, indent: String) -> [Branch] {
            let all =
                (up ? sources[id] ?? [] : []).map { ($0.parent, true) }
                + (down ? users[id] ?? [] : []).map { ($0.child, false) }
            return all.enumerated().map { ($1.0, $1.1, indent, $0 == all.count - 1) }.reversed()
        }
        var (lines, seen) = ([names[root] ?? ""], Set<Int64>())
        var pending = branches(of: root, up: true, down: true, indent: "")
        while let branch = pending.popLast() {
            let isNew = seen.insert(branch.id).inserted
            lines.append(
                branch.indent + (branch.isLast ? "└── " : "├── ") + (branch.isSource ? "from " : "used by ")
                    + (names[branch.id] ?? "") + (isNew ? "" : " (see above)"))
            guard isNew else { continue }
            pending += branches(
                of: branch.id, up: branch.isSource, down: !branch.isSource,
                indent: branch.indent + (branch.isLast ? "    " : "│   "))
        }
        return lines.joined(separator: "\n")
    }
}
