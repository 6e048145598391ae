// SPDX-License-Identifier: Apache-2.0
import Foundation

/// One broken rule, at a place an editor can jump to.
struct Violation: Hashable, CustomStringConvertible {
    var file: String
    var line: Int
    var message: String
    var description: String { "\(file):\(line): \(message)" }
}

/// A file by its path in the repository.
struct SourceFile {
    var path: String
    var raw: String
    var text: SourceText

    init(path: String, raw: String) {
        self.path = path
        self.raw = raw
        text = SourceText(raw)
    }

    var name: String { path.split(separator: "/").last.map(String.init) ?? path }

    /// The names imported, with their lines.
    var imports: [(line: Int, module: String)] {
        let pattern =
            /^\s*(?:@\w+\s+)*(?:(?:public|package|internal|fileprivate|private)\s+)?import\s+(?:(?:struct|class|enum|protocol|func|var|let|typealias)\s+)?(\w+)/
        return text.lines.enumerated().compactMap { index, line in
            line.has("import") ? line.firstMatch(of: pattern).map { (index + 1, String($0.1)) } : nil
        }
    }
}

/// Something every file of its ground keeps to.
struct Rule: Sendable {
    let name: String
    let check: @Sendable (SourceFile) -> [Violation]

    /// - Parameters:
    ///   - applies: which files the rule is about, by path.
    ///   - why: what to do instead.
    init(_ name: String, pattern: String, why: String, applies: @escaping @Sendable (String) -> Bool) {
        self.name = name
        // Many times as fast as Swift's own expressions.
        let expression = try? NSRegularExpression(pattern: pattern, options: .anchorsMatchLines)
        check = { file in
            guard applies(file.path) else { return [] }
            guard let expression else {
                return [Violation(file: file.path, line: 1, message: "the rule `\(name)` is not a regular expression")]
            }
            return file.text.lines(matching: expression).map {
                Violation(file: file.path, line: $0, message: why)
            }
        }
    }

    init(_ name: String, check: @escaping @Sendable (SourceFile) -> [Violation]) {
        self.name = name
        self.check = check
    }
}

enum Rules {
    static let all: [Rule] = [imports, daemonImport, license, fileName, generalWord] + everywhere + pure

    // MARK: Imports

