// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import Model

/// Turns lines of `NAME:PASSWORD` into a `PasswordFile`, with the library that the web proxy checks passwords with.
enum PasswordHashes {
    private typealias Crypt =
        @convention(c) (UnsafePointer<CChar>, UnsafePointer<CChar>, UnsafeMutableRawPointer) -> UnsafePointer<CChar>?

    /// A hash takes about 3 ms.
    private static let usersMax: Int = 200
    /// The time of a hash grows with the square of the password's length.
    private static let passwordBytesMax: Int = 128
    /// More than `struct crypt_data` of glibc and of libxcrypt.
    private static let workBytes: Int = 256 << 10

    static func file(of lines: SecretBytes) async throws(Problem) -> SecretBytes {
        let users: [(name: String, password: [UInt8])] = try users(in: lines)
        guard let file = await CPUShare.value({ hashed(users) }) else {
            throw Problem(
                .badRequest, "this node cannot hash passwords, because it has no working libcrypt.so.1",
                hint: "install libcrypt, or store lines from `htpasswd -nB NAME`")
        }
        return file
    }

    /// An error names a line's number, never its content.
    static func users(in lines: SecretBytes) throws(Problem) -> [(name: String, password: [UInt8])] {
        var users: [(name: String, password: [UInt8])] = []
        for (index, raw) in lines.bytes.parts(between: 10).enumerated() {
            let line: ArraySlice<UInt8> = raw.last == 13 ? raw.dropLast() : raw
            if line.isEmpty { continue }
            func fault(_ text: String) -> Problem {
                Problem(.badRequest, "line \(index + 1) \(text)", hint: "write one NAME:PASSWORD on each line")
            }
            let parts: [ArraySlice<UInt8>] = line.parts(between: 58, maxSplits: 1)
            guard parts.count == 2, (1...passwordBytesMax).contains(parts[1].count), !parts[1].contains(0) else {
                throw fault("needs a password of 1 to \(passwordBytesMax) bytes")
            }
            guard (1...100).contains(parts[0].count), parts[0].first != 35,
                parts[0].allSatisfy({ $0 > 0x20 && $0 != 0x7f })
            else { throw fault("needs a user name of 1 to 100 bytes without spaces or a leading `#`") }
            let name: String = String(utf8: parts[0])
            guard !users.contains(where: { $0.name == name }) else { throw fault("repeats a user name") }
            guard users.count < usersMax else { throw fault("exceeds the limit of \(usersMax) users") }
            users.append((name, Array(parts[1])))
        }
        guard !users.isEmpty else {
            throw Problem(.badRequest, "the list of users is empty", hint: "write one NAME:PASSWORD on each line")
        }
        return users
    }

    private static func hashed(_ users: [(name: String, password: [UInt8])]) -> SecretBytes? {
        guard let library = dlopen("libcrypt.so.1", RTLD_NOW | RTLD_LOCAL) else { return nil }
        defer { dlclose(library) }
        guard let crypt = dlsym(library, "crypt_r").map({ unsafeBitCast($0, to: Crypt.self) }) else { return nil }
        let letters: [Character] = Array("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789")
        var work: [UInt8] = Array(repeating: 0, count: workBytes)
        var file: [UInt8] = []
        for (name, password) in users {
            let setting: String = "$6$" + String((0..<16).compactMap { _ in letters.randomElement() })
            let phrase: [CChar] = password.map { CChar(truncatingIfNeeded: $0) } + [0]
            let hash: String? = work.withUnsafeMutableBytes { (buffer: UnsafeMutableRawBufferPointer) -> String? in
                buffer.baseAddress.flatMap { crypt(phrase, setting, $0) }.map { String(cString: $0) }
            }
            guard let hash, hash.hasPrefix(setting) else { return nil }
            file += "\(name):\(hash)\n".utf8
        }
        return SecretBytes(file)
    }
}
