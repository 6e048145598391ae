// SPDX-License-Identifier: Apache-2.0

/// Loads the web proxy's Lua filters and actions, which HAProxy supports from version 2.5 on. Pure.
enum ProxyScripts {
    static let file: String = "filters.lua"
    static let text: String =
        ProxyBodyLimit.script + ProxyLostAnswer.script + ProxyForwardAuth.script + ProxyCompression.script
    // Environment variables for conditions in the configuration.
    static let hasFilters: String = "HIVEMIND_FILTERS"
    static let hasFiltersBefore3: String = "HIVEMIND_FILTERS_BEFORE_3"

    /// For the section `global`.
    static func lines(directory: String) -> [String] {
        [
            "    .if version_atleast(2.5)", "    .if feature(LUA)", "    lua-load-per-thread \(directory)/\(file)",
            "    setenv \(hasFilters) 1", "    .if version_before(3.0)", "    setenv \(hasFiltersBefore3) 1",
            "    .endif",
            "    .endif", "    .endif",
        ]
    }
}
