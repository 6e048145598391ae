// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
package import Model
package import Replication

/// Asks hubs again, once a day, what this node has kept of them. A node that has kept nothing asks nobody.
package struct HubRenewer: NodeLoop {
    static let ageMilliseconds: Int64 = 86_400_000

    let catalogue: HubCatalogue
    package let log: Logger
    private var tried: [String: Timestamp] = [:]

    package init(catalogue: HubCatalogue, log: Logger) {
        self.catalogue = catalogue
        self.log = log
    }

    package var pace: Pace { .pause(.seconds(3_600)) }

    package mutating func round() async -> Wake {
        let now = Clock.now()
        tried = tried.filter { now - $0.value < Self.ageMilliseconds }
        let kept = await catalogue.all()
        for hub in Self.due(kept, now: now) where tried[hub] == nil {
            tried[hub] = now
            await renew(hub)
        }
        return .onTimer
    }

    /// Hubs with an answer that is a day old. Tokens are not kept: what was asked with one is left to its owner.
    package static func due(_ answers: [HubCatalogue.Answer], now: Timestamp) -> [String] {
        let old = answers.filter {
            $0.question.token == nil && !isTaskList($0.question) && now - $0.at >= ageMilliseconds
        }
        return Set(old.map(\.question.hub)).sorted()
    }

    /// Only the periodic sync renews these, so that turning it off ends all requests for them.
    private static func isTaskList(_ question: HubCatalogue.Question) -> Bool {
        question.text.hasPrefix(HubClient.taskPrefix)
    }

    package func renew(_ hub: String) async {
        do {
            let reader = HubReader(
                hub: try HubAddress(hub), token: nil, client: .shared, catalogue: catalogue, others: { _ in [] },
                log: log)
            let views = await reader.refresh(questions: try await reader.questions(nil).filter { !Self.isTaskList($0) })
            guard let reason = views.compactMap(\.reason).first else { return }
            log.info(
                "cannot refresh some cached hub responses", metadata: ["hub": "\(hub)", "reason": "\(reason.message)"])
        } catch {
            log.warning("cannot refresh cached hub responses", metadata: ["hub": "\(hub)", "reason": "\(error)"])
        }
    }
}
