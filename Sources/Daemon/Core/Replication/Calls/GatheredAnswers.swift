// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Model
package import Store

extension NodeCalls {
    /// What came of asking others, and who gave nothing.
    /// - Parameter nodes: all that should have been asked.
    package static func gathered<Answer, Value>(
        _ answers: [(node: NodeRow, answer: Result<Answer, any Error>)], from nodes: [NodeRow],
        _ part: (Answer) -> Value?
    ) -> (values: [Value], silent: [SilentNode]) {
        var values: [Value] = [], silent: [SilentNode] = []
        for node in nodes {
            switch answers.first(where: { $0.node.id == node.id })?.answer {
            case .success(let answer)?:
                if let value = part(answer) { values.append(value) }
            case .failure(let error)?: silent.append(SilentNode(node: node.name, why: failureText(error)))
            case nil: silent.append(SilentNode(node: node.name, why: "the node has left the cluster"))
            }
        }
        return (values, silent)
    }
}
