// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Console
internal import Model

/// The changes of `up --dry-run`. It never shows the values of variables, which may be passwords.
struct ChangeTable {
    private static let fieldsMax: Int = 6

    let changes: [SpecChange]
    /// The services that the app has now.
    let present: [String]

    /// One row for each field.
    var fields: Table {
        let rows: [[Cell]] = changes.map { change in
            let isHidden = change.isOfEnvironment
            return [
                Cell(change.service), Cell(change.field), Cell(isHidden && change.from != nil ? "…" : change.from),
                Cell(isHidden && change.to != nil ? "…" : change.to),
            ]
        }
        return Table(["SERVICE", "FIELD", "IS", "WOULD BE"], rows)
    }

    /// One row for each service: first the removed ones, then the changed ones, then the new ones.
    var services: Table {
        var (removed, changed, created): ([[Cell]], [[Cell]], [[Cell]]) = ([], [], [])
        for (name, own) in Dictionary(grouping: changes, by: \.service).sorted(by: { $0.key < $1.key }) {
            let image: SpecChange? = own.first { $0.field == "image" }
            if let image, image.to == nil {
                removed.append([Cell(name), Cell("removed", .bad), Cell(image.from)])
            } else if let image, !present.contains(name) {
                let main: [SpecChange] = own.filter { change in
                    let words: [Substring] = change.field.split(separator: " ")
                    return words.count == 2 && ["port", "volume", "route"].contains(words[0])
                }
                created.append([Cell(name), "created", Self.list([image.to ?? ""] + main.map(\.field))])
            } else {
                changed.append([Cell(name), "changed", Self.list(own.map(Self.text))])
            }
        }
        return Table(["SERVICE", "WOULD BE", "DETAILS"], removed + changed + created)
    }

    private static func text(_ change: SpecChange) -> String {
        guard !change.isOfEnvironment, let to = change.to else {
            return change.field + (change.to == nil ? " removed" : "")
        }
        let values: String = change.from.map { "\($0) -> \(to)" } ?? to
        if values.count <= 60 { return "\(change.field) \(values)" }
        return to.count <= 30 ? "\(change.field) -> \(to)" : change.field
    }

    private static func list(_ words: [String]) -> Cell {
        let more: [String] = words.count > fieldsMax ? ["\(words.count - fieldsMax) more with -o wide"] : []
        return Cell((words.prefix(fieldsMax) + more).joined(separator: ", "))
    }
}
