// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import Profiler

@Suite struct ProfileTests {
    @Test func `function names lose their parameters and the compiler's prefixes`() {
        let cases: [(String, String)] = [
            ("Store.StateView.node(Model.NodeID) throws -> Store.NodeRow?", "Store.StateView.node"),
            (
                "(2) await resume partial function for closure #1 @Sendable () async -> () in A.B.run() async -> ()",
                "closure #1 in A.B.run"
            ),
            ("generic specialization <Swift.Int> of static A.B.(sort in _0F3A)<C>(by: (C) -> C) -> [C]", "A.B.sort"),
            (
                "(extension in Model):Swift.Sequence<A where A.Element == Swift.Int>.sum.getter : Swift.Int",
                "Swift.Sequence.sum.getter"
            ),
            ("static A.B.<= infix(A.B, A.B) -> Swift.Bool", "A.B.<= infix"),
            (#"A.load(from: A.(Event in _0F)) -> () with unmangled suffix ".1""#, "A.load"),
            ("a;b\n", "a_b_"), ("(((", "((("), ("[libc.so.6]", "[libc.so.6]"),
        ]
        for (full, short) in cases { expectEqual(FunctionName.short(full), short) }
    }

    @Test func `a flame graph escapes names, and its folded stacks keep the total within their limit`() {
        let graph = FlameGraph(names: ["main", "<a&b>"], stacks: [[0]: 1, [0, 1]: 3], unit: "samples")
        expectEqual(graph.folded(), "main;<a&b> 3\nmain 1\n")
        expectEqual(graph.folded(bytesMax: 1), "main;<a&b> 3\n[other] 1\n")
        #expect(graph.svg(title: "t").contains("<title>&lt;a&amp;b&gt; (3 samples, 75.0%)</title>"))
    }

}
