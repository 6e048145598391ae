// SPDX-License-Identifier: Apache-2.0

extension FindingRules {
    static let cluster: [FindingRule] = [
        Quorum.find, DiskSpace.find, NodeCertificates.find, NodeVersions.find, PublicOverlay.find, FeatureAlerts.find,
    ]
}
