// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model

/// What `update_config` and `rollback_config` of a Compose file say, as rules of a service.
enum UpdateMapping {
    typealias Remark = (verdict: KeyFinding.Verdict, field: String, message: String)

    /// - Parameter spec: with its ports and mounts.
    static func rules(
        _ given: Project.Deploy.Update, of spec: ServiceSpec, isWayBack: Bool
    ) -> (rules: UpdateRules?, remarks: [Remark]) {
        func milliseconds(_ time: Duration?) -> Int64? { time.map { Int64($0 / .milliseconds(1)) } }
        var remarks: [Remark] = []
        var rules = UpdateRules(
            parallelism: given.parallelism, delayMilliseconds: milliseconds(given.delay),
            monitorMilliseconds: milliseconds(given.monitor))
        if let text = given.order {
            rules.order = UpdateRules.Order(rawValue: text)
            if rules.order == nil { remarks.append((.refused, "order", "write start-first or stop-first")) }
            if rules.order == .startFirst, spec.mustStopFirst {
                rules.order = nil
                remarks.append(
                    (.changed, "order", "old tasks end first: two do not write one volume, nor have one port of a node")
                )
            }
        }
        if isWayBack {
            let why: String = "an app that cannot go back stays as it is"
            if given.failureAction != nil { remarks.append((.ignored, "failure_action", why)) }
            if given.failureRatioMax != nil { remarks.append((.ignored, "max_failure_ratio", why)) }
            return (rules.isEmpty ? nil : rules, remarks)
        }
        if let text = given.failureAction {
            rules.failureAction = UpdateRules.FailureAction(rawValue: text)
            if rules.failureAction == nil {
                remarks.append((.refused, "failure_action", "write rollback, pause or continue"))
            }
        }
        if let share = given.failureRatioMax {
            if (0...1).contains(share) {
                rules.maxFailurePermille = Int((share * 1000).rounded())
            } else {
                remarks.append((.refused, "max_failure_ratio", "write a number from 0 to 1"))
            }
        }
        return (rules.isEmpty ? nil : rules, remarks)
    }
}
