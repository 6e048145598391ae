// SPDX-License-Identifier: Apache-2.0

/// The endpoints for alerts and alert rules.
public enum AlertAPI {
    public static let list = Endpoint<NoBody, ItemList<AlertView>>(
        .get, "/v1/alerts", access: .read(.alert), group: .events, summary: "List alerts", query: ["all"])
    public static let answer = Endpoint<AlertAnswerRequest, AlertView>(
        .post, "/v1/alerts/answer", access: .write(.alert), group: .events, summary: "Acknowledge or silence an alert")
    public static let listRules = Endpoint<NoBody, ItemList<AlertRuleView>>(
        .get, "/v1/alert-rules", access: .read(.status), group: .events, summary: "List alert rules")
    // A rule applies to all namespaces.
    /// Disabling a rule ends its alerts without a notification.
    public static let putRule = Endpoint<AlertRuleRequest, AlertRuleView>(
        .put, "/v1/alert-rules/{name}", access: .write(.security), group: .events,
        summary: "Enable or disable an alert rule")
}
