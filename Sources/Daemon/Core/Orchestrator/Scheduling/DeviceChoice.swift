// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Which devices of one node a task gets for itself. Pure: the same devices and holders give the same choice.
struct DeviceChoice {
    /// In the order they are given out.
    let devices: [NodeDevice]
    /// Whose they are, by the name they were given by.
    let held: Scheduler.Devices

    /// What one reservation gets; nil when it is not to be had now.
    func devices(for wanted: DeviceReservation) -> [NodeDevice]? {
        let all = devices.filter { $0.kind == wanted.kind }
        let free = all.filter(isFree)
        if let names = wanted.names {
            let found = names.compactMap { name in free.first { $0.names.contains("\(wanted.kind)=\(name)") } }
            // Two names may mean one device.
            return found.count == names.count ? Set(found).sorted() : nil
        }
        guard let count = wanted.count else { return !all.isEmpty && free.count == all.count ? all : nil }
        return free.count >= count ? Array(free.prefix(count)) : nil
    }

    /// The first reservation that is not to be had now.
    func lack(among wanted: [DeviceReservation]) -> DeviceReservation? { wanted.first { devices(for: $0) == nil } }

    func isFree(_ device: NodeDevice) -> Bool { device.names.allSatisfy { held[$0] == nil } }

    /// Why a reservation is not to be had.
    func refusal(of wanted: DeviceReservation, in namespace: String) -> Reason {
        let all = devices.filter { $0.kind == wanted.kind }
        guard !all.isEmpty else {
            return Reason(
                .deviceShort, "has no \(wanted.kind) device",
                hint: wanted.kind == DeviceReservation.gpuKind
                    ? "if a node has a GPU, run this on that node: nvidia-ctk cdi generate "
                        + "--output=/etc/cdi/nvidia.yaml"
                    : "run `hivemind node ls -o wide` to list the devices; nodes read them from the CDI "
                        + "specifications in /etc/cdi")
        }
        let hint: Hint = "reserve less (--gpus, --reserve-device), scale something down, or \(PlacementRefusal.addNode)"
        for name in (wanted.names ?? []).map({ "\(wanted.kind)=\($0)" }) {
            guard let device = all.first(where: { $0.names.contains(name) }) else {
                return Reason(
                    .deviceShort, "has no device \(name)",
                    hint: "use one of its devices: \(all.map(\.name).prefix(10).joined(separator: ", "))")
            }
            if let owner = device.names.lazy.compactMap({ held[$0] }).first {
                let user: String =
                    owner.app.namespace == namespace
                    ? "service `\(owner.service)` of app `\(owner.app)`" : "an app of another namespace"
                return Reason(.deviceShort, "device \(name) is in use by \(user)", advice: hint)
            }
        }
        let number = wanted.count.map(String.init) ?? "all"
        return Reason(
            .deviceShort,
            "not enough \(wanted.kind) devices: \(number) requested, \(all.count(where: isFree)) of \(all.count) free",
            advice: hint)
    }
}

extension Scheduler {
    /// Names of devices of one node that tasks have, and whose.
    public typealias Devices = [String: Generation]

    /// As a task of a service finds them: what is kept for another one is as good as taken.
    func choice(_ position: Int, _ want: Want) -> DeviceChoice {
        var taken = held[position]
        for loan in loans where loan.node == nodes[position].id && !loan.isKept(for: want.key) {
            for device in loan.devices where taken[device] == nil { taken[device] = loan.keeper }
        }
        return DeviceChoice(devices: devices[position], held: taken)
    }

    /// Whether a node lacks devices even when all tasks of the service itself have given back theirs.
    func lacksDevices(_ position: Int, _ want: Want) -> Bool {
        let others = choice(position, want).held.filter {
            ($0.value.app, $0.value.service) != (want.key.app, want.key.service)
        }
        return DeviceChoice(devices: devices[position], held: others).lack(among: want.devices) != nil
    }
}
