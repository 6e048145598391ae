// SPDX-License-Identifier: Apache-2.0
import HTTPTypes
import Model
import Testing

@testable import HTTPAPI

struct DryRunRouteTests {
    /// They do something beside the state, or make more than one change.
    private static let refusing = """
        DELETE:/v1/images PATCH:/v1/cluster POST:/v1/backup POST:/v1/cluster/init POST:/v1/cluster/join
        POST:/v1/cluster/join/check POST:/v1/cluster/leave POST:/v1/cluster/tokens PUT:/v1/cluster/address
        PUT:/v1/cluster/backup DELETE:/v1/cluster/backup POST:/v1/cluster/backup/test
        PUT:/v1/cluster/backup/exclusions/{name} DELETE:/v1/cluster/backup/exclusions/{name}
        POST:/v1/cluster/recovery-code/show POST:/v1/cluster/recovery-code/confirm
        POST:/v1/cluster/restores DELETE:/v1/volumes/{name}/backups/files
        POST:/v1/cluster/tokens/rotate POST:/v1/cluster/tokens/{id}/rotate POST:/v1/cluster/transfer-leader
        POST:/v1/cluster/upgrade/begin POST:/v1/cluster/upgrade/renew POST:/v1/cluster/upgrade/upload
        POST:/v1/cluster/upgrade/end POST:/v1/nodes/{name}/prepare-upgrade POST:/v1/nodes/{name}/upgrade
        POST:/v1/cluster/upgrade DELETE:/v1/cluster/upgrade POST:/v1/cluster/upgrade/packages
        PUT:/v1/volumes/{name}/file DELETE:/v1/volumes/{name}/file POST:/v1/images/builder/sessions
        POST:/v1/hub/model POST:/v1/hub/refresh POST:/v1/hub/search POST:/v1/images/import
        POST:/v1/images/pull POST:/v1/images/push POST:/v1/images/tag POST:/v1/images/build POST:/v1/join
        POST:/v1/log-targets/{name}/test POST:/v1/models/check POST:/v1/notify/{name}/test POST:/v1/page/links
        PUT:/v1/secrets/{name}/source POST:/v1/secrets/{name}/refresh POST:/v1/tokens/{id}/rotate POST:/v1/whoami/renew
        DELETE:/v1/secrets/{name}/source POST:/v1/nodes/{name}/profile
        PUT:/v1/oidc/provider DELETE:/v1/oidc/provider PUT:/v1/oidc/trust-rules/{name} DELETE:/v1/oidc/session
        DELETE:/v1/oidc/trust-rules/{name} POST:/v1/oidc/device POST:/v1/oidc/device/token POST:/v1/oidc/exchange
        POST:/v1/helm-releases/{name}/begin POST:/v1/helm-releases/{name}/renew POST:/v1/helm-releases/{name}/end
        POST:/v1/helm-releases/{name}/run
        POST:/v1/helm-releases/{name}/content POST:/v1/manifest-runs POST:/v1/manifest-runs/{id}/interrupt
        PUT:/v1/template-sources/{name} POST:/v1/template-sources/{name}/update
        POST:/v1/apps/{name}/source/webhook POST:/v1/apps/{name}/source/plan
        POST:/v1/renew POST:/v1/security/authority/rotate POST:/v1/security/certificates/renew
        POST:/v1/sessions POST:/v1/sessions/{id}/input POST:/v1/sessions/{id}/resize
        POST:/v1/sessions/{id}/signal POST:/v1/snapshots POST:/v1/system/prune POST:/v1/tasks/{id}/kill
        POST:/v1/tasks/{id}/pause POST:/v1/tasks/{id}/unpause POST:/v1/tokens POST:/v1/volumes/{name}/backups
        POST:/v1/volumes/{name}/clone POST:/v1/volumes/{name}/files POST:/v1/volumes/{name}/restore
        POST:/v1/weights POST:/v1/weights/{name}/verify PUT:/v1/apps/{name} PUT:/v1/log-targets/{name}
        PUT:/v1/notify/{name} PUT:/v1/registries/{name...} PUT:/v1/sessions/{id}/input
        PUT:/v1/volumes/{name}/backups POST:/v1/apps/{name}/files
        POST:/v1/cluster/discover PATCH:/v1/cluster/discovery
        PUT:/v1/hub/settings DELETE:/v1/hub/settings PUT:/v1/fleet DELETE:/v1/fleet
        POST:/v1/image-scans POST:/v1/images/sbom PUT:/v1/image-scanner DELETE:/v1/image-scanner
        PUT:/v1/admission-policies/{name} POST:/v1/admission-policies/{name}/plan
        """

    @Test func `every write can be tried, or is known to refuse`() async throws {
        let table = try await allRoutes()
        let refusing = Set(Self.refusing.split(whereSeparator: \.isWhitespace).map { String($0) })
        for route in table.routes where route.method != .get && route.reads == nil {
            let words = route.parts.map { part -> String in
                switch part {
                case .text(let word): word
                case .name(let name): "{\(name)}"
                case .rest(let name): "{\(name)...}"
                }
            }
            let name = "\(route.method.rawValue):/\(words.joined(separator: "/"))"
            let refuses = words.first != "v1" || refusing.contains(name)
            #expect(DryRun.isPossible(route) != refuses, "\(name): prepare it for dry_run, or list it here")
        }
    }
}
