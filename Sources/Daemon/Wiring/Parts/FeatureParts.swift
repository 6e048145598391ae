// SPDX-License-Identifier: Apache-2.0
internal import Alerts
internal import Backend
internal import Control
internal import Findings
internal import ServiceLifecycle

/// Everything that one feature adds to a node. The function that creates it also registers the feature's calls and hooks.
struct FeatureParts {
    /// Every node runs these.
    var services: [any Service] = []
    /// Only the leader runs these.
    var controllers: [any Controller] = []
    var findings: [FindingFeature] = []
    /// The objects that `hivemind why` finds by name.
    var subjects: [WhySubject.Source] = []
    var alerts: [AlertWatcher.Source] = []
}

extension NodeParts {
    /// Each feature has one entry. Services stop in reverse order, so those before `replication` outlive the handover of the
    /// leadership.
    func allFeatures() throws -> [FeatureParts] {
        [
            containers(), localAPI(), disks(), upgrades(), volumeData(), models(), jobs(), web(),
            replication(),
            databases(), clusterBackups(), resources(), metricHistory(), scaling(), standbys(), try containerAPI(),
            logShipping(), gitSources(), automation(), secrets(), compliance(), imageCopies(), discovery(), fleet(),
            remoteAPI(), membership(),
        ]
    }
}
