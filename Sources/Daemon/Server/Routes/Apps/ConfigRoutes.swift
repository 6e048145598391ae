// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Store

/// Small versioned documents with compare-and-set. Slashes of a name may be written as they are or as `%2F`.
package enum ConfigRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(ConfigAPI.list, reads: .local) { request in
                let namespace = try request.namespaceFilter(), prefix = request.query["prefix"] ?? ""
                let first = try await Configs(backend).configs(namespace: namespace, prefix: prefix, after: nil)
                if first.isLast { return try .json(first.list, index: first.list.index) }
                var reply = APIReply(.ok, index: first.list.index)
                reply.body = .stream(
                    ConfigListStream(first: first.list) {
                        try await Configs(backend).configs(namespace: namespace, prefix: prefix, after: $0)
                    })
                return JSONReply(untyped: reply)
            },
            Route(ConfigAPI.get, endsByItself: true, reads: .linearizable) { request in
                let key = try request.configKey()
                let index = backend.appliedIndex
                let config = try await Configs(backend).config(key)
                return .encoded(config.json, index: index, version: config.version)
            },
            Route(ConfigAPI.put, endsByItself: true, takesCondition: true, dryRun: .supported) { request in
                let key = try request.configKey(), condition = try request.condition()
                // Reads what clients usually send without the general decoder, which takes much longer.
                let plain = request.body.withUnsafeReadableBytes { PutConfigRequest(plain: $0) }
                let body: PutConfigRequest
                if let plain { body = plain } else { body = try request.json(for: ConfigAPI.put) }
                try Problem.at("data", Validation.configData(body.data))
                let written = try await Configs(backend).putConfig(key, body.data, condition)
                // The status is 200 for a new config too, as clients expect.
                var config = written.value
                config.created = written.created
                return JSONReply.encoded(config.json, index: written.index, version: config.version)
                    .location(written.operation.map { "/v1/operations/\($0)" })
            },
            Route(ConfigAPI.delete, endsByItself: true, takesCondition: true, dryRun: .supported) { request in
                let key = try request.configKey(), condition = try request.condition()
                let change = Change.deleteConfig(DeleteConfig(config: key, condition: condition))
                return APIReply(.noContent, index: try await backend.write(change).index)
            },
        ]
    }
}

extension APIRequest {
    fileprivate func configKey() throws(Problem) -> ObjectKey {
        let key = ObjectKey(namespace: try namespace(), name: name)
        try Problem.at("name", Validation.configName(key.name))
        return key
    }
}
