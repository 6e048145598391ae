// SPDX-License-Identifier: Apache-2.0
import BaseText
import FoundationEssentials

import struct ResourceAPI.LabelSelector

@testable import Console
@testable import DaemonSupport
@testable import Gateways
@testable import Logs
@testable import Model
@testable import NodeMetrics
@testable import OIDCLogin
@testable import OIDCPlan
@testable import Orchestrator
@testable import ResourceAPI
@testable import ResourcePlan
@testable import SourcePlan
@testable import Store

extension FuzzTarget {
    private static let now: Timestamp = Timestamp(milliseconds: 1_800_000_000_000)

    static func json(_ text: String) throws -> JSONValue { try accepted(JSONValue(parsing: text)) }

    static let api: [FuzzTarget] = [
        FuzzTarget("json", kib: 1024) { _ = try json($0.text).jsonText },
        FuzzTarget("app-spec", kib: 1024) { input in
            let service: ServiceSpec = try JSON.decode(ServiceSpec.self, from: Data(input.bytes))
            _ = try JSON.encode(Validation.app(AppSpec(key: ObjectKey(name: "app"), services: [service])))
        },
        FuzzTarget("duration", kib: 64) { _ = DurationText.text(milliseconds: try DurationText.milliseconds($0.text)) },
        FuzzTarget("timestamp", kib: 64) { _ = try accepted(Timestamp($0.text)).description },
        FuzzTarget("subnet", kib: 64) { _ = try accepted(IPSubnet($0.text)).description },
        FuzzTarget("route", kib: 64) { _ = try WebAddress($0.text).description },
        FuzzTarget("password-file", kib: 512) { input in
            readPlainPasswords(input.bytes)
            try accept(if: !PasswordFile(SecretBytes(input.bytes)).users.isEmpty)
        },
        FuzzTarget("backup-repository", kib: 64) { _ = try ResticPlace($0.text) },
        FuzzTarget("log-target", kib: 64) { _ = try LogTargetAddress(Secret($0.text)) },
        FuzzTarget("file-pattern", kib: 2) { _ = try FileSelection(include: [$0[0]]).contains($0[1]) },
        FuzzTarget("cron", kib: 64) { _ = try Schedule($0[0]).next(after: now, in: accepted(ZoneRule($0[1]))) },
        FuzzTarget("log-filter", kib: 64) { input in
            _ = try? LogSelection.Target(input[2][...])
            _ = try LinePattern(input[0]).matches(input[1])
        },
        FuzzTarget("job-progress", kib: 64) { try accepted(JobProgress($0.text)) },
        FuzzTarget("metric-query", kib: 4) { _ = try MetricExpression($0.text).selects(["app": "web"]) },
        FuzzTarget("metric-range", kib: 1) { input in
            _ = try MetricSpan(from: Int64(input[0]), to: Int64(input[1]), step: Int64(input[2]), now: 1_800_000_000)
                .end
        },
        FuzzTarget("label-selector", kib: 64) { input in
            _ = try? DaemonSupport.LabelSelector(input.text).matches(["a": "b"])
            _ = try LabelSelector(input.text).matches(["a": "b"])
        },
        FuzzTarget("json-schema", kib: 512) { _ = try JSONSchema(json($0[0])).check(json($0[1])) },
        FuzzTarget("schema-pattern", kib: 256) { input in
            _ = try JSONSchema(["pattern": .text(input[0])]).check(.text(input[1]))
        },
        FuzzTarget("custom-resource", kib: 512) { input in
            try ResourceManifest(json(input[1])).check(against: DefinitionDraft(json(input[0])))
        },
        FuzzTarget("merge-patch", kib: 512) { input in
            let (current, patch): (JSONValue, JSONValue) = (try json(input[0]), try json(input[1]))
            _ = AppliedFields.merge(patch, into: current, previous: AppliedFields.names(of: current))
            _ = current.patched(by: patch).storedBytes
        },
        FuzzTarget("json-path", kib: 4) { _ = try FieldPath($0[0].prefix(300)).values(in: json($0[1])) },
        FuzzTarget("graphql", kib: 64) { input in
            _ = try Planner.plan(
                GraphQLRequest(["query": .text(input[0]), "variables": .text(input[1])]), in: ModelSchema.schema.get())
        },
        FuzzTarget("websocket-message", kib: 64) { _ = try SocketMessage(JSONValue(parsing: $0.text)) },
        FuzzTarget("kubernetes-request", kib: 64) {
            _ = try ProxyRequest(method: $0[0], path: $0[1], body: json($0[2]))
        },
        FuzzTarget("openai-body", kib: 1024) { _ = try OpenAIBody($0.bytes).asking(for: "other") },
        FuzzTarget("git-url", kib: 64) { _ = try GitURL($0.text) },
        FuzzTarget("git-branches", kib: 1024) { input in
            _ = Branches.matches(String(input[1].prefix(250)), String(input[2].prefix(250)))
            try accept(if: !Branches(listing: input[0]).commits.isEmpty)
        },
        FuzzTarget("webhook-signature", kib: 64) { try accepted(Hexadecimal.bytes($0.text.lowercased())) },
        FuzzTarget("jwt", kib: 32) { input in
            _ = try? SignedToken(Secret(input.text))
            let parts: [String] = (0..<3).map { Data(input[$0].utf8).base64EncodedString() }
            let claims: Claims = try SignedToken(Secret(parts.joined(separator: "."))).unverified
            _ = try? claims.check(client: "a", nonce: "b")
            _ = try? claims.validUntil(issuer: "a", now: now)
        },
        FuzzTarget("sql", kib: 64) { input in
            // An empty file is an empty database.
            _ = try StateMachine.query(input.text, withSecrets: false, at: Input([], at: input.path + ".sqlite").path)
        },
    ]
}
