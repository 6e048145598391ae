// SPDX-License-Identifier: Apache-2.0
internal import Crypto
package import DaemonSupport
internal import FoundationEssentials
internal import Glibc
package import Model
internal import Programs
internal import Raft
internal import Synchronization

/// The cluster's key, which decrypts the secrets of the state. Only voters hold it. Never shown, never logged.
package struct ClusterKey: Sendable, CustomStringConvertible, CustomReflectable {
    package static let byteCount = 32

    private let key: SymmetricKey

    package init() { key = SymmetricKey(size: .bits256) }

    /// Nil unless there are 32 bytes.
    package init?(_ bytes: [UInt8]) {
        guard bytes.count == Self.byteCount else { return nil }
        key = SymmetricKey(data: bytes)
    }

    package var bytes: [UInt8] { key.withUnsafeBytes { Array($0) } }

    /// What a person keeps on paper: groups of four base32 letters.
    package var recoveryCode: String {
        let letters = Array(Base32.text(bytes))
        return stride(from: 0, to: letters.count, by: 4)
            .map { String(letters[$0..<min($0 + 4, letters.count)]) }.joined(separator: "-")
    }

    /// Base64 of nonce, ciphertext and tag (AES-256-GCM).
    package func seal(_ text: String) throws -> String {
        guard let sealed = try AES.GCM.seal(Data(text.utf8), using: key).combined else {
            throw CryptoKitError.incorrectParameterSize
        }
        return sealed.base64EncodedString()
    }

    /// - Throws: `DaemonError` when it was sealed with another key or is damaged.
    package func open(_ text: String) throws(DaemonError) -> String {
        do {
            guard let data = Data(base64Encoded: text) else { throw CryptoKitError.incorrectParameterSize }
            return String(utf8: try AES.GCM.open(try AES.GCM.SealedBox(combined: data), using: key))
        } catch {
            throw DaemonError(
                "cannot decrypt a cluster secret with this node's cluster key",
                hint: "check the data directory: it has the key of another cluster, or its state is damaged")
        }
    }

    package var description: String { "cluster key" }
    package var customMirror: Mirror { Mirror(self, children: []) }
}

