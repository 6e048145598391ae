// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import FoundationEssentials
internal import Replication

/// The calls of an upgrade.
enum UpgradeCall: NodeCall {
    struct Answer: Codable, Sendable {
        var report: UpgradeReport?
        var package: UpgradePackage?
        var file: String?
        var run: UpgradeProgress?
        var upload: UpgradeUpload?
    }

    case upgradeReport
    case beginUpgrade(lock: UpgradeLock)
    case renewUpgrade(lock: String)
    /// Takes over a file that a client uploaded. A node accepts this call only from itself.
    case storePackage(request: NodeUpgradeRequest, upload: String)
    case locatePackage(request: NodeUpgradeRequest)
    /// A piece of a package of `bytes` bytes.
    case receivePackage(request: NodeUpgradeRequest, bytes: Int64, offset: Int64, data: Data)
    case prepareUpgrade(request: NodeUpgradeRequest)
    case startUpgrade(request: NodeUpgradeRequest)
    /// The caller may be silent for this long without being marked down.
    case expectRestart(milliseconds: Int64)
    case endUpgrade(lock: String)
    /// Keeps a file that a client uploaded for `runUpgrade`. A node accepts both calls only from itself.
    case addPackage(upload: String, sha256: String?)
    case runUpgrade(request: UpgradeRequest)
    case cancelUpgrade
}