    /// design: allowed imports. The longest prefix that fits decides.
    static let rooms: [(prefix: String, modules: Set<String>)] = [
        ("Sources/Model/", ["FoundationEssentials", "JSONTree"]),
        ("Sources/Model/JSONTree/", []),
        ("Sources/Model/Spelling/", []),
        ("Sources/Model/Threads/", ["Glibc"]),
        ("Sources/Model/Programs/", ["CLinux", "Glibc"]),
        ("Sources/Raft/Consensus/", []),
        (
            "Sources/Raft/Store/",
            [
                "Model", "Raft", "Crypto", "GRDB", "GRDBSQLite", "FoundationEssentials", "Glibc", "Synchronization",
                "Threads",
            ]
        ),
        ("Sources/Daemon/Orchestrator/", ["Model", "Raft", "Store", "FoundationEssentials"]),
        ("Sources/Runtime/Archive/", ["CLinux", "CUnpack", "Glibc", "Synchronization", "Threads"]),
        ("Sources/Runtime/HTTPClient/", ["CCurl", "FoundationEssentials", "Glibc", "Synchronization", "Threads"]),
        (
            "Sources/Runtime/ContainerdAPI/",
            ["SwiftProtobuf", "GRPCCore", "GRPCProtobuf", "Foundation", "FoundationEssentials"]
        ),
        // CoreFoundation: with gRPC it reaches this module anyway and declares C structs; see the comment at its imports.
        // Dispatch: a bounded pool of threads for file trees and archives, in one file.
        (
            "Sources/Runtime/ContainerRuntime/",
            [
                "Model", "Archive", "ContainerdAPI", "CSeccomp", "CUnpack", "HTTPClient", "CLinux", "Crypto",
                "GRPCCore",
                "GRPCProtobuf",
                "GRPCNIOTransportHTTP2", "GRPCNIOTransportHTTP2Posix", "GRPCNIOTransportCore", "Logging", "NIOCore",
                "SwiftProtobuf", "FoundationEssentials", "CoreFoundation", "Dispatch", "Glibc", "Programs",
                "Synchronization", "Threads", "Yams",
            ]
        ),
        ("Sources/Runtime/LogCapture/", ["Glibc"]),
        (
            "Sources/Network/",
            [
                "Model", "JSONTree", "CNetlink", "CNftables", "CLinux", "FoundationEssentials", "Glibc", "Programs",
                "Synchronization",
                "Threads",
            ]
        ),
        ("Sources/Volumes/", ["Model", "CLinux", "FoundationEssentials", "Glibc", "Synchronization", "Threads"]),
        (
            "Sources/Discovery/",
            ["Model", "CLinux", "NIOCore", "NIOPosix", "FoundationEssentials", "Glibc", "Synchronization", "Threads"]
        ),
        (
            "Sources/Daemon/",
            [
                "Model", "Raft", "Store", "Orchestrator", "ContainerRuntime", "ContainerNetwork", "Volumes",
                "Discovery",
                "CLinux", "Hummingbird", "HummingbirdCore", "HTTPTypes", "ServiceLifecycle", "Logging", "NIOCore",
                "NIOPosix", "NIOHTTPTypes", "NIOSSL", "NIOTLS", "UnixSignals", "X509", "SwiftASN1", "Crypto",
                "NIOHTTP1", "NIOWebSocket",
                "FoundationEssentials", "Glibc", "HTTPClient", "JSONTree", "PageFiles", "Programs", "Spelling",
                "Synchronization",
                "Threads",
            ]
        ),
        ("Sources/Daemon/Metrics/", ["Model", "FoundationEssentials", "Glibc", "Synchronization", "Threads"]),
        ("Sources/CLI/Compose/", ["JSONTree", "Spelling", "Yams"]),
        // Dispatch: Ctrl-C as an event, in one file; a signal handler may call nothing of ours.
        (
            "Sources/CLI/",
            [
                "Model", "Archive", "Compose", "HTTPClient", "Daemon", "PageFiles", "ArgumentParser", "Crypto", "Yams",
                "FoundationEssentials",
                "Dispatch", "Glibc", "JSONTree", "Programs", "Spelling",
                "Synchronization",
                "Threads",
            ]
        ),
    ]

    static let imports = Rule("allowed imports") { file in
        guard file.path.hasPrefix("Sources/") else { return [] }
        let room = rooms.filter { file.path.hasPrefix($0.prefix) }.max { $0.prefix.count < $1.prefix.count }
        guard let room else {
            return [
                Violation(
                    file: file.path, line: 1, message: "belongs to no room; name it in Tests/TidyTests/Rules.swift")
            ]
        }
        return file.imports.filter { !room.modules.contains($0.module) }.map { line, module in
            let allowed = room.modules.isEmpty ? "nothing" : room.modules.sorted().joined(separator: ", ")
            return Violation(
                file: file.path, line: line, message: "\(room.prefix) may not import \(module), only: \(allowed)")
        }
    }

    /// The CLI is a client of the API. The daemon's module is for these: the verb that runs a daemon, the verbs that work on
    /// the files of one that is stopped, and the check of who vouches for a cluster, which must be the same on both sides.
    static let knowingDaemon = [
        "Sources/CLI/Commands/DaemonCommand.swift", "Sources/CLI/Commands/Offline/",
        "Sources/CLI/Contexts/ClusterAuthority.swift",
    ]

