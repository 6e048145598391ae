// SPDX-License-Identifier: Apache-2.0

extension Validation {
    public static let nodeLabelsMax = 64
    public static let nodeTaintsMax = 50

    /// Labels and taints that a node may carry.
    public static func node(_ request: NodePatch) throws(Problem) {
        var faults = SpecFaults()
        let labels = request.labels ?? [:], taints = (request.addTaints ?? []) + (request.removeTaints ?? [])
        if labels.count > nodeLabelsMax {
            faults.add("labels", "has \(labels.count) entries, more than \(nodeLabelsMax)")
        }
        if taints.count > nodeTaintsMax {
            faults.add("taints", "has \(taints.count) entries, more than \(nodeTaintsMax)")
        }
        for (name, value) in labels.sorted(by: { $0.key < $1.key }).prefix(nodeLabelsMax) {
            if let fault = nodeWordFault(name) { faults.add("labels", "\(shown(name)) \(fault)") }
            if let value, let fault = nodeWordFault(value) {
                faults.add("labels", "the value of \(shown(name)), \(shown(value)), \(fault)")
            }
        }
        for taint in taints.prefix(nodeTaintsMax) {
            if let fault = nodeWordFault(taint) { faults.add("taints", "\(shown(taint)) \(fault)") }
        }
        try faults.throwIfAny(of: "the node update")
    }
}
