// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Idioms
package import Model

/// A log line that reports an error of a known kind, in the words of the C library, shells and common runtimes.
package struct LoggedError: Hashable, Sendable {
    enum Kind: Hashable, Sendable {
        case library, format, noProgram, noFile, isDirectory, readOnly, denied, notPermitted
        case noSpace, sharedMemory, openFiles, cannotFork, heap, variable, known
    }

    var kind: Kind
    var line: String
    var lowercased: String
    /// The path, program or environment variable that it is about.
    var subject: String?
    var at: Timestamp
    /// The program still logs it.
    var isOngoing: Bool = false
    /// A different error follows it, so it may have been harmless.
    var isFollowed: Bool = false

    /// In lower case. The first match counts.
    private static let phrases: [(kind: Kind, any: [String])] = [
        (.known, KnownErrorRule.entries.flatMap(\.phrases)),
        (
            .library,
            ["loading shared librar", "cannot open shared object", "not found (required by", "error relocating"]
        ),
        (.format, ["exec format error", "bad interpreter", "cannot execute", "syntax error: "]),
        (.sharedMemory, ["resize shared memory segment", "insufficient shared memory"]),
        (.noSpace, ["no space left on device", "disk quota exceeded", "disk is full", "enospc: no space"]),
        (.readOnly, ["read-only file system", "no usable temporary directory"]),
        (.openFiles, ["too many open files", "no file descriptors available"]),
        (
            .cannotFork,
            [
                "can't fork", "cannot fork", "fork: retry", "fork: resource temp", "native thread", "start new thread",
                "pthread_create", "create new os thread",
            ]
        ),
        (.heap, ["heap out of memory", "outofmemoryerror", "allowed memory size of"]),
        (
            .denied,
            [
                "permission denied", "accessdeniedexception", "failed to map segment", "unable to open database file",
                "readonly database",
            ]
        ),
        (.notPermitted, ["operation not permitted"]),
        (.isDirectory, ["is a directory", "illegal operation on a directory"]),
        (.noProgram, [": command not found", ": executable file not found", ": not found"]),
        (.noFile, ["no such file or directory", "cannot find module", "access jarfile", "not open input file"]),
        (
            .variable,
            [
                "not set", "must be set", "is required", "unbound variable", "keyerror", "environment variable",
                "missing env", "missing required", "must specify", "need to specify", "resolve placeholder",
            ]
        ),
    ]
    private static let byFirstByte: [[(rank: Int, bytes: [UInt8])]] = (0...UInt8.max).map { first in
        phrases.indices.flatMap { rank in
            phrases[rank].any.filter { $0.utf8.first == first }.map { (rank, Array($0.utf8)) }
        }
    }
    private static let bytesMax: Int = 600
    private static let levels: Set<String> = ["ERROR", "FATAL", "PANIC", "CRITICAL", "INFO", "DEBUG", "ENV", "UTC"]

    /// - Parameter next: the following line, which may hold the first item of a list.
    init?(_ text: String, at: Timestamp, next: String = "") {
        let bytes: [UInt8] = Array(text.utf8.prefix(Self.bytesMax))
        let lower: [UInt8] = bytes.map { $0 >= 65 && $0 <= 90 ? $0 + 32 : $0 }
        let isShell: Bool =
            bytes.firstIndex(of: 58).map {
                bytes[..<$0].suffix(2).elementsEqual("sh".utf8) && !bytes[..<$0].contains(32)
            } ?? false
        let found: (Kind, Range<Int>)? = Self.match(lower)
        guard found != nil || isShell else { return nil }
        (line, lowercased, self.at) = (text, String(utf8: lower), at)
        let words: [Word] = Word.all(in: bytes)
        guard let (kind, range) = found else {
            // `${NAME:?text}` prints any text.
            guard let name = words.prefix(4).first(where: { $0.isVariable && $0.isBefore(": ", in: bytes) })
            else { return nil }
            (self.kind, subject) = (.variable, name.text)
            return
        }
        self.kind = kind
        let before: [Word] = words.filter { $0.range.upperBound <= range.lowerBound }
        switch kind {
        case .variable:
            let listed: [Word] = text.hasByteSuffix(":") ? Word.all(in: Array(next.utf8.prefix(100))) : []
            let isNamed: Bool = mentions("env", "variable", "parameter", "keyerror")
            let names: [String] = (words + listed).filter(\.isVariable).map(\.text)
            subject = names.first { $0.containsBytes("_") } ?? (isNamed ? names.last : nil)
            if subject == nil || mentions("warn", "default", "optional", "deprecat") { return nil }
        case .noProgram:
            // Web servers log `GET /page: not found`.
            guard isShell || mentions(": line ", "command not", "executable file") else { return nil }
            subject = before.last?.text
        case .noFile where words.first.map { $0.text == "env" || $0.text.hasByteSuffix("/env") } == true:
            (self.kind, subject) = (.noProgram, before.last?.text)
        case .known: subject = nil
        case .readOnly where mentions("no usable temporary"): subject = "/tmp"
        case .noFile where mentions("cannot find module"):
            // Node.js looks for a name that is no path in `node_modules`.
            let name: String? = text.splitBytes(at: "'").dropFirst().first
            subject = name.map { $0.hasBytePrefix("/") || $0.hasBytePrefix(".") ? $0 : "node_modules/\($0)" }
        case .library: subject = words.first { $0.text.containsBytes(".so") }?.text
        case .format: subject = (before.last { $0.isPath && !$0.text.hasByteSuffix("/sh") } ?? before.first)?.text
        default: subject = Self.path(before, words.filter { $0.range.lowerBound >= range.upperBound }, range, bytes)
        }
    }

    /// Whether a line states an error, and is no frame of its stack trace.
    static func isHeadline(_ text: String) -> Bool {
        let lower: String = text.prefix(bytesMax).lowercased()
        return lower.first?.isWhitespace == false
            && ["error", "fatal", "panic", "exception"].contains { lower.containsBytes($0) }
    }

    func mentions(_ words: String...) -> Bool { words.contains { lowercased.containsBytes($0) } }

    /// Oldest first.
    static func all(in lines: [TaskLogLine]) -> [LoggedError] {
        lines.indices.compactMap { index in
            LoggedError(lines[index].text, at: lines[index].at, next: lines.dropFirst(index + 1).first?.text ?? "")
        }
    }

    /// The files and programs that the node must inspect to confirm the errors in these lines.
    package static func names(in lines: [TaskLogLine]) -> (files: [String], programs: [String]) {
        var (files, programs): ([String], [String]) = ([], [])
        for error in all(in: lines).reversed() where error.kind != .variable && files.count < 8 {
            if error.kind == .denied || error.kind == .notPermitted { programs.append("chown") }
            guard let name = error.subject, !files.contains(name) else { continue }
            files.append(name)
            if [.noProgram, .format, .denied].contains(error.kind) { programs.append(name) }
        }
        return (files, programs)
    }

    /// This runs for the lines of every task, so it looks only at the starts of words.
    private static func match(_ lower: [UInt8]) -> (Kind, Range<Int>)? {
        var best: (rank: Int, range: Range<Int>)?
        var start: Int = 0
        while start + 4 < lower.count {
            for phrase in byFirstByte[Int(lower[start])]
            where phrase.bytes[3] == lower[start + 3] && phrase.rank < best?.rank ?? .max {
                if lower[start...].starts(with: phrase.bytes) {
                    best = (phrase.rank, start..<start + phrase.bytes.count)
                }
            }
            let isWord: Bool = Word.isLetter(lower[start])
            start += 1
            while isWord, start < lower.count, Word.isLetter(lower[start]) { start += 1 }
        }
        return best.map { (phrases[$0.rank].kind, $0.range) }
    }

    /// Python, Node.js and Ruby name the path right after the error. Most other programs name it before.
    private static func path(_ before: [Word], _ after: [Word], _ phrase: Range<Int>, _ bytes: [UInt8]) -> String? {
        func isQuoted(_ word: Word) -> Bool { word.isBefore("'", in: bytes) || word.isBefore("\"", in: bytes) }
        let following: Word? = after.prefix(4).first { word in
            let gap: Int = word.range.lowerBound - phrase.upperBound
            return gap <= 2 && (word.isPath || word.hasExtension) || gap <= 12 && isQuoted(word)
                || gap <= 20 && word.isPath && bytes[phrase.upperBound...].starts(with: " @".utf8)
        }
        if let following { return following.text }
        // The start of a line names the program that reports the error.
        let named: [Word] = before.filter { $0.range.lowerBound > 0 || before.count == 1 }
        if let last = named.last, last.hasExtension || isQuoted(last) { return last.text }
        return named.last { $0.isPath && !$0.isBefore(": line", in: bytes) }?.text
    }

    /// A run of the characters that paths usually have. None of them means anything to a shell.
    private struct Word {
        var text: String
        var range: Range<Int>

        static func all(in bytes: [UInt8]) -> [Word] {
            bytes.split { !isLetter($0) && !(45...57).contains($0) && $0 != 95 && $0 != 43 }.map { run in
                let kept: ArraySlice<UInt8> = run.count > 2 && run.last == 46 ? run.dropLast() : run
                return Word(text: String(utf8: kept), range: kept.indices)
            }
        }

        static func isLetter(_ byte: UInt8) -> Bool { byte | 32 >= 97 && byte | 32 <= 122 }

        /// Not a date, a URL or `HTTP/1.1`.
        var isPath: Bool {
            text.containsBytes("/") && !text.hasBytePrefix("//") && text.utf8.contains { (97...122).contains($0) }
        }

        var hasExtension: Bool {
            text.containsBytes(".") && text.utf8.last.map(Self.isLetter) == true && !text.hasBytePrefix("//")
        }

        var isVariable: Bool {
            text.utf8.count >= 3 && text.utf8.first.map(Self.isLetter) == true && !LoggedError.levels.contains(text)
                && text.utf8.allSatisfy { (65...90).contains($0) || (48...57).contains($0) || $0 == 95 }
        }

        func isBefore(_ text: String, in bytes: [UInt8]) -> Bool { bytes[range.upperBound...].starts(with: text.utf8) }
    }
}
