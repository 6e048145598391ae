// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import HTTPAPI
internal import Model

/// Reads that many requests make at the same time, as all open pages do after a change.
struct SharedReads: Sendable {
    /// Asked of the state with that applied index.
    struct At<Question: Hashable & Sendable>: Hashable, Sendable {
        var index: UInt64
        var question: Question
    }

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

    /// Each lookup of an image asks containerd and every other node.
    let imageCopies = GatheredLookups<Image, ImageSupply.Copy>()
    let storedImages = GatheredLookups<Image, ResolvedImage?>()
    let apps = SharedAnswers<At<App>, AppView?>(countMax: 64)
}
