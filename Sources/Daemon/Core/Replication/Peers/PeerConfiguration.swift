// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
package import FoundationEssentials
internal import Glibc
internal import Model
internal import Raft

/// The list of members given by `--peers FILE`, checked.
///
/// The file is JSON:
/// ```
/// {"cluster_id": "prod", "self": "a",
///  "members": [{"id": 1, "name": "a", "address": "10.0.0.1:4484"}, …],
///  "ca": "ca.pem", "certificate": "a.pem", "key": "a.key"}
/// ```
/// Paths are relative to the file. `self` may be left out where the node's name stands in the list. `listen` is the address
/// to listen on, without it that of the own entry.
package struct PeerConfiguration: Hashable, Sendable {
    static let membersMax = Membership.membersMax
    package static let fileBytesMax = 1 << 20

    package var clusterID: String
    package var own: Peer
    /// All of them, the own one too, by ascending id.
    package var members: [Peer]
    package var listen: PeerAddress
    package var files: CertificateFiles
    /// The membership is this list, instead of what the cluster's log says.
    package var isFixed = true
    /// Where the API listens over TLS; nil where it does not.
    package var api: PeerAddress?

    private struct File: Decodable {
        struct Member: Decodable {
            var id: UInt64
            var name: String
            var address: String
        }

        var clusterId: String
        var `self`: String?
        var listen: String?
        var members: [Member]
        var ca: String
        var certificate: String
        var key: String
    }

    /// - Parameter nodeName: name of this node, for a list without `self`.
    /// - Throws: `DaemonError` naming the file, the entry and what to do.
    package static func load(path: String, nodeName: String) throws(DaemonError) -> PeerConfiguration {
        guard let data = fileContents(path) else {
            throw DaemonError(
                "cannot read the peer list `\(path)`: \(errorText(errno))",
                hint: "check the path given with --peers")
        }
        guard data.count <= fileBytesMax else {
            throw DaemonError("the peer list `\(path)` has \(data.count) bytes, more than the limit of \(fileBytesMax)")
        }
        let directory = path.lastIndex(of: "/").map { String(path[...$0]) } ?? ""
        return try parse(data, path: path, directory: directory, nodeName: nodeName)
    }

    package static func parse(
        _ data: Data, path: String, directory: String, nodeName: String
    ) throws(DaemonError) -> PeerConfiguration {
        func fault(_ text: String, hint: String? = nil) -> DaemonError {
            DaemonError("invalid peer list `\(path)`: \(text)", hint: hint)
        }
        let file: File
        do {
            file = try JSON.decode(File.self, from: data)
        } catch {
            throw fault(
                explain(error),
                hint: #"use this format: {"cluster_id": "prod", "members": [{"id": 1, "name": "a", "#
                    + #""address": "10.0.0.1:4484"}], "ca": "ca.pem", "certificate": "a.pem", "key": "a.key"}"#)
        }
        guard (1...64).contains(file.clusterId.utf8.count), file.clusterId.allSatisfy(isPlain) else {
            throw fault("cluster_id must have 1 to 64 letters, digits, `-`, `_` or `.`")
        }
        guard (1...membersMax).contains(file.members.count) else {
            throw fault("it has \(file.members.count) members; expected 1 to \(membersMax)")
        }
        var peers: [Peer] = []
        for (index, member) in file.members.enumerated() {
            let entry = "member \(index + 1) (`\(member.name)`)"
            guard member.id != 0 else {
                throw fault("\(entry) has id 0", hint: "use an id of 1 or more that has never been used before")
            }
            guard (1...63).contains(member.name.utf8.count), member.name.allSatisfy(isPlain) else {
                throw fault("\(entry): a name must have 1 to 63 letters, digits, `-`, `_` or `.`")
            }
            guard let address = PeerAddress(member.address), address.port != 0 else {
                throw fault("\(entry): invalid address `\(member.address)`", hint: "for example 10.0.0.1:4484")
            }
            for other in peers {
                if other.id == member.id {
                    throw fault("`\(other.name)` and `\(member.name)` both have id \(member.id)")
                }
                if other.name.lowercased() == member.name.lowercased() {
                    throw fault("two members are named `\(member.name)`")
                }
                if other.address == address {
                    throw fault("`\(other.name)` and `\(member.name)` both have the address \(address)")
                }
            }
            peers.append(Peer(id: member.id, name: member.name, address: address))
        }
        let name = file.`self` ?? nodeName
        guard let own = peers.first(where: { $0.name == name }) else {
            throw fault(
                "no member has this node's name, `\(name)`",
                hint: file.`self` == nil
                    ? "select this node's entry with \"self\", or start the daemon with --node-name" : nil)
        }
        var listen = own.address
        if let text = file.listen {
            guard let address = PeerAddress(text) else { throw fault("invalid listen address `\(text)`") }
            listen = address
        }
        func resolved(_ path: String) -> String { path.hasPrefix("/") ? path : directory + path }
        return PeerConfiguration(
            clusterID: file.clusterId, own: own, members: peers.sorted(on: \.id), listen: listen,
            files: CertificateFiles(
                authority: resolved(file.ca), certificate: resolved(file.certificate), key: resolved(file.key)))
    }

    private static func isPlain(_ character: Character) -> Bool {
        character.isASCII && (character.isLetter || character.isNumber || "-_.".contains(character))
    }

    private static func explain(_ error: any Error) -> String {
        guard let error = error as? DecodingError else { return "\(error)" }
        func path(_ context: DecodingError.Context) -> String {
            let path = context.codingPath.map { $0.intValue.map { "[\($0)]" } ?? $0.stringValue }
            return path.isEmpty ? "" : " at `\(path.joined(separator: "."))`"
        }
        return switch error {
        case .keyNotFound(let key, let context): "`\(key.stringValue)` is missing\(path(context))"
        case .typeMismatch(_, let context), .valueNotFound(_, let context): context.debugDescription + path(context)
        case .dataCorrupted(let context): "\(context.debugDescription)\(path(context))"
        @unknown default: "\(error)"
        }
    }
}
