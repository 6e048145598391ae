// SPDX-License-Identifier: Apache-2.0
public import Model

/// One spec for all tasks of a generation. A spec is several times as large as the rest of a task's row, and planning
/// copies those rows often.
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
