// SPDX-License-Identifier: Apache-2.0

extension Project {
    public struct Network: Described {
        public var name: String
        /// `PROJECT_NAME`, unless the file says otherwise.
        public var realName: String
        /// Must exist.
        public var isExternal: Bool
        public var isInternal: Bool
        public var driver: String?
        public var values: Mapping
        public var place: Place
    }

    public struct Volume: Described {
        public var name: String
        /// `PROJECT_NAME`, unless the file says otherwise.
        public var realName: String
        /// Must exist.
        public var isExternal: Bool
        public var driver: String?
        public var driverOptions: [String: String]
        public var values: Mapping
        public var place: Place
    }

    /// A config or secret: where its bytes are.
    public struct Source: Described {
        public enum Content: Sendable, Equatable {
            /// An absolute path. The bytes are taken as they are, the last line end too.
            case file(String)
            /// Nil when the variable is nowhere set.
            case variable(String, value: String?)
            case text(String)
            /// Must exist, under its real name.
            case external
            /// A driver knows.
            case driver(String)
        }

        public var name: String
        /// `PROJECT_NAME`, unless the file says otherwise.
        public var realName: String
        public var content: Content
        public var values: Mapping
        public var place: Place
    }
}
