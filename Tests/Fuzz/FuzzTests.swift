// SPDX-License-Identifier: Apache-2.0
import Expectations
import FuzzGenerator
import TestSupport
import Testing

/// Serialized, because the watchdog measures the whole process.
@Suite(.serialized) struct Parsers {
    /// scripts/fuzz sets the environment variables. Without them, every run has the same few small inputs.
    @Test func `no generated input crashes or hangs a parser`() throws {
        let grammar: Grammar = try Grammar(Grammar.text() + ComposeRules.lines().joined(separator: "\n"))
        let chosen: String? = Host.environment("FUZZ_PARSER")
        let seconds: Int? = Host.environment("FUZZ_SECONDS").flatMap { Int($0) }
        let first: UInt64 = seconds == nil ? 1 : SeededRandom.fromEnvironment().seed
        let targets: [FuzzTarget] = FuzzTarget.all.filter { chosen == nil || $0.name == chosen }
        try #require(!targets.isEmpty, "there is no parser \(chosen ?? "")")
        let directory: TemporaryDirectory = try TemporaryDirectory("fuzz")
        defer { directory.remove() }
        for target in targets {
            try Watchdog.run(target.name) { watchdog in
                try Self.fuzz(target, grammar, from: first, seconds: seconds, directory.file("input"), watchdog)
            }
        }
    }

    @Test func `the grammars mark every parser for the script`() throws {
        let marks: [String] = try Grammar.text().split(separator: "\n").filter { $0.hasPrefix("# parser ") }.map {
            String($0.dropFirst("# parser ".count).prefix { $0 != ":" })
        }
        expectEqual(marks.sorted(), FuzzTarget.all.map(\.name).sorted())
    }

    private static func fuzz(
        _ target: FuzzTarget, _ grammar: Grammar, from first: UInt64, seconds: Int?, _ path: String,
        _ watchdog: Watchdog
    ) throws {
        // CPU time, so that a busy machine does not shorten the search.
        let end: Double = Watchdog.cpuSeconds + Double(seconds ?? 0)
        var (seed, valid): (UInt64, Int) = (first, 0)
        var slowest: (time: Duration, seed: UInt64) = (.zero, first)
        repeat {
            watchdog.begin("the generator of \(target.name), seed \(seed)")
            let bytes: [UInt8] = try Generator.input(target.name, of: grammar, seed: seed, bytesMax: target.bytesMax)
            let input: FuzzTarget.Input = try FuzzTarget.Input(bytes, at: path)
            watchdog.begin(
                """
                \(target.name), with the \(bytes.count) bytes in \(path)
                repeat it with: SEED=\(seed) FUZZ_SECONDS=0 scripts/fuzz \(target.name)
                """)
            let before = Watchdog.cpuSeconds
            if (try? target.parse(input)) != nil { valid += 1 }
            let time = Duration.seconds(Watchdog.cpuSeconds - before)
            if time > slowest.time { slowest = (time, seed) }
            seed += 1
        } while seconds == nil ? !Generator.isLarge(seed) : Watchdog.cpuSeconds < end
        print(
            "fuzz \(target.name): \(seed - first) inputs from seed \(first), \(valid) accepted; "
                + "the slowest took \(Int(slowest.time / .milliseconds(1))) ms (seed \(slowest.seed))")
        if valid == 0, seed - first > 50 {
            throw TestFailure("\(target.name) accepted no input, so its grammar tests only the first checks")
        }
    }
}
