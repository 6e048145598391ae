// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Follows the node that started to pull the same image first. Only that node asks the registry, and this one copies each
/// blob as soon as it is there.
actor EarlierPull {
    private static let readLimit: Duration = .seconds(1)
    /// A pull without progress for this long is not waited for.
    private static let patience: Duration = .seconds(30)

    private let turn: Int64
    private let search: @Sendable () async -> ImageSurvey
    private let advanced: @Sendable () -> Void
    private var survey: ImageSurvey
    private var nextSurvey: ContinuousClock.Instant = .now
    private var progress: (bytes: Int64, since: ContinuousClock.Instant) = (-1, .now)

    /// Nil if there is no pull to wait for.
    /// - Parameter advanced: called when an earlier pull has made progress.
    init?(
        before turn: Int64, in survey: ImageSurvey, search: @escaping @Sendable () async -> ImageSurvey,
        advanced: @escaping @Sendable () -> Void
    ) {
        guard !Self.pulls(before: turn, in: survey).isEmpty else { return nil }
        self.turn = turn
        self.survey = survey
        self.search = search
        self.advanced = advanced
    }

    /// The nodes with an earlier turn, in their order. None if a node has the whole image.
    static func pulls(before turn: Int64, in survey: ImageSurvey) -> [ImageSource] {
        guard survey.sources.allSatisfy({ $0.image.arrival != nil }) else { return [] }
        func place(_ source: ImageSource) -> Int64 { source.image.arrival?.turn ?? .max }
        return survey.sources.filter { place($0) < turn }.sorted { place($0) < place($1) }
    }

    /// Waits until the first node has the blob, or until its pull has ended or stalled.
    /// - Returns: the nodes to ask for the blob.
    func sources(of digest: String) async throws -> [ImageSource] {
        while let first = await firstPull() {
            let start = try? await withDeadline(Self.readLimit, CancellationError()) {
                try await first.read(digest, 0, 1) ?? []
            }
            if start?.isEmpty == false { return [first] }
            try await Task.sleep(for: interval)
        }
        return survey.sources.filter { $0.image.arrival == nil }
    }

    /// Each node that waits asks all others, so they ask less often if there are many.
    private var interval: Duration { .milliseconds(min(500, 50 * max(1, survey.sources.count))) }

    private func firstPull() async -> ImageSource? {
        if ContinuousClock.now >= nextSurvey, !Self.pulls(before: turn, in: survey).isEmpty {
            nextSurvey = .now + interval
            survey = await search()
        }
        let earlier = Self.pulls(before: turn, in: survey)
        let bytes = earlier.reduce(0) { $0 + ($1.image.arrival?.receivedBytes ?? 0) }
        if bytes != progress.bytes {
            progress = (bytes, .now)
            advanced()
        }
        return ContinuousClock.now - progress.since < Self.patience ? earlier.first : nil
    }
}
