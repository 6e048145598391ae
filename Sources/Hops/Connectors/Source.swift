// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
internal import HopsStorage

/// An open connector with a selection.
protocol Source {
    /// Contacts the source and describes it.
    func test() throws -> String
    func databases() throws -> [String]
    func tables() throws -> [SourceTable]
    /// Copies the selected rows to a scratch Parquet file.
    /// - Parameter fields: the types that the caller needs. The source avoids conversions that lose data on the way.
    func read(limit: Int?, fields: [Field]) throws -> (path: String, columns: [Field])
}

extension Connector {
    /// Validates the settings. It contacts no server.
    func open(_ selection: Selection = Selection(), credentials: Credentials? = nil, in context: StoreContext) throws
        -> any Source
    {
        let credentials = try credentials ?? context.store.credentials(of: self)
        let seconds = Int(min(max(1, try parseSeconds(environmentValue("HOPS_CONNECTOR_TIMEOUT") ?? "1h")), 7 * 86400))
        switch type {
        case .jdbc: return try DatabaseSource(self, credentials, selection, seconds: seconds, in: context)
        case .file: return try FileSource(LocalFolder(path ?? "", in: context.store), selection, in: context)
        case .s3:
            let folder = try BucketFolder(self, credentials, seconds: seconds, in: context.store)
            return try FileSource(folder, selection, in: context)
        }
    }
}
