// SPDX-License-Identifier: Apache-2.0
import Backend
import Controllers
import Expectations
import Model
import Testing

struct ModelEventTests {
    /// The leader samples the status, so any phase can follow any other.
    @Test func `in every sequence of phases, each start has one end and each end one start`() {
        let statuses: [ModelStatus] = ModelStatus.Phase.allCases.flatMap { phase in
            [1, 2].map {
                ModelStatus(phase: phase, state: "", runtime: "vllm", version: $0, replicas: 1, readyReplicas: 0)
            }
        }
        var faults: [String] = []
        func walk(from previous: ModelStatus?, open: String?, _ history: [String], depth: Int) {
            for status in statuses where depth > 0 {
                let types: [String] = status.events(of: ObjectKey(name: "m"), after: previous).map(\.type)
                var open: String? = open
                var isValid: Bool = types.last == (status == previous ? nil : "model.status.updated")
                for parts in types.dropLast().map({ $0.split(separator: ".").map(String.init) }) {
                    isValid = isValid && open == (parts[2] == "started" ? nil : parts[1])
                    open = parts[2] == "started" ? parts[1] : nil
                }
                let expected: String? = [.activating: "activation", .deactivating: "deactivation"][status.phase]
                if !isValid || open != expected { faults.append("\(history + types)") }
                walk(from: status, open: open, history + types, depth: depth - 1)
            }
        }
        walk(from: nil, open: nil, [], depth: 3)
        expectEqual(faults.first, nil)
    }
}
