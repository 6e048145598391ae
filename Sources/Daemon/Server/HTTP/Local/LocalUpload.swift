// SPDX-License-Identifier: Apache-2.0
internal import Model
package import NIOCore

extension LocalAPI {
    /// Stores an upload of another protocol in a file, with the limits of the API's own uploads. The file is deleted after
    /// `body`, which can pass it to a route as `LocalCall.archive`.
    /// - Parameter next: returns nil at the end of the upload.
    package func withUpload<Value>(
        of caller: Caller, in dataDirectory: String, declaredBytes: Int64?, next: () async throws -> ByteBuffer?,
        _ body: (_ path: String) async throws -> Value
    ) async throws -> Value {
        let slot: CallerPool.Slot? = try await metrics.pools(limits).uploadSlot(for: caller)
        defer { slot?.release() }
        let spool: Spool = Spool(dataDirectory: dataDirectory, limits: limits)
        let path: String = try await spool.store(declared: declaredBytes, next: next)
        let result: Result<Value, any Error>
        do { result = .success(try await body(path)) } catch { result = .failure(error) }
        // A cancelled task could not delete the file.
        await Task { [logger] in await spool.remove(path, logger: logger) }.value
        return try result.get()
    }
}
