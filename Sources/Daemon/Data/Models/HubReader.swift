// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
package import Logging
package import Model

/// Asks hubs of models, and tells what they said last while they are silent.
package struct HubReader: Sendable {
    /// A hub whose last answer is known is not waited for longer.
    private static let knownLimit = Duration.seconds(8)
    /// No question begins later: a request has a minute.
    private static let refreshLimit = Duration.seconds(40)
    private static let refreshedAtOnce = 8

    package let hub: HubAddress
    package let token: Secret?
    let client: HubClient
    let catalogue: HubCatalogue
    /// What other nodes keep.
    let others: @Sendable (HubCatalogue.Question) async -> [HubCatalogue.Answer]
    package let log: Logger

    package struct Found: Sendable {
        package var answer: HubCatalogue.Answer
        /// The hub said it before, and nothing now.
        var isOld: Bool

        package var answeredAt: Timestamp? { isOld ? answer.at : nil }
    }

    /// - Parameter revision: nil for a search.
    package func question(_ text: String, revision: String? = nil) -> HubCatalogue.Question {
        HubCatalogue.Question(hub, text, revision: revision, token: token)
    }

    /// - Parameter takesOld: else only what a silent hub said of just this commit counts, which does not change.
    /// - Throws: `HubFault`.
    package func find(_ question: HubCatalogue.Question, takesOld: Bool) async throws -> Found {
        var client = client
        if await catalogue.find(question) != nil { client.answerLimit = min(client.answerLimit, Self.knownLimit) }
        do { return Found(answer: try await ask(question, by: client), isOld: false) } catch let fault as HubFault {
            guard fault.isSilence, let last = await recall(question),
                takesOld || last.model?.commit == question.revision
            else { throw fault }
            return Found(answer: last, isOld: true)
        }
    }

    /// Keeps what the hub says.
    private func ask(_ question: HubCatalogue.Question, by client: HubClient) async throws -> HubCatalogue.Answer {
        // One that was asked by nobody in particular is asked so again.
        let token = question.token == nil ? nil : token
        var answer = HubCatalogue.Answer(question: question, at: Clock.now())
        do {
            if let revision = question.revision {
                answer.model = try await client.model(question.text, revision: revision, at: hub, token: token)
            } else {
                answer.found = try await client.search(
                    question.text, limit: HubClient.foundMax, at: hub, token: token)
            }
        } catch let fault as HubFault {
            // It is gone, or not for whoever asks any more.
            if fault.kind == .absent || fault.kind == .denied { await catalogue.forget(question) }
            throw fault
        }
        do { try await catalogue.keep(answer) } catch {
            log.warning("cannot cache a hub response", metadata: ["hub": "\(hub.host)", "reason": "\(error)"])
        }
        return answer
    }

    /// The newest answer that a node has: to whoever asks, else to anybody.
    private func recall(_ question: HubCatalogue.Question) async -> HubCatalogue.Answer? {
        var open = question
        open.token = nil
        let wanted = question == open ? [open] : [question, open]
        for one in wanted {
            var newest = await catalogue.find(one)
            for kept in await others(one) where kept.question == one {
                if let known = newest, known.at >= kept.at { continue }
                newest = kept
            }
            if let newest { return newest }
        }
        return nil
    }

    // MARK: - Asking again

    /// - Parameter models: nil for all questions to which this node keeps answers.
    /// - Throws: `badRequest`.
    package func refresh(_ models: [String]?) async throws -> [HubRefreshView] {
        await refresh(questions: try await questions(models))
    }

    /// The searches for the most downloaded models.
    package var topQuestions: [HubCatalogue.Question] { HubTopModels.tasks.map { question(HubClient.taskPrefix + $0) } }

    package func refresh(questions: [HubCatalogue.Question]) async -> [HubRefreshView] {
        let end = ContinuousClock.now + Self.refreshLimit
        var views: [HubRefreshView] = []
        // Each would wait for a silent hub.
        var silence: Reason?
        for start in stride(from: 0, to: questions.count, by: Self.refreshedAtOnce) {
            let part = Array(questions[start..<min(start + Self.refreshedAtOnce, questions.count)])
            if silence == nil, ContinuousClock.now >= end {
                silence = Reason(
                    .deadlineExceeded, "timed out before the hub was queried", hint: "run the command again")
            }
            let results = await refresh(part, unless: silence)
            for result in results {
                views.append(result.view)
                if silence == nil, result.isSilent { silence = result.view.reason }
            }
        }
        return views
    }

    /// - Parameter models: nil for all questions to which this node keeps answers.
    /// - Throws: `badRequest`.
    package func questions(_ models: [String]?) async throws -> [HubCatalogue.Question] {
        let own = question("").token
        let kept = await catalogue.all().map(\.question).filter {
            $0.hub == hub.description && ($0.token == nil || $0.token == own)
        }
        guard let models else { return kept }
        guard (1...HubRefreshRequest.modelsMax).contains(models.count) else {
            throw Problem(
                .badRequest, "`models` must list 1 to \(HubRefreshRequest.modelsMax) models, not \(models.count)",
                hint: "omit `models` to refresh all cached models")
        }
        var questions: [HubCatalogue.Question] = []
        for id in models {
            try HubModelName.check(id)
            let known = kept.filter { $0.text == id && $0.revision != nil }
            questions += known.isEmpty ? [question(id, revision: HubModelName.standardRevision)] : known
        }
        return questions
    }

    private struct Refreshed: Sendable {
        var view: HubRefreshView
        var isSilent = false
    }

    /// - Parameter silence: why none of them is asked.
    private func refresh(_ questions: [HubCatalogue.Question], unless silence: Reason?) async -> [Refreshed] {
        await questions.concurrentMap { question in await refresh(question, unless: silence) }
    }

    private func refresh(_ question: HubCatalogue.Question, unless silence: Reason?) async -> Refreshed {
        let before = await catalogue.find(question)
        var view = HubRefreshView(
            question: question.text, revision: question.revision, commit: before?.model?.commit,
            answeredAt: before?.at, reason: silence)
        guard silence == nil else { return Refreshed(view: view) }
        var client = client
        client.answerLimit = min(client.answerLimit, Self.knownLimit)
        do {
            let answer = try await ask(question, by: client)
            view.commit = answer.model?.commit
            view.answeredAt = answer.at
            // Numbers of downloads change all the time.
            let isSameList = answer.found?.map(\.model) == before?.found?.map(\.model)
            view.isNew = answer.model != before?.model || !isSameList
            return Refreshed(view: view)
        } catch {
            view.reason = reason(for: error)
            let isSilent = (error as? HubFault)?.isSilence ?? false
            // What the hub refuses is forgotten.
            if !isSilent { view.answeredAt = await catalogue.find(question)?.at }
            return Refreshed(view: view, isSilent: isSilent)
        }
    }
}
