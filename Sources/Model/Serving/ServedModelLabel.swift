// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials

/// Makes an app a served model, and keeps what its service does not say itself: a label, in JSON.
public struct ServedModelLabel: Hashable, Codable, Sendable {
    public static let key = "hivemind.model"

    public var runtime: String
    /// Where it speaks OpenAI's API, below `/v1`.
    public var port: UInt16
    /// `model` in what it is asked, also once the app has another name; nil for that.
    public var called: String?
    public var volume: String?
    public var file: String?
    public var fetch: String?
    public var context: Int?

    public init(
        runtime: String, port: UInt16, called: String? = nil, volume: String? = nil, file: String? = nil,
        fetch: String? = nil, context: Int? = nil
    ) {
        self.runtime = runtime
        self.port = port
        self.called = called
        self.volume = volume
        self.file = file
        self.fetch = fetch
        self.context = context
    }

    /// Nil for a service that is none.
    public init?(_ spec: ServiceSpec) {
        // A label that somebody wrote by hand may say anything: that is no model.
        guard let text = spec.labels[Self.key], let label = try? JSON.decode(Self.self, from: Data(text.utf8)) else {
            return nil
        }
        self = label
    }

    func text() throws -> String { String(decoding: try JSON.encode(self), as: UTF8.self) }
}

extension ServiceSpec {
    /// The hint when a served model lacks memory; nil for other services.
    public var modelMemoryFix: String? {
        guard ServedModelLabel(self) != nil else { return nil }
        return "give the model more memory with `resources` in its definition, or use smaller weights"
    }
}
