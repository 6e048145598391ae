// SPDX-License-Identifier: Apache-2.0

// Names the fields of a request that a problem concerns, so that a form can show the error beside its input.
extension Problem {
    public struct Field: Hashable, Codable, Sendable {
        /// JSON names joined by dots, such as `bucket.endpoint` or `ports[0].host_port`; or a parameter of the URL.
        public var path: String
        public var detail: String

        public init(path: String, detail: String) {
            self.path = path
            self.detail = detail
        }
    }

    /// This problem as one of the field `path`. Fields that it already names are inside that field.
    public func at(_ path: String) -> Problem {
        guard let fields else { return at([Field(path: path, detail: detail)]) }
        return at(
            fields.map { inner in
                let separator: String = inner.path.isEmpty || inner.path.hasPrefix("[") ? "" : "."
                return Field(path: path + separator + inner.path, detail: inner.detail)
            })
    }

    public func at(_ fields: [Field]) -> Problem {
        guard !fields.isEmpty else { return self }
        var problem: Problem = self
        problem.fields = fields
        return problem
    }

    /// Runs the check of one field.
    @discardableResult
    public static func at<Value>(_ path: String, _ check: @autoclosure () throws(Problem) -> Value) throws(Problem)
        -> Value
    {
        do { return try check() } catch { throw error.at(path) }
    }
}
