// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import Model

/// Meaning of a cell, shown as a colour on a terminal.
package enum Paint: String, Sendable {
    case plain = ""
    case good = "32"
    case busy = "33"
    case bad = "31"
    case dim = "2"
    case strong = "1"

    package func applied(to text: String, _ isOn: Bool) -> String {
        isOn && self != .plain && !text.isEmpty ? "\u{1B}[\(rawValue)m\(text)\u{1B}[0m" : text
    }

    /// Of the states of tasks, apps, nodes and rollouts.
    package static func state(_ state: String) -> Paint {
        switch state {
        case "running", "ready", "succeeded": .good
        case "failed", "down", "rolled_back": .bad
        case "stopped", "completed", "drained", "superseded", "cancelled": .dim
        default: .busy
        }
    }
}

package struct Cell: Sendable, Hashable, ExpressibleByStringLiteral {
    package var text: String
    package var paint: Paint

    /// Nil and empty are shown as `-`.
    package init(_ text: String?, _ paint: Paint = .plain) {
        let clean = (text ?? "").printable
        self.text = clean.isEmpty ? "-" : clean
        self.paint = paint
    }

    package init(stringLiteral value: String) { self.init(value) }
    package init(_ number: some BinaryInteger) { self.init(String(number)) }

    package static func state(_ state: String) -> Cell { Cell(state, .state(state)) }
    package static func bytes(_ count: Int64?) -> Cell { Cell(count.map { Format.bytes($0) }) }
    package static func age(_ time: Timestamp?, now: Timestamp) -> Cell { Cell(Format.age(time, now: now)) }
    package static func list(_ items: [String]?) -> Cell { Cell(items?.joined(separator: ", ")) }
}

/// What the output can show: colours, width, all columns.
package struct Style: Sendable, Hashable {
    package var isWide: Bool
    package var usesColor: Bool
    /// Columns to fit into; nil where lines may be any length.
    package var width: Int?

    package init(isWide: Bool = false, usesColor: Bool = false, width: Int? = nil) {
        self.isWide = isWide
        self.usesColor = usesColor
        self.width = width
    }

    package static let plain = Style()
}

package protocol Renderable {
    func rendered(_ style: Style) -> String
}

