// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import Model
internal import Store

/// What every open page reads after the same change.
struct SharedReads: Sendable {
    /// Asked of the state with that applied index.
    struct At<Question: Hashable & Sendable>: Hashable, Sendable {
        var index: UInt64
        var question: Question
    }

    struct Events: Hashable, Sendable {
        var position: EventPosition
        var limit: Int
    }

    struct App: Hashable, Sendable {
        var key: ObjectKey
        /// What the leader has found: it is not in the state.
        var placement: Reason?
    }

    struct Counts: Sendable {
        var apps: Int
        var tasks: Int
        var index: UInt64
    }

    let events = SharedAnswers<At<Events>, EventBatch>(countMax: 16)
    let objects = SharedAnswers<At<EventView>, EventView.Object?>(countMax: 256)
    let apps = SharedAnswers<At<App>, AppView?>(countMax: 64)
    /// By the applied index.
    let counts = SharedAnswers<UInt64, Counts>(countMax: 64, kept: .seconds(60))
}

extension NodeBackend {
    /// Of the state itself, which others hear of a moment later: what is shared under it is as new as a read would be.
    func stateIndex() async throws -> UInt64 { try await reader.read { try $0.meta().appliedIndex } }
}
