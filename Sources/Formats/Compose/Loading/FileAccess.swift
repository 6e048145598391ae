// SPDX-License-Identifier: Apache-2.0

/// How files are looked at: real ones, or those of a test.
public struct FileAccess: Sendable {
    public enum Kind: Sendable { case file, directory, missing }

    /// Why a file cannot be read, in words: "permission denied".
    public struct Failure: Error, Sendable {
        public var reason: String
        public init(_ reason: String) { self.reason = reason }
    }

    /// What stands at an absolute path. Links are followed.
    public var kind: @Sendable (String) -> Kind
    /// The bytes of the file at an absolute path, or of standard input for `-`.
    public var read: @Sendable (String) throws(Failure) -> [UInt8]

    public init(
        kind: @escaping @Sendable (String) -> Kind, read: @escaping @Sendable (String) throws(Failure) -> [UInt8]
    ) {
        self.kind = kind
        self.read = read
    }

    /// Text of a file that must be there.
    /// - Parameters:
    ///   - name: the file as messages call it.
    ///   - asker: the value that names it, if one does.
    func text(_ path: String, asker: Value? = nil, key: Trail = Trail()) throws(ComposeError) -> String {
        let found = path == "-" ? .file : kind(path)
        let message: String? =
            switch found {
            case .missing: "file `\(path)` does not exist"
            case .directory: "`\(path)` is a directory, not a file"
            case .file: nil
            }
        if let message {
            throw ComposeError(.missing, message, key: key.description, at: asker?.place)
        }
        let bytes: [UInt8]
        do throws(Failure) {
            bytes = try read(path)
        } catch {
            throw ComposeError(
                .unreadable, "cannot read file `\(path)`: \(error.reason)", key: key.description, at: asker?.place)
        }
        return try FileText.decode(bytes, file: path)
    }
}
