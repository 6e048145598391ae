// SPDX-License-Identifier: Apache-2.0

/// The endpoints for alerts and alert rules.
public enum AlertAPI {
    public static let list = Endpoint<NoBody, ItemList<AlertView>>(
        .get, "/v1/alerts", access: .read(.alert), group: .events, summary: "List what needs attention", query: ["all"])
    public static let answer = Endpoint<AlertAnswerRequest, AlertView>(
        .post, "/v1/alerts/answer", access: .write(.alert), group: .events, summary: "Look after an alert")
    public static let listRules = Endpoint<NoBody, ItemList<AlertRuleView>>(
        .get, "/v1/alert-rules", access: .read(.status), group: .events, summary: "List what is watched")
    // A rule applies to all namespaces.
    public static let putRule = Endpoint<AlertRuleRequest, AlertRuleView>(
        .put, "/v1/alert-rules/{name}", access: .write(.security), group: .events,
        summary: "Watch something, or no more")
}