    static let daemonImport = Rule("the CLI asks the API, not the Daemon module") { file in
        guard file.path.hasPrefix("Sources/CLI/"), !knowingDaemon.contains(where: file.path.hasPrefix) else {
            return []
        }
        return file.imports.filter { $0.module == "Daemon" }.map {
            Violation(
                file: file.path, line: $0.line,
                message: "ask the API; only these may import Daemon: \(knowingDaemon.joined(separator: ", "))")
        }
    }

    // MARK: Every file

    static let license = Rule("licence line") { file in
        file.raw.hasPrefix("// SPDX-License-Identifier: Apache-2.0\n") || isGenerated(file.path)
            || file.raw.hasPrefix("// swift-tools-version:")
                && file.raw.contains("\n// SPDX-License-Identifier: Apache-2.0\n")
            ? [] : [Violation(file: file.path, line: 1, message: "the first line is not the SPDX line")]
    }

    static let fileName = Rule("file names say what is in them") { file in
        let base = file.name.split(separator: ".").first.map(String.init) ?? ""
        let words = ["Manager", "Managers", "Helper", "Helpers", "Util", "Utils", "Placeholder"]
        guard words.contains(where: { base.hasSuffix($0) }) else { return [] }
        return [Violation(file: file.path, line: 1, message: "name the idea of the file, not `\(base)`")]
    }

    /// The same for types: such a word names nothing.
    static let generalWord = Rule(
        "type names say what they are",
        pattern: #"\b(class|struct|enum|actor|protocol)\s+\w*(Manager|Helper|Util|Utils)\b"#,
        why: "name the idea of the type: no Manager, Helper or Util", applies: { isOurs($0) })

    static let everywhere: [Rule] = [
        Rule(
            "no try!", pattern: #"\btry!"#, why: "handle the error: no `try!`",
            applies: { isOurs($0) }),
        Rule(
            "no fatalError", pattern: #"\bfatalError\s*\("#,
            why: "throw an error, or `precondition` with the state in its text", applies: { isOurs($0) }),
        Rule(
            "no swallowed errors", pattern: #"\bcatch\s*\{\s*\}"#,
            why: "handle the error or say why it does not matter",
            applies: { isOurs($0) }),
        Rule(
            "no full Foundation over the network", pattern: #"\bimport\s+FoundationNetworking\b"#,
            why: "FoundationNetworking brings a second HTTP client and 30 libraries; use HTTPClient",
            applies: { isOurs($0) }),
        Rule(
            "no effect is asked for twice", pattern: #"\.lazy\b.*\.compactMap\b"#,
            why: "a lazy `compactMap` asks twice for each value and traps when the second answer is nil: use a loop",
            applies: { path in
                ["Runtime", "Network", "Volumes", "Discovery"].contains { path.hasPrefix("Sources/\($0)/") }
            }),
        // Looks at literals, which the patterns of other rules pass over.
        Rule("tables of the kernel are read whole") { file in
            guard isOurs(file.path), file.raw.has("\"/proc/") else { return [] }
            let read = #/(contentsOfFile|contents\(atPath):\s*"/proc/[^"]*(/mount|/s?maps"|/cgroup|/net/)/#
            return file.raw.split(separator: "\n", omittingEmptySubsequences: false).enumerated().compactMap {
                index, line in
                line.contains("\"/proc/") && line.contains(read)
                    ? Violation(
                        file: file.path, line: index + 1,
                        message: "Foundation reads only the first page of such a file: read until nothing comes") : nil
            }
        },
        Rule("no notes to self") { file in
            guard isOurs(file.path) else { return [] }
            let marks = ["TO" + "DO", "FIX" + "ME"]
            guard marks.contains(where: file.raw.has) else { return [] }
            return file.raw.split(separator: "\n", omittingEmptySubsequences: false).enumerated().compactMap {
                index, line in
                guard let comment = line.firstRange(of: "//"),
                    let mark = marks.first(where: { line[comment.lowerBound...].contains($0) })
                else { return nil }
                return Violation(file: file.path, line: index + 1, message: "do it now or say it in an issue: \(mark)")
            }
        },
    ]

