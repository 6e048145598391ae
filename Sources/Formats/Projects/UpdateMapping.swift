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
            if rules.order == nil { remarks.append((.refused, "order", "must be start-first or stop-first")) }
            if rules.order == .startFirst, spec.mustStopFirst {
                rules.order = nil
                remarks.append(
                    (
                        .changed, "order",
                        "old tasks are stopped first, because two tasks cannot write to the same volume or use "
                            + "the same host port"
                    )
                )
            }
        }
        if isWayBack {
            let why: String = "if a rollback fails, the app stays as it is"
            if given.failureAction != nil { remarks.append((.ignored, "failure_action", why)) }
            if given.failureRatioMax != nil { remarks.append((.ignored, "max_failure_ratio", why)) }
            return (rules.isEmpty ? nil : rules, remarks)
        }
        if let text = given.failureAction {
            rules.failureAction = UpdateRules.FailureAction(rawValue: text)
            if rules.failureAction == nil {
                remarks.append((.refused, "failure_action", "must be rollback, pause or continue"))
            }
        }
        if let share = given.failureRatioMax {
            if (0...1).contains(share) {
                rules.maxFailurePermille = Int((share * 1000).rounded())
            } else {
                remarks.append((.refused, "max_failure_ratio", "must be a number from 0 to 1"))
            }
        }
        return (rules.isEmpty ? nil : rules, remarks)
    }
}
