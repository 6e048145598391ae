// SPDX-License-Identifier: Apache-2.0
public import Model

/// The spec of a service's row, or of all tasks of a generation. A spec is many times as large as the rest of such a row,
/// and planning and lists copy those rows often.
@usableFromInline
final class SharedSpec: Hashable, Sendable {
    @usableFromInline let value: ServiceSpec

    @usableFromInline
    init(_ value: ServiceSpec) { self.value = value }

    @usableFromInline
    static func == (left: SharedSpec, right: SharedSpec) -> Bool { left === right || left.value == right.value }

    @usableFromInline
    func hash(into hasher: inout Hasher) { hasher.combine(value) }
}
