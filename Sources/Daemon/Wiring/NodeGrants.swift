// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import FleetLink
internal import OIDCLogin

extension Grants {
    /// Each feature that admits callers has one entry here. The core needs them before any service exists.
    static func withIssuers() -> Grants { Grants(issuers: [LoginGrants(), LinkGrants()]) }
}
