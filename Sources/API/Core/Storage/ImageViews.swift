// SPDX-License-Identifier: Apache-2.0

/// `POST /v1/images/tag`
public struct TagImageRequest: Hashable, Codable, Sendable {
    public var image: String
    /// The new name.
    public var target: String

    public init(image: String, target: String) {
        self.image = image
        self.target = target
    }
}

/// `POST /v1/images/push`
public struct PushImageRequest: Hashable, Codable, Sendable {
    public var image: String
    /// The name to push to; nil for the image's own.
    public var target: String?

    public init(image: String, target: String? = nil) {
        self.image = image
        self.target = target
    }
}
