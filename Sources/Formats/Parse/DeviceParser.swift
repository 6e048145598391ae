// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Model

/// What `docker run --gpus` takes: `1`, `all`, `device=0,2`, or several of `driver=`, `count=` and `device=` with commas between.
package enum DeviceParser {
    /// - Parameter kind: nil for the driver's, which is NVIDIA's where none is named.
    package static func reservation(
        _ text: String, of kind: String? = nil, flag: String
    ) throws(CLIError) -> DeviceReservation {
        func fault(_ why: String, _ hint: String = "use 1, all or device=0,2") -> CLIError {
            .usage("\(flag) `\(text)`: \(why)", hint: hint)
        }
        var reservation = DeviceReservation(kind: kind ?? DeviceReservation.gpuKind, count: 1)
        // Docker wants quotes around a list, since commas part the fields, too: `"device=0,2"`.
        var field = "count"
        var isFirst = true
        var isCounted = false
        for part in text.filter({ $0 != "\"" }).parts(between: ",") {
            var value = String(part)
            if let sign = part.firstIndex(of: "=") {
                (field, value) = (String(part[..<sign]), String(part[part.index(after: sign)...]))
            } else if !isFirst, !["device", "capabilities"].contains(field) {
                field = "count"
            }
            isFirst = false
            guard !value.isEmpty else { throw fault("a value is missing") }
            switch field {
            case "count":
                guard reservation.names == nil else { throw fault("specify either device names or a count, not both") }
                isCounted = true
                reservation.count = value == "all" || value == "-1" ? nil : Int(value)
                guard value == "all" || value == "-1" || reservation.count ?? 0 > 0 else {
                    throw fault("`\(value)` is not a positive number")
                }
            case "device":
                guard !isCounted else { throw fault("specify either device names or a count, not both") }
                // All of them by name, as in Compose files.
                guard value != "all" else {
                    reservation.count = nil
                    continue
                }
                reservation.count = nil
                reservation.names = (reservation.names ?? []) + [value]
            case "driver":
                guard kind == nil, let named = DeviceReservation.kind(ofDriver: value) else {
                    throw fault("unknown driver `\(value)`", "use --reserve-device VENDOR/CLASS=1")
                }
                reservation.kind = named
            // A CDI specification brings all that a card can do.
            case "capabilities": break
            default: throw fault("unknown field `\(field)`")
            }
        }
        return reservation
    }
}
