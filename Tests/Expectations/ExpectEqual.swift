// SPDX-License-Identifier: Apache-2.0
package import Testing

/// Records an issue with both values unless they are equal.
///
/// Use it instead of `#expect(a == b)`. The compiler needs about 15 ms to expand each macro, and next to no time for a call.
package func expectEqual<Value: Equatable>(
    _ actual: Value, _ expected: Value, _ comment: @autoclosure () -> Comment? = nil,
    sourceLocation: SourceLocation? = nil,
    fileID: String = #fileID, filePath: String = #filePath, line: Int = #line, column: Int = #column
) {
    // The default `#_sourceLocation` would be a macro at each call again.
    let location = sourceLocation ?? SourceLocation(fileID: fileID, filePath: filePath, line: line, column: column)
    #expect(actual == expected, comment(), sourceLocation: location)
}
