// SPDX-License-Identifier: Apache-2.0

/// Converts what a state of level 8 stores into the form of level 9.
///
/// It runs once, after the level has risen: on every node at the same index of the log, or on the private copy of a
/// restored backup. A step may therefore depend only on the state.
enum Level9Migration {
    static func run(_ applier: Applier) throws {
        try applier.keepOpenTraffic()
        try applier.recordPresentHostPaths()
        try applier.holdPresentFiles()
        try applier.markProjectFiles()
        try applier.keepRoutesPublic()
    }
}
