// SPDX-License-Identifier: Apache-2.0
internal import APIModel
public import ArgumentParser
public import Model

// Words of the model that are values of flags; the parser lists them when another one is given.
extension RestartPolicy: ExpressibleByArgument {
    /// What Docker calls `unless-stopped` is `always` here: an app that was scaled to 0 or deleted does not come back by itself.
    public init?(argument: String) { self.init(rawValue: argument == "unless-stopped" ? "always" : argument) }
}
extension EndpointMode: ExpressibleByArgument {}
extension BalanceMode: ExpressibleByArgument {}
extension ServiceMode: ExpressibleByArgument {}
extension WebRouteSpec.HTTPS: ExpressibleByArgument {}
extension WebRouteSpec.Balance: ExpressibleByArgument {}
extension UpdateRules.Order: ExpressibleByArgument {}
extension UpdateRules.Mode: ExpressibleByArgument {}
extension UpdateRules.FailureAction: ExpressibleByArgument {}
extension JobOverlap: ExpressibleByArgument {}
extension PullPolicy: ExpressibleByArgument {}
extension JobState: ExpressibleByArgument {}
extension APIRole: ExpressibleByArgument {}
extension NotifyKind: ExpressibleByArgument {}
extension MailTarget.Encryption: ExpressibleByArgument {}
extension NetworkDefaultRequest.Default: ExpressibleByArgument {}

/// What a container may be to the API. Admins are people alone.
package enum ContainerRole: String, CaseIterable, ExpressibleByArgument {
    case viewer
    case `operator`

    package var role: APIRole {
        switch self {
        case .viewer: .viewer
        case .operator: .operator
        }
    }
}
