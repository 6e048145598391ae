// SPDX-License-Identifier: Apache-2.0
internal import Admission
internal import DaemonSupport
internal import HTTPAPI
package import Model
internal import Replication
internal import Store

/// Enforces the rule `vulnerabilities` of admission policies.
extension NodeBackend {
    /// - Parameter containers: one without a digest is judged by the current digest of its tag.
    package func enforceScans(of containers: [ServiceSpec], in namespace: String) async throws {
        let policies: [AdmissionPolicy] = try await scanPolicies(of: namespace)
        guard !policies.isEmpty else { return }
        for container in containers {
            var digest: String? = container.imageDigest
            // An image that cannot be resolved counts as not scanned.
            if digest == nil { digest = try? await effects.runtime.resolve(image: container.storedImage).digest }
            let scan: ScannedImage = try await state.read { [digest] view in
                try Self.scan(of: container.image, digest: digest, in: namespace, view)
            }
            for policy in policies {
                guard let (message, action) = policy.vulnerabilities?.judge(scan), action != .allow else { continue }
                // Plain command: it may also end up in a warning, which is only text.
                let command: String = "hivemind image scan \(container.image) --namespace \(namespace)"
                var hint: String = "update the image; to list the findings, run: \(command)"
                if scan.result == nil {
                    hint = "scan it first: \(command)"
                } else if scan.isOutdated {
                    hint = "scan it with a current database (an admin must update an offline one first): \(command)"
                }
                try AdmissionCheck.report(message, of: policy, isWarning: action == .warn, hint: hint)
            }
            for policy in policies where policy.mode != .warn && container.imageDigest == nil {
                guard let (message, action) = policy.vulnerabilities?.judge(tag: scan.image), action != .allow else {
                    continue
                }
                try AdmissionCheck.report(
                    message, of: policy, isWarning: action == .warn,
                    hint: "create the schedule again, so that it keeps the digest that was checked")
            }
        }
    }

    /// Whether a policy of the namespace rejects images by their scans.
    package func enforcesScans(in namespace: String) async throws -> Bool {
        try await scanPolicies(of: namespace).contains { $0.mode != .warn }
    }

    /// Other namespaces' results do not count, because they would reveal facts about private images.
    static func scan(of image: String, digest: String?, in namespace: String, _ view: StateView) throws -> ScannedImage
    {
        var results: [ScanResult] = []
        for owner in [nil, namespace] as [String?] {
            guard let digest,
                let result = try view.get(ScanRecord.records, ScopedName(owner: owner, name: digest))?.value.result
            else { continue }
            results.append(result)
        }
        let newest: ScanResult? = results.max { $0.scannedAt < $1.scannedAt }
        let settings: ScannerSettings? = try view.get(ScannerSettings.record)?.value
        return ScannedImage(
            image: fullName(image), result: newest, isOutdated: newest?.isOutdated(settings, now: Clock.now()) == true)
    }

    private func scanPolicies(of namespace: String) async throws -> [AdmissionPolicy] {
        try await state.read { try AdmissionCheck.policies($0) }
            .filter { $0.vulnerabilities != nil && $0.applies(to: namespace) }
    }
}
