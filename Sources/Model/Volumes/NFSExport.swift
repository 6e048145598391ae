// SPDX-License-Identifier: Apache-2.0

/// A directory of an NFS server. It belongs to no node: each mounts it for the containers that run there.
public struct NFSExport: Hashable, Sendable, CustomStringConvertible {
    /// A name that the nodes resolve, or an address; one of IPv6 without brackets.
    public var server: String
    /// Absolute, on the server.
    public var path: String
    /// Words of nfs(5) like `nfsvers=4` and `soft`; `addr`, `ro` and `rw` are said elsewhere.
    public var options: [String]

    public init(server: String, path: String, options: [String] = []) {
        self.server = server
        self.path = path
        self.options = options
    }

    /// - Parameter source: `nas:/export`, `[fd00::1]:/export`. What is missing in it is a `fault`.
    public init(source: String, options: [String] = []) {
        let colon = source.indices.first { source[$0...].hasPrefix(":/") }
        var server = colon.map { source[..<$0] } ?? ""
        if server.hasPrefix("["), server.hasSuffix("]") { server = server.dropFirst().dropLast() }
        let path = colon.map { String(source[$0...].dropFirst()) } ?? source
        self.init(server: String(server), path: path, options: options)
    }

    /// As `mount` takes it.
    public var source: String { server.contains(":") ? "[\(server)]:\(path)" : "\(server):\(path)" }

    public var description: String { options.isEmpty ? source : "\(source) (\(options.joined(separator: ",")))" }

    /// Of the protocol; nil where the options name none.
    public var version: String? {
        options.last(where: Self.isVersion).map { String($0.drop { !$0.isNumber }) }
    }

    /// `nfsvers=4`, `vers=4.1`, `v3`.
    public static func isVersion(_ option: String) -> Bool {
        option.hasPrefix("nfsvers=") || option.hasPrefix("vers=")
            || option.hasPrefix("v") && option.dropFirst().first?.isNumber == true
    }

    /// Why no node could mount it; nil when one may try.
    public var fault: String? {
        func isMade(_ text: String, of signs: String) -> Bool {
            !text.isEmpty && text.utf8.count <= 253
                && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || signs.contains($0)) }
        }
        guard !server.isEmpty else { return "the NFS server is missing" }
        guard IPAddress(server) != nil || isMade(server, of: ".-_") else {
            return "the NFS server \(Validation.shown(server)) is not a host name or an IP address"
        }
        guard path.hasPrefix("/"), path.utf8.count <= 1024, !path.utf8.contains(where: { $0 < 32 }) else {
            return "the NFS export \(Validation.shown(path)) is not an absolute path of at most 1024 bytes"
        }
        // The kernel takes one page of them.
        guard options.joined(separator: ",").utf8.count <= 2000 else { return "the NFS options are too long" }
        for option in options {
            guard isMade(option, of: "=.-_:/@") else {
                return "\(Validation.shown(option)) is not a single valid NFS option"
            }
            if option == "ro" || option == "rw" || option.hasPrefix("addr=") {
                return "the NFS option \(Validation.shown(option)) is not allowed: use `source` and `read_only` "
                    + "instead"
            }
        }
        return nil
    }
}

extension ServiceSpec {
    /// Its old tasks end first unless its rules say otherwise: nothing tells whether two of them may write side by side.
    /// A shared host path counts as an export.
    public var writesExport: Bool {
        mounts.contains { !$0.readOnly && ($0.export != nil || $0.hostPath != nil && sharesHostPaths) }
    }
}

extension MountSpec {
    /// Nil for every other kind of mount.
    public var export: NFSExport? { if case .nfs(let export) = source { export } else { nil } }

    /// Whether it changes data that lies on one node.
    public var writesToNode: Bool {
        switch source {
        case .volume, .bind: !readOnly
        case .tmpfs, .nfs, .emptyDirectory: false
        }
    }
}
