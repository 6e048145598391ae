// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// Moves a running cluster to the next stage of encryption, or from `testing` back to `off`.
public struct EncryptionStep: Hashable, Codable, Sendable {
    public var stage: EncryptionStage
    /// Why the cluster went back to `off`.
    public var failure: Reason?

    public init(_ stage: EncryptionStage, failure: Reason? = nil) {
        self.stage = stage
        self.failure = failure
    }

    public func mayFollow(_ current: EncryptionStage) -> Bool {
        switch (current, stage) {
        case (.off, .testing), (.testing, .off), (.testing, .switching), (.switching, .on): true
        default: false
        }
    }
}

extension ClusterSettings {
    public var encryptionStage: EncryptionStage { isEncrypted ? .on : encryptionStep?.stage ?? .off }

    public var isTurningOnEncryption: Bool { encryptionStage == .testing || encryptionStage == .switching }

    /// The test of the tunnels holds only for the nodes and the port that it saw.
    public var refusalWhileEncrypting: Problem? {
        guard isTurningOnEncryption else { return nil }
        return Problem(
            .conflict, "the cluster is turning on encryption",
            hint: "try again when `hivemind cluster status` shows that it has finished")
    }
}

extension StateView {
    func encryptionStep() throws -> EncryptionStep? {
        guard let row = try db.row("SELECT value FROM settings WHERE name = 'encryption_step'") else { return nil }
        return try JSON.decode(EncryptionStep.self, from: Data(row.text("value").utf8))
    }
}

extension Applier {
    func take(_ step: EncryptionStep, _ view: StateView) throws -> Problem? {
        let current = try view.settings().encryptionStage
        guard step.mayFollow(current) else {
            return Problem(
                .conflict, "encryption cannot go from stage `\(current.rawValue)` to `\(step.stage.rawValue)`",
                hint: "run `hivemind cluster status` to see its progress")
        }
        if step.stage == .testing, let refusal = try refusal(ofOverlayPort: StandardPorts.encrypted) { return refusal }
        if step.stage == .off { try db.run("DELETE FROM node_keys") }
        guard step.stage == .on else {
            let text = String(decoding: try JSON.encode(step), as: UTF8.self)
            try db.run("INSERT OR REPLACE INTO settings VALUES ('encryption_step', ?)", [text])
            return nil
        }
        try db.run("DELETE FROM settings WHERE name = 'encryption_step'")
        try db.run("INSERT INTO settings VALUES ('encryption', 'wireguard')")
        return nil
    }
}
