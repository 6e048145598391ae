// SPDX-License-Identifier: Apache-2.0
import Model
import Testing

@testable import NodeAgent

/// What a node tells of its devices, from one look to the next.
@Suite struct DeviceSightingTests {
    private let first = NodeDevice(name: "x.com/y=0", aliases: ["x.com/y=a"]), second = NodeDevice(name: "x.com/y=1")

    @Test func `what comes is told at once, what is missing only when it is missing twice`() {
        var sightings = DeviceSightings()
        #expect(sightings.next([second, first], known: []) == [first, second])
        #expect(sightings.next([first], known: [first, second]) == [first, second])
        #expect(sightings.next([first], known: [first, second]) == [first])
        #expect(sightings.next([first, second], known: [first]) == [first, second])
        #expect(sightings.next([], known: [first, second]) == [first, second], "it begins anew")
        #expect(sightings.next([first, second], known: [first, second]) == [first, second])
        #expect(sightings.next([second], known: [first, second]) == [first, second])
    }

    @Test func `a device that goes by another of its names is no other one`() {
        var sightings = DeviceSightings()
        let renamed = NodeDevice(name: "x.com/y=a")
        #expect(sightings.next([renamed], known: [first]) == [renamed])
    }
}