    // MARK: Pure rooms

    static let pure: [Rule] = [
        Rule(
            "pure rooms are synchronous", pattern: #"\b(async|await)\b"#,
            why: "pure code has no `async`: take values in, give effects out", applies: { isPure($0) }),
        Rule(
            "pure rooms start no tasks",
            pattern: #"\bTask(\s*<[^>]*>)?(\.detached)?\s*(\(.*\))?\s*\{|\bTaskGroup\b|\bactor\s+\w+"#,
            why: "pure code starts no tasks", applies: { isPure($0) }),
        Rule(
            "pure rooms have no clock",
            pattern:
                #"\bDate\s*\(\)|\bDate\.now\b|\b(Continuous|Suspending)Clock\b|\bclock_gettime\b|\bgettimeofday\b|\btime\s*\(nil\)"#,
            why: "time comes in with the event", applies: { isPure($0) }),
        Rule(
            "pure rooms have no dice",
            pattern: #"\bUUID\s*\(\)|\bSystemRandomNumberGenerator\b|\barc4random|\bgetrandom\b"#,
            why: "randomness comes in with the event, from a seed", applies: { isPure($0) }),
        Rule("pure rooms name their generator") { file in
            guard isPure(file.path) else { return [] }
            // The argument list may go on over several lines: look at what follows up to the closing bracket.
            let code = file.text.code
            guard code.has(".random") || code.has(".shuffle") else { return [] }
            let calls = code.matches(
                of: /\.(random|randomElement|shuffled|shuffle)\s*\(([^()]*(?:\([^()]*\)[^()]*)*)\)/)
            return calls.filter { !$0.2.contains("using:") }.map { call in
                let line = code[..<call.range.lowerBound].count { $0 == "\n" } + 1
                return Violation(
                    file: file.path, line: line, message: "`.\(call.1)` without `using:` is not repeatable")
            }
        },
        Rule(
            "pure rooms have no locks",
            pattern: #"\b(Mutex|NSLock|Atomic|pthread_mutex_\w+|DispatchQueue|OSAllocatedUnfairLock)\b"#,
            why: "pure code has one owner and no lock", applies: { isPure($0) }),
        Rule(
            "pure rooms print nothing", pattern: #"(^|[^.\w])(print|debugPrint|dump)\s*\(|\bLogger\b"#,
            why: "return it: pure code prints and logs nothing", applies: { isPure($0) }),
        Rule(
            "pure rooms read no environment", pattern: #"\b(ProcessInfo|getenv|CommandLine|FileManager)\b"#,
            why: "pure code knows no process, environment or file", applies: { isPure($0) }),
    ]

    /// Raft, the state machine and the Orchestrator; of Store all but the log file and snapshots, whose work is effects, and
    /// the files by which nothing is decided: they answer people, with a reader's thread and a deadline, or keep what a function
    /// gave for a text.
    static func isPure(_ path: String) -> Bool {
        guard path.hasSuffix(".swift") else { return false }
        if path.hasPrefix("Sources/Raft/Consensus/") || path.hasPrefix("Sources/Daemon/Orchestrator/") { return true }
        return path.hasPrefix("Sources/Raft/Store/") && !isOnDisk(path) && !decidesNothing(path)
    }

    private static func decidesNothing(_ path: String) -> Bool {
        ["DecodedSpecs", "Readers", "SQLQuery"].contains { path == "Sources/Raft/Store/\($0).swift" }
    }

    private static func isOnDisk(_ path: String) -> Bool {
        let inside = path.dropFirst("Sources/Raft/Store/".count)
        return inside.hasPrefix("LogFile") || inside.hasPrefix("Log/") || inside.hasPrefix("Snapshots/")
    }

    private static func isGenerated(_ path: String) -> Bool { path.hasPrefix("Sources/Runtime/ContainerdAPI/") }
    private static func isOurs(_ path: String) -> Bool { !isGenerated(path) }
}
