// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct `IPv6 addresses` {
    /// RFC 5952, section 4, and RFC 4291, section 2.2.
    @Test(arguments: [
        ("::", "::"), ("::1", "::1"), ("1::", "1::"), ("2001:0DB8::0001", "2001:db8::1"),
        ("2001:db8:0:0:0:0:2:1", "2001:db8::2:1"), ("2001:db8:0:1:1:1:1:1", "2001:db8:0:1:1:1:1:1"),
        ("2001:0:0:1:0:0:0:1", "2001:0:0:1::1"), ("2001:db8:0:0:1:0:0:1", "2001:db8::1:0:0:1"),
        ("1:2:3:4:5:6:7:0", "1:2:3:4:5:6:7:0"), ("::13.1.68.3", "::d01:4403"),
        ("::FFFF:129.144.52.38", "::ffff:8190:3426"),
        ("1:2:3:4:5:6:7::", "1:2:3:4:5:6:7:0"),
    ])
    func `each is written in one way`(text: String, shown: String) throws {
        let address = try #require(IPv6Address(text))
        expectEqual("\(address)", shown)
        expectEqual(IPv6Address(shown), address)
    }

    @Test(arguments: [
        "", ":", ":::", "1", "1:2:3:4:5:6:7", "1:2:3:4:5:6:7:8:9", "1:2:3:4:5:6:7:8::", "1::2::3", ":1::", "1::2:",
        "12345::",
        "g::", "+1::", "::1%eth0", "[::1]", "1.2.3.4", "1.2.3.4::", "::1.2.3", "::1.2.3.4:5", "::٣",
    ])
    func `what is none is refused`(text: String) { expectEqual(IPv6Address(text), nil) }

    @Test func `a range has all that begin as it does`() throws {
        let range = try #require(IPSubnet("2001:db8:ffff::/33"))
        expectEqual("\(range)", "2001:db8:8000::/33")
        #expect(!range.isOneAddress)
        #expect(range.contains(try #require(IPAddress("2001:db8:8000::1"))))
        #expect(!range.contains(try #require(IPAddress("2001:db8:7fff::1"))))
        #expect(!IPSubnet.everywhere[0].contains(try #require(IPAddress("::1"))))
        #expect(IPSubnet.everywhere[1].contains(try #require(IPAddress("::1"))))
        expectEqual(IPSubnet("::/129"), nil)
        expectEqual(IPSubnet("10.0.0.0/33"), nil)
        expectEqual(IPSubnet("::/-1"), nil)
        #expect(try #require(IPSubnet("::1")).isOneAddress)
    }
}