/// The one table: left-aligned columns two spaces apart, no trailing blanks.
///
/// On a terminal, the last column wraps, or moves below its row if it has too little room. `-o wide` and pipes get one line per row.
package struct Table: Renderable, Sendable {
    package struct Column: Sendable, ExpressibleByStringLiteral {
        package var title: String
        package var isWide: Bool
        package var isRight: Bool
        /// False hides the column, also with `-o wide`.
        let isShown: Bool

        package init(_ title: String, wide: Bool = false, right: Bool = false, shown: Bool = true) {
            self.title = title
            isWide = wide
            isRight = right
            isShown = shown
        }

        package init(stringLiteral value: String) { self.init(value) }
        package static func wide(_ title: String) -> Self { Self(title, wide: true) }
        package static func right(_ title: String, wide: Bool = false) -> Self { Self(title, wide: wide, right: true) }

        /// Appears only with `-o wide` if all rows are in the default namespace.
        package static func namespace(_ namespaces: [String]) -> Self {
            Self("NAMESPACE", wide: namespaces.allSatisfy { $0 == ObjectKey.defaultNamespace })
        }
    }

    package var columns: [Column]
    package var rows: [[Cell]]

    package init(_ columns: [Column], _ rows: [[Cell]] = []) {
        self.columns = columns
        self.rows = rows
    }

    /// One row for each item.
    package init<Item>(_ columns: [Column], of items: [Item], row: (Item) -> [Cell]) {
        self.init(columns, items.map(row))
    }

    package func rendered(_ style: Style) -> String {
        let shown = columns.indices.filter { columns[$0].isShown && (style.isWide || !columns[$0].isWide) }
        let header = columns.map { Cell($0.title, .strong) }
        let lines = [header] + rows
        var widths = shown.map { column in lines.map { $0[column].text.displayWidth }.max() ?? 0 }
        if let width = style.width, !style.isWide, let last = widths.indices.last {
            let before = widths.dropLast().reduce(0) { $0 + $1 + 2 }
            widths[last] = min(widths[last], max(width - before, columns[shown[last]].title.displayWidth))
        }
        return lines.map { cells in
            var line = ""
            for (position, column) in shown.enumerated() {
                let cell = cells[column]
                let padding = String(repeating: " ", count: max(0, widths[position] - cell.text.displayWidth))
                let text = cell.paint.applied(to: cell.text, style.usesColor)
                if position < shown.count - 1 {
                    line += (columns[column].isRight ? padding + text : text + padding) + "  "
                } else if cell.text.displayWidth <= max(widths[position], Self.shortCell) {
                    line += columns[column].isRight ? padding + text : text
                } else {
                    let margin = widths.dropLast().reduce(0) { $0 + $1 + 2 }
                    line = Self.row(line, wrapping: cell, of: columns[column], margin: margin, style)
                }
            }
            return line + "\n"
        }.joined()
    }

    /// A cell this short stays on its line, even in a window that is too narrow for the table.
    private static let shortCell = 12
    private static let wrappedWidthMin = 30
    /// `-o wide` shows the rest.
    private static let wrappedLinesMax = 8

    /// - Parameter start: the other cells of the row, `margin` columns wide.
    private static func row(_ start: String, wrapping cell: Cell, of column: Column, margin: Int, _ style: Style)
        -> String
    {
        let width = style.width ?? .max
        let isBelow = margin > 0 && width - margin < wrappedWidthMin
        let label = "  \(column.title.lowercased()): "
        let indent = isBelow ? label.displayWidth : margin
        var lines = cell.text.wrapped(to: max(20, width - indent))
        if lines.count > wrappedLinesMax { lines = lines.prefix(wrappedLinesMax - 1) + ["…"] }
        let text = lines.map { cell.paint.applied(to: $0, style.usesColor) }
            .joined(separator: "\n" + String(repeating: " ", count: indent))
        guard isBelow else { return start + text }
        let trimmed = start.dropLast(start.reversed().prefix { $0 == " " }.count)
        return "\(trimmed)\n\(Paint.dim.applied(to: label, style.usesColor))\(text)"
    }
}

/// One object for a person: labelled lines, then titled tables.
package struct Block: Renderable, Sendable {
    package var fields: [(String, Cell)]
    var sections: [(String, Table)]

    package init(fields: [(String, Cell)] = [], sections: [(String, Table)] = []) {
        self.fields = fields
        self.sections = sections
    }

    /// A line, left out when there is nothing to say.
    package mutating func add(_ label: String, _ text: String?, _ paint: Paint = .plain) {
        guard let text, !text.isEmpty else { return }
        fields.append((label, Cell(text, paint)))
    }

    /// Several lines under one label.
    package mutating func add(_ label: String, lines: [String]) {
        for (place, line) in lines.enumerated() { add(place == 0 ? label : "", line.printable) }
    }

    package mutating func add(_ label: String, _ number: some BinaryInteger) { add(label, String(number)) }

    package mutating func add(_ title: String, _ table: Table) {
        if !table.rows.isEmpty { sections.append((title, table)) }
    }

    package func rendered(_ style: Style) -> String {
        let width = fields.map { $0.0.displayWidth + 1 }.max() ?? 0
        var text = ""
        for (label, cell) in fields {
            let name = Paint.dim.applied(to: (label.isEmpty ? "" : "\(label):").padded(to: width), style.usesColor)
            var lines = [cell.text]
            if let room = style.width.map({ $0 - width - 2 }), !style.isWide, cell.text.displayWidth > room {
                lines = cell.text.wrapped(to: max(20, room), hasCommands: true, breaksWords: false)
            }
            let value = lines.map { cell.paint.applied(to: $0, style.usesColor) }
                .joined(separator: "\n" + String(repeating: " ", count: width + 2))
            text += "\(name)  \(value)\n"
        }
        for (title, table) in sections {
            text += "\n\(Paint.strong.applied(to: title, style.usesColor))\n"
            var inner = style
            inner.width = style.width.map { $0 - 2 }
            let lines = table.rendered(inner).parts(between: "\n").dropLast()
            text += lines.map { "  \($0)\n" }.joined()
        }
        return text
    }
}
