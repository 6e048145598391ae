// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FoundationEssentials
package import Model
package import Orchestrator
package import Replication
package import Secrets
package import Store
internal import Synchronization

/// Opens the certificates and password files that this node's web proxy needs, and remembers them: they are served on whoever
/// answers.
package final class WebCertificates: Sendable {
    private let seal: ClusterSeal
    private let held = Mutex<[WebPlan.Source: SecretBytes]>([:])
    /// By domain: one that is replaced by something else goes on.
    private let good = Mutex<[String: SecretBytes]>([:])
    /// By domain: the cluster's own certificates that are already checked. Parsing takes long, and any change needs them all.
    private let checked = Mutex<[String: Checked]>([:])

    private struct Checked: Sendable {
        var source: WebPlan.Source
        var text: SecretBytes
    }

    package init(seal: ClusterSeal) { self.seal = seal }

    /// What cannot be opened now is left out.
    /// - Returns: the table, and why something is missing in it.
    func table(_ plan: WebPlan) async -> (table: WebTable, faults: [WebObstacle]) {
        var table = WebTable(accountThumbprint: plan.accountThumbprint, fronts: plan.fronts)
        (table.reservedHost, table.checkPath) = (plan.reservedHost, plan.checkPath)
        var faults: [WebObstacle] = []
        var used: Set<WebPlan.Source> = []
        func content(_ source: WebPlan.Source, _ domain: String, _ what: String) async -> SecretBytes? {
            used.insert(source)
            do { return try await open(source) } catch {
                let why = (error as? ClusterSeal.Fault)?.text ?? ": \(failureText(error))"
                faults.append(
                    WebObstacle(
                        domain: domain,
                        reason: Reason(
                            .secretUnavailable, "cannot decrypt \(what)\(why)",
                            hint: "this is retried automatically; run `hivemind node ls` to check that the voters "
                                + "are reachable")))
                return nil
            }
        }
        let before: [String: Checked] = checked.withLock { $0 }
        var made: [String: Checked] = [:]
        for (domain, source) in plan.certificates.sorted(on: \.key) {
            let old = good.withLock { $0[domain] }
            guard let bytes = await content(source, domain, "the certificate for `\(domain)`") else {
                table.certificates[domain] = old
                continue
            }
            if let known = before[domain], known.source == source {
                made[domain] = known
                table.certificates[domain] = known.text
                continue
            }
            do throws(KeyPair.Fault) {
                let pair = try KeyPair(String(utf8: bytes.bytes), for: domain)
                let text: SecretBytes = SecretBytes(Array(pair.text.utf8))
                table.certificates[domain] = text
                if case .made = source { made[domain] = Checked(source: source, text: text) }
                // What the cluster has made it makes anew.
                guard case .secret = source, let fault = pair.fault(at: Date(Clock.now())) else { continue }
                throw fault
            } catch {
                table.certificates[domain] = old ?? table.certificates[domain]
                faults.append(
                    WebObstacle(
                        domain: domain,
                        reason: Reason(
                            .secretUnfit, "the certificate provided for `\(domain)` \(error.message)", hint: error.hint)
                    ))
            }
        }
        let shown = table.certificates
        good.withLock { $0 = shown }
        checked.withLock { [made] in $0 = made }
        var files: [WebPlan.Source: PasswordFile] = [:]
        var lists: [WebPlan.Source: SecretBytes] = [:]
        var budgets: [String: Int] = [:]
        for route in plan.routes {
            var target = route.target
            if let source = route.users {
                // Without it everybody would come in.
                guard
                    let users = await content(
                        source, target.address.domain, "the user list of route `\(target.address)`")
                else {
                    target.spec.maintenance = true
                    table.targets.append(target)
                    continue
                }
                // The secret may have changed since the route was checked.
                let budget: Int = budgets[target.namespace] ?? PasswordFile.totalMillisecondsMax
                let file: PasswordFile = files[source] ?? PasswordFile(users, budget: budget)
                if files.updateValue(file, forKey: source) == nil {
                    budgets[target.namespace] = budget - file.milliseconds
                }
                if let fault = file.fault {
                    let message: String =
                        "a user of route `\(target.address)` cannot log in: in secret "
                        + "`\(target.spec.users ?? "")`, \(fault.message)"
                    faults.append(
                        WebObstacle(
                            domain: target.address.domain, reason: Reason(.secretUnfit, message, hint: fault.hint)))
                }
                target.users = lists[source] ?? file.content
                lists[source] = target.users
            }
            if table.certificates[target.address.domain] == nil { target.isSecured = false }
            table.targets.append(target)
        }
        held.withLock { held in held = held.filter { used.contains($0.key) } }
        return (table, faults)
    }

    package func open(_ source: WebPlan.Source) async throws -> SecretBytes {
        if let known = held.withLock({ $0[source] }) { return known }
        let (state, files) = (seal.state, seal.files)
        let bytes: SecretBytes
        switch source {
        case .secret(let key, let version):
            guard let row = try await state.read({ try $0.secret(key, version: version) }) else {
                throw Problem(.notFound, "secret `\(key)` has changed")
            }
            bytes = try await seal.open(
                SealCall.secret(SecretCall(secret: key, version: version)), result: \.secret,
                here: { try SecretResponder(state: state, files: files).open(row) })
        case .made(let domain, _):
            let row = try await state.read { try $0.webCertificates().first { $0.name == domain } }
            bytes = try await seal.open(
                WebCall.webCertificate(domain), result: \.secret, here: { try Self.open(row, domain, files) })
        }
        held.withLock { $0[source] = bytes }
        return bytes
    }

    /// On a node that holds the cluster's key.
    package static func open(_ row: WebCertificateRow?, _ domain: String, _ files: ClusterFiles) throws -> SecretBytes {
        guard let sealed = row?.sealed else { throw Problem(.notFound, "no certificate for `\(domain)`") }
        guard let key = files.clusterKey() else {
            throw Problem(.conflict, "this node does not have the cluster key")
        }
        return SecretBytes(Array(try key.open(sealed).utf8))
    }
}
