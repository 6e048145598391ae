// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import NodeAgent

/// What a node tells of its devices, from one look to the next.
@Suite struct DeviceSightingTests {
    private let first = NodeDevice(name: "x.com/y=0", aliases: ["x.com/y=a"]), second = NodeDevice(name: "x.com/y=1")

    @Test func `what comes is told at once, what is missing only when it is missing twice`() {
        var sightings = DeviceSightings()
        expectEqual(sightings.next([second, first], known: []), [first, second])
        expectEqual(sightings.next([first], known: [first, second]), [first, second])
        expectEqual(sightings.next([first], known: [first, second]), [first])
        expectEqual(sightings.next([first, second], known: [first]), [first, second])
        expectEqual(sightings.next([], known: [first, second]), [first, second], "it begins anew")
        expectEqual(sightings.next([first, second], known: [first, second]), [first, second])
        expectEqual(sightings.next([second], known: [first, second]), [first, second])
    }

    @Test func `a device that goes by another of its names is no other one`() {
        var sightings = DeviceSightings()
        let renamed = NodeDevice(name: "x.com/y=a")
        expectEqual(sightings.next([renamed], known: [first]), [renamed])
    }
}
