// SPDX-License-Identifier: Apache-2.0
internal import HopsModel
internal import HopsStorage

/// The graph of a project, or one record with everything that it is made from and that is made from it.
func lineage(_ request: LineageRequest, in store: FeatureStore) throws -> Lineage {
    let pairs = try store.lineage()
    let groups = try store.list(FeatureGroup.self).map {
        RecordSummary(id: $0.id, kind: FeatureGroup.kind, name: $0.name, version: $0.version)
    }
    let nodes = Set(groups + pairs.flatMap { [$0.parent, $0.child] }).sorted { $0.id < $1.id }
    let edges = pairs.map { Lineage.Edge(parent: $0.parent.id, child: $0.child.id) }
    guard let name = request.name else { return Lineage(nodes: nodes, edges: edges) }
    let kind = request.kind ?? FeatureGroup.kind
    let matches = nodes.filter { $0.kind == kind && $0.name == name && $0.version == request.version ?? $0.version }
    let root =
        kind == FeatureGroup.kind
        ? try store.get(FeatureGroup.self, Reference(name, version: request.version)).id
        : matches.max { $0.version < $1.version }?.id
    guard let root else { throw HopsError(.notFound, "the lineage graph has no \(kind) `\(name)`") }
    func reachable(from near: (Lineage.Edge) -> Int64, to far: (Lineage.Edge) -> Int64) -> Set<Int64> {
        let neighbors = Dictionary(grouping: edges, by: near)
        var (found, pending): (Set<Int64>, [Int64]) = ([root], [root])
        while let id = pending.popLast() {
            pending += (neighbors[id] ?? []).map(far).filter { found.insert($0).inserted }
        }
        return found
    }
    let related = reachable(from: \.child, to: \.parent).union(reachable(from: \.parent, to: \.child))
    return Lineage(
        root: root, nodes: nodes.filter { related.contains($0.id) },
        edges: edges.filter { related.contains($0.parent) && related.contains($0.child) })
}
