// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
internal import FoundationEssentials
package import Logging
internal import Model
internal import Programs
internal import Store

/// Vouches for a node that is alone and serves the API over TLS, and renews its certificate.
///
/// It lies in `listen/` of the data directory. `cluster init` makes it the cluster's authority, so that clients go on believing the node.
package struct LoneAuthority: NodeLoop {
    private static let renewalSeconds = TimeInterval(CertificateAuthority.nodeDays / 2) * 86_400

    package let authority: CertificateAuthority
    package let certificates: PeerCertificates
    private let subject: CertificateAuthority.Subject
    private let files: ClusterFiles
    private let log: Logger

    /// Makes the authority when there is none; the node's certificate is new at each start.
    package init(_ identity: NodeIdentity, dataDirectory: String, log: Logger) async throws {
        let files = Self.place(in: dataDirectory)
        let subject = CertificateAuthority.Subject(
            name: identity.name, node: identity.id.raw, clusterID: identity.clusterID)
        let known = try Self.read(of: identity.clusterID, in: dataDirectory)
        let authority = try known ?? CertificateAuthority.make(clusterID: identity.clusterID, now: Date(Clock.now()))
        try Self.issue(by: authority, to: subject, in: files)
        if known == nil {
            // The certificate last: with it both are whole.
            let path = Self.path(of: identity.clusterID, in: dataDirectory)
            try replaceFile("\(path).key", with: try authority.keyText.utf8)
            try replaceFile("\(path).pem", with: try authority.certificateText.utf8)
        }
        let certificates = try await PeerCertificates.load(files.certificates, name: identity.name)
        self.authority = authority
        self.certificates = certificates
        self.subject = subject
        self.files = files
        self.log = log
    }

    /// - Returns: nil when the node has never served the API by itself.
    package static func read(of clusterID: String, in dataDirectory: String) throws(DaemonError)
        -> CertificateAuthority?
    {
        let stem = path(of: clusterID, in: dataDirectory)
        guard let pem = fileContents("\(stem).pem") else { return nil }
        let key = fileContents("\(stem).key") ?? Data()
        do throws(DaemonError) {
            return try CertificateAuthority(
                certificate: String(utf8: pem), key: String(utf8: key))
        } catch {
            throw DaemonError(
                "cannot use `\(stem).pem` and its key: \(error.message)",
                hint: "delete both files to create a new certificate authority; clients then need its new digest")
        }
    }

    /// For a node of a cluster: there the key of an authority is kept sealed.
    package static func remove(from dataDirectory: String) throws {
        let directory = place(in: dataDirectory).directory
        if pathExists(directory) { try FileManager.default.removeItem(atPath: directory) }
    }

    package var pace: Pace { .tick(.seconds(30)) }

    package func report(_ error: any Error) {
        log.warning("cannot renew the API certificate", metadata: ["error": "\(error)"])
    }

    package func round() async throws -> Wake {
        let shown: NodeCertificate = certificates.current.shown
        if Renewal.isInvalid(from: Date(shown.notBefore), to: Date(shown.notAfter) - Self.renewalSeconds) {
            try Self.issue(by: authority, to: subject, in: files)
            try await certificates.reload()
        }
        return .onTimer
    }

    private static func place(in dataDirectory: String) -> ClusterFiles {
        ClusterFiles(directory: "\(dataDirectory)/listen")
    }

    /// Without the ending.
    private static func path(of clusterID: String, in dataDirectory: String) -> String {
        "\(place(in: dataDirectory).directory)/authority-\(clusterID)"
    }

    private static func issue(
        by authority: CertificateAuthority, to subject: CertificateAuthority.Subject, in files: ClusterFiles
    ) throws {
        let own = try CertificateRequest(name: subject.name)
        let certificate = try authority.issue(own.request, to: subject, now: Date())
        try files.write(
            certificate: try CertificateAuthority.text(of: certificate), key: try own.keyText,
            authorities: [try authority.certificateText])
    }
}
