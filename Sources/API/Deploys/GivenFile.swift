// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
internal import Model
package import Projects

extension ProjectPlan.GivenFile {
    /// Writes it; a config that says the same already stays as it is.
    package func put(_ client: Client) async throws {
        do throws(Problem) {
            switch kind {
            case .secret: try Validation.secretData(content)
            case .config: try Validation.configData(String(utf8: content.bytes))
            }
        } catch { throw CLIError(error, of: "\(kind.rawValue) `\(name)`") }
        guard kind == .config else {
            _ = try await client.call(SecretAPI.put, name, body: PutSecretRequest(content))
            return
        }
        guard try await isNew(client) else { return }
        let data = String(utf8: content.bytes)
        _ = try await client.call(ConfigAPI.put, name, body: PutConfigRequest(data: data))
    }

    /// Whether the cluster has it, with whatever content.
    package func isThere(_ client: Client) async throws -> Bool {
        do {
            let endpoint = kind == .secret ? SecretAPI.get.description : ConfigAPI.get.description
            _ = try await client.send(client.request(endpoint, [name]))
            return true
        } catch  where error.hasExit(.notFound) {
            return false
        }
    }

    /// Whether it is to be written: the cluster has another content, or none. Of secrets nobody can tell.
    package func isNew(_ client: Client) async throws -> Bool {
        guard kind == .config else { return true }
        do {
            let known = try await client.call(ConfigAPI.get, name)
            return !isShared && known.value.data != String(utf8: content.bytes)
        } catch  where error.hasExit(.notFound) {
            return true
        }
    }
}
