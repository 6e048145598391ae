// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import HTTPAPI
internal import Model
internal import Store

/// Reads that many requests make at the same time, as all open pages do after a change.
struct SharedReads: Sendable {
    struct App: Hashable, Sendable {
        var key: ObjectKey
        /// What the leader has found: it is not in the state.
        var placement: Reason?
    }

    /// Tenants do not share lookups, which count against the limits of their caller.
    struct Image: Hashable, Sendable {
        let name: String
        let tenant: String? = RequestContext.current?.caller.namespace
    }

    /// Each lookup of an image asks containerd and other nodes.
    let imageCopies = GatheredLookups<Image, ImageSupply.Copy>()
    let storedImages = GatheredLookups<Image, ResolvedImage?>()
    let apps = SharedAnswers<StateQuestion<App>, AppView?>(countMax: 64)
}

/// The key of a shared read: a question to one version of the state.
package struct StateQuestion<Question: Hashable & Sendable>: Hashable, Sendable {
    private let version: UInt64
    private let question: Question

    /// Reads the version from the database. `appliedIndex` follows a moment later, so an answer that was shared under it
    /// could be older than the caller's previous read.
    package init(_ question: Question, _ backend: NodeBackend) async throws {
        version = try await backend.reader.read { try $0.meta().appliedIndex }
        self.question = question
    }
}
