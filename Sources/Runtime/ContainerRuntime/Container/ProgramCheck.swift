// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Idioms
internal import Model

/// What a container begins with, looked at in its image before anything runs: runc sees that a program is there, but not that
/// the kernel will never start it, and then only the log of the container has a word of it.
struct ProgramCheck: Hashable, Sendable {
    /// As in the container's command: a name to look for in `path`, or a path.
    var program: String
    /// `PATH`.
    var path: String
    var workingDirectory: String
    /// Where other files stand than those of the image; nothing is said of these.
    var mounts: [String]
    /// Nil if the calling thread is in the root of the image.
    var files: ContainerView?

    /// Why it can never start. To be asked in the root of the image; what is not certain is left to runc.
    func fault() -> Reason? {
        if !isMounted(workingDirectory) {
            var info = stat()
            let isThere = withPath(workingDirectory) { stat($0, &info) } == 0
            if isThere ? info.st_mode & S_IFMT != S_IFDIR : errno == ENOTDIR {
                return Reason(
                    .commandNotExecutable,
                    "working directory `\(workingDirectory)` or one of its parents is a file in the image",
                    hint: "specify a directory with --workdir")
            }
        }
        guard let file = find(program) else { return nil }
        if file.isDirectory {
            return Reason(
                .commandNotExecutable, "command `\(program)` is a directory in the image",
                hint: "specify the path of a program, not of its directory")
        }
        let head = withPath(file.path) { Self.read($0, at: 0, count: 4096) }
        if head.starts(with: [0x7f, 0x45, 0x4c, 0x46]) { return loaderFault(file.path, head) }
        if head.starts(with: "#!".utf8) { return scriptFault(file.path, head) }
        return textFault(file.path, head)
    }

    // MARK: Scripts

    private func scriptFault(_ script: String, _ head: [UInt8]) -> Reason? {
        // So much of it the kernel reads.
        guard let end = head.prefix(256).firstIndex(of: UInt8(ascii: "\n")) else { return nil }
        let line = String(utf8: head[..<end])
        if head[end - 1] == UInt8(ascii: "\r") {
            return Reason(
                .commandNotExecutable, "\(script) has Windows line endings: its first line is `\(line.dropLast())\\r`",
                hint: "convert it to Unix line endings, for example with `sed -i 's/\\r$//'`, and rebuild the image")
        }
        let words = line.dropFirst(2).split(whereSeparator: { $0 == " " || $0 == "\t" }).map(String.init)
        guard let interpreter = words.first else { return nil }
        var missing = isMissing(interpreter) ? interpreter : nil
        if missing == nil, interpreter.hasSuffix("/env"), words.count > 1,
            !words[1].contains(where: { "-=/".contains($0) }),
            mounts.isEmpty, find(words[1]) == nil
        {
            missing = words[1]
        }
        guard let missing else { return nil }
        return Reason(
            .commandNotFound, "\(script) starts with `\(line)`, but the image has no `\(missing)`",
            hint: "install the interpreter in the image, or use one that the image has, such as `#!/bin/sh`")
    }

    /// Text that the kernel takes for no program.
    private func textFault(_ script: String, _ head: [UInt8]) -> Reason? {
        guard !head.isEmpty, !head.contains(0), String(validating: head.prefix(64), as: UTF8.self) != nil else {
            return nil
        }
        let isMarked = head.starts(with: [0xef, 0xbb, 0xbf])
        return Reason(
            .commandNotExecutable,
            "\(script) is a text file that \(isMarked ? "starts with a byte order mark" : "does not start with `#!`")",
            hint: isMarked
                ? "save it as UTF-8 without a byte order mark"
                : "add `#!/bin/sh` as its first line, or run it with a shell: -- sh \(script)")
    }

    // MARK: Programs

    /// A program for another C library than the image has is "not found" although it is there.
    private func loaderFault(_ program: String, _ head: [UInt8]) -> Reason? {
        guard head.count >= 64, head[5] == 1 else { return nil }
        let isWide = head[4] == 2
        func number(_ bytes: ArraySlice<UInt8>) -> Int { bytes.reversed().reduce(0) { $0 << 8 | Int($1) } }
        func field(_ offset: Int, _ size: Int) -> Int? {
            offset >= 0 && offset <= head.count - size ? number(head[offset..<(offset + size)]) : nil
        }
        // Elf64_Ehdr and Elf32_Ehdr: e_phoff, e_phentsize, e_phnum.
        guard let table = isWide ? field(32, 4) : field(28, 4), let size = field(isWide ? 54 : 42, 2),
            let count = field(isWide ? 56 : 44, 2)
        else { return nil }
        for index in 0..<min(count, 64) {
            let entry = table + index * size
            // PT_INTERP: p_offset, p_filesz.
            guard field(entry, 4) == 3, let offset = field(entry + (isWide ? 8 : 4), 4),
                let length = field(entry + (isWide ? 32 : 16), 4), (2...4096).contains(length)
            else { continue }
            let name = withPath(program) { Self.read($0, at: offset, count: length) }.prefix { $0 != 0 }
            let loader = String(utf8: name)
            guard loader.hasPrefix("/"), isMissing(loader) else { return nil }
            return Reason(
                .commandNotFound, "\(program) needs `\(loader)`, which the image does not have",
                hint: "the program was built for another C library: link it statically, or build it on the same "
                    + "base image")
        }
        return nil
    }

    // MARK: Files of the image

    private func isMounted(_ path: String) -> Bool {
        mounts.contains { path == $0 || path.hasPrefix($0.hasSuffix("/") ? $0 : $0 + "/") }
    }

    private func isMissing(_ path: String) -> Bool {
        if let files { return files.find(path).exists == false }
        return !isMounted(path) && access(path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR)
    }

    /// Nil when it is not the image's, or cannot be run at all: runc says that.
    private func find(_ name: String) -> (path: String, isDirectory: Bool)? {
        let isPath = name.contains("/")
        let candidates =
            isPath
            ? [name.hasPrefix("/") ? name : "\(workingDirectory)/\(name)"]
            : path.split(separator: ":").map { "\($0)/\(name)" }
        for candidate in candidates {
            // What a mount has there may come first.
            if isMounted(candidate) { return nil }
            var info = stat()
            guard withPath(candidate, { stat($0, &info) }) == 0 else { continue }
            let kind = info.st_mode & S_IFMT
            if isPath, kind == S_IFDIR { return (candidate, true) }
            if kind == S_IFREG, info.st_mode & 0o111 != 0 { return (candidate, false) }
        }
        return nil
    }

    private func withPath<Value>(_ path: String, _ body: (String) -> Value) -> Value {
        files?.withPath(path, body) ?? body(path)
    }

    /// Empty unless it is a regular file: opening a pipe or a device can block or have effects.
    static func read(_ path: String, at offset: Int, count: Int) -> [UInt8] {
        var info = stat()
        guard stat(path, &info) == 0, info.st_mode & S_IFMT == S_IFREG else { return [] }
        let file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard file >= 0 else { return [] }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: count)
        let got = pread(file, &bytes, count, off_t(offset))
        return Array(bytes.prefix(max(0, got)))
    }
}

extension OCISpec {
    /// What its container begins with.
    func program() throws(RuntimeError) -> ProgramCheck {
        let path = try environment().first { $0.hasPrefix("PATH=") }?.dropFirst(5) ?? ""
        return ProgramCheck(
            program: try arguments()[0], path: String(path), workingDirectory: try workingDirectory(),
            mounts: (container.mounts.map(\.target) + container.files.compactMap(\.spec.target))
                .map { Self.normalized($0) }.sorted())
    }
}