/// `identity/` of a data directory: certificate, key and authority of a node that belongs to a cluster.
package struct ClusterFiles: Sendable {
    package static let directoryName = "identity"

    package let directory: String

    package init(dataDirectory: String) { directory = "\(dataDirectory)/\(Self.directoryName)" }

    package init(directory: String) { self.directory = directory }

    package var certificates: CertificateFiles {
        CertificateFiles(
            authority: directory + "/ca.pem", certificate: directory + "/node.pem", key: directory + "/node.key")
    }

    private var keyPath: String { directory + "/cluster.key" }

    private static let next = ".next"

    /// Ends an exchange of certificate and key that was cut off: both are the old ones or both the new ones.
    /// - Throws: `DaemonError`.
    package func settle() throws {
        let (key, certificate) = (certificates.key + Self.next, certificates.certificate + Self.next)
        // The certificate was written last: with it both are whole, without it the key is of no use.
        guard access(certificate, F_OK) == 0 else {
            guard unlink(key) == 0 || errno == ENOENT else { throw Self.fault("remove", key) }
            return
        }
        for (from, to) in [(key, certificates.key), (certificate, certificates.certificate)] {
            guard rename(from, to) == 0 || errno == ENOENT else { throw Self.fault("rename", from) }
        }
        try syncToDisk(directory)
    }

    private static func fault(_ verb: String, _ path: String) -> DaemonError {
        DaemonError("cannot \(verb) `\(path)`: \(errorText(errno))")
    }

    /// - Parameter authorities: PEM, all that are believed.
    package func write(authorities: [String]) throws {
        try replaceFile(certificates.authority, with: authorities.joined(separator: "\n").utf8)
    }

    /// - Parameters: PEM; `authorities` are all that are believed.
    package func write(certificate: String, key: String, authorities: [String]) throws {
        try makeDirectory()
        try write(authorities: authorities)
        try replaceFile(certificates.key + Self.next, with: key.utf8)
        try replaceFile(certificates.certificate + Self.next, with: certificate.utf8)
        try settle()
    }

    private func makeDirectory() throws(DaemonError) {
        if mkdir(directory, 0o700) != 0, errno != EEXIST {
            throw DaemonError("cannot create `\(directory)`: \(errorText(errno))")
        }
    }

    /// With what this node encrypts its traffic to others; made now if there is none. Nobody else needs the one before.
    package func ensureTrafficKey() throws -> OverlayEncryption {
        try Self.making.withLock { _ in
            let known = fileContents(trafficKeyPath)
                .flatMap { SecretBytes(base64: Secret(String(utf8: $0))) }
                .flatMap { try? Curve25519.KeyAgreement.PrivateKey(rawRepresentation: $0.bytes) }
            let key = known ?? Curve25519.KeyAgreement.PrivateKey()
            let secret = SecretBytes(Array(key.rawRepresentation))
            if known == nil {
                try makeDirectory()
                try replaceFile(trafficKeyPath, with: secret.base64.text.utf8)
            }
            guard let shown = TrafficKey(bytes: Array(key.publicKey.rawRepresentation)) else {
                throw CryptoKitError.incorrectKeySize
            }
            return OverlayEncryption(privateKey: secret, end: EncryptedEnd(key: shown))
        }
    }

    private var trafficKeyPath: String { directory + "/traffic.key" }

    private static let making = Mutex(())

    /// The key of this node, made now if it has none. For a node that is alone, which keeps the key when it founds a
    /// cluster, and for clusters that are a list of peers.
    package func ensureClusterKey() throws -> ClusterKey {
        try Self.making.withLock { _ in
            if let held = clusterKey() { return held }
            let key = ClusterKey()
            try write(key)
            return key
        }
    }

    /// Nil on a node that does not hold it.
    package func clusterKey() -> ClusterKey? {
        fileContents(keyPath).flatMap { Base32.bytes(String(utf8: $0)) }
            .flatMap { ClusterKey($0) }
    }

    package func write(_ key: ClusterKey) throws {
        try makeDirectory()
        try replaceFile(keyPath, with: Base32.text(key.bytes).utf8)
    }
}

extension PeerConfiguration {
    /// The cluster a node came to by `cluster init` or a token; nil for a node that is alone.
    package init?(_ identity: NodeIdentity, dataDirectory: String) {
        guard let joined = identity.joined else { return nil }
        let address = PeerAddress(host: joined.advertise, port: joined.peerPort)
        let own = Peer(id: identity.member, name: identity.name, address: address)
        let seeds = joined.seeds.compactMap { (seed: NodeFile.Seed) -> Peer? in
            guard let address = PeerAddress(seed.peerAddress) else { return nil }
            var peer = Peer(
                id: seed.member, name: seed.name, address: address,
                uri: Self.uri(clusterID: identity.clusterID, node: seed.node),
                formerURI: identity.formerClusterID.map { Self.uri(clusterID: $0, node: seed.node) })
            peer.privateAddress = seed.privateHost.map { PeerAddress(host: $0, port: address.port) }
            return peer
        }
        self.init(
            clusterID: identity.clusterID, own: own, members: [own] + seeds.filter { $0.id != own.id },
            listen: PeerAddress(host: joined.localAddress, port: joined.peerPort),
            files: ClusterFiles(dataDirectory: dataDirectory).certificates, isFixed: false,
            api: PeerAddress(host: joined.advertise, port: joined.apiPort))
    }

    package static func uri(clusterID: String, node: NodeID) -> String {
        CertificateAuthority.Subject(name: "", node: node.raw, clusterID: clusterID).uri
    }
}
