// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Compose
package import Model

/// Devices that a Compose file asks for by what they can do, as devices that are reserved.
enum DeviceMapping {
    struct Fault: Error {
        var message: String
    }

    /// One for each kind: those of the driver `cdi` name theirs.
    static func reservations(_ request: Project.DeviceRequest) -> [Result<DeviceReservation, Fault>] {
        if request.driver == "cdi" {
            let parts = request.ids.map { $0.split(separator: "=", maxSplits: 1).map(String.init) }
            guard !parts.isEmpty, parts.allSatisfy({ $0.count == 2 }) else {
                return [.failure(Fault(message: "driver `cdi` requires device_ids such as nvidia.com/gpu=0"))]
            }
            return Dictionary(grouping: parts, by: { $0[0] }).sorted { $0.key < $1.key }.map { kind, parts in
                .success(reservation(kind, names: parts.map { $0[1] }, count: nil))
            }
        }
        guard let kind = DeviceReservation.kind(ofDriver: request.driver) else {
            return [
                .failure(
                    Fault(
                        message: "unknown device driver `\(request.driver ?? "")`; use a CDI kind: driver: "
                            + "VENDOR/CLASS"))
            ]
        }
        let isGPU = request.capabilities.isEmpty || request.capabilities.contains("gpu")
        guard request.driver != nil || isGPU else {
            return [
                .failure(
                    Fault(
                        message: "no known device has the capabilities "
                            + "\(request.capabilities.joined(separator: ", ")); use a CDI kind: driver: "
                            + "VENDOR/CLASS"))
            ]
        }
        return [.success(reservation(kind, names: request.ids, count: request.count))]
    }

    /// Without ids and count, or with -1, all.
    private static func reservation(_ kind: String, names: [String], count: Int?) -> DeviceReservation {
        if names.contains("all") { return DeviceReservation(kind: kind) }
        if !names.isEmpty { return DeviceReservation(kind: kind, names: Set(names).sorted()) }
        return DeviceReservation(kind: kind, count: count.flatMap { $0 > 0 ? $0 : nil })
    }

    /// What Compose says of them again.
    static func entry(_ reservation: DeviceReservation) -> JSONValue {
        let drivers = ["nvidia.com/gpu": "nvidia", "amd.com/gpu": "amd"]
        var entry: [String: JSONValue] = [
            "driver": .text(drivers[reservation.kind] ?? reservation.kind), "capabilities": .array([.text("gpu")]),
        ]
        if let names = reservation.names {
            entry["device_ids"] = .array(names.map { .text($0) })
        } else {
            entry["count"] = reservation.count.map { .integer(Int64($0)) } ?? .text("all")
        }
        return .object(entry)
    }
}

extension DeviceReservation {
    /// What both ask for; nil where one counts and the other names.
    package func joined(with other: Self) -> Self? {
        if let names, let more = other.names { return Self(kind: kind, names: Set(names + more).sorted()) }
        if let count, let more = other.count {
            let (sum, isTooLarge) = count.addingReportingOverflow(more)
            return Self(kind: kind, count: isTooLarge ? .max : sum)
        }
        return self == other ? self : nil
    }
}
