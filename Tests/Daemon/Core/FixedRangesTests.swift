// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Daemon

@Suite struct FixedRangesTests {
    private let conflict = Reason(.networkFailed, "it overlaps", hint: "10.192.0.0/16 is free here")

    @Test func `a node with apps is told how to get rid of them before it is told of a free range`() {
        let error = FixedRanges(isOfCluster: false, areOthersWanted: false, dataDirectory: "/d").error(conflict)
        let hint: String = error.hint ?? ""
        expectEqual(error.message, "it overlaps")
        #expect(hint.contains("`unshare --net hivemind daemon --data-dir /d`"))
        #expect(hint.hasSuffix("10.192.0.0/16 is free here"))
    }

    @Test func `a range that was given in vain is said to be so`() {
        let error = FixedRanges(isOfCluster: false, areOthersWanted: true, dataDirectory: "/d").error(conflict)
        expectEqual(
            error.message, "it overlaps; the range that you specified was not applied because this node has apps")
    }

    @Test func `a node of a cluster is not sent to another range`() {
        let error = FixedRanges(isOfCluster: true, areOthersWanted: false, dataDirectory: "/d").error(conflict)
        expectEqual(
            error.hint, "delete that route (ip route delete); the address ranges of a cluster cannot be changed")
    }
}
