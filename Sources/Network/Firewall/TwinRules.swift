// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The fixed part of the table for IPv6, `ip6 hivemind`: what that for IPv4 does for containers and VIPs.
///
/// Containers reach what is outside with the node's address. What comes from there for a twin, or says that it is one, is dropped
/// before anything else looks at it, so neither clients outside nor ranges of a policy need rules: they come through the relay of
/// the published ports. A container reaches no address of its node: there the relay listens, which could not judge it.
struct TwinRules {
    let node: NodeNetwork
    let twins: IPv6Twins

    var body: String {
        let (space, virtual, gateway) = (twins.space, twins[node.ranges.virtual], twins[node.subnet[1]])
        let links = "\"\(LinkName.prefix)*\""
        let family = RuleFamily.v6(twins)
        let (silence, patience) = (Ruleset.silence(family), Ruleset.patience(family))
        // A program whose first try is IPv6 must hear at once that there is no way; the kernel tells it to few.
        let astray = "iifname \(links) ip6 daddr != \(space) ct state new fib daddr oif missing"
        return """
            \(family.serviceSets)
            \(family.callerSets)
            \(family.limitSets)
            \(silence.set)
            \(patience.sets)
            \(patience.chain)
            chain balance {
                ip6 daddr . meta l4proto . th dport vmap @svc_port
                ip6 daddr vmap @svc
            }
            chain nat_prerouting {
                type nat hook prerouting priority -105; policy accept;
                jump balance
            }
            chain nat_output {
                type nat hook output priority -105; policy accept;
                ip6 daddr @starting accept
                jump balance
            }
            chain nat_postrouting {
                type nat hook postrouting priority 95; policy accept;
                oifname \(links) ip6 saddr != \(space) snat to \(gateway) fully-random
                ct status dnat ip6 saddr . ip6 daddr @hairpin snat to \(gateway) fully-random
                ip6 saddr \(space) ip6 daddr != \(space) oifname != \(links) masquerade fully-random
            }
            chain raw_prerouting {
                type filter hook prerouting priority -300; policy accept;
                iifname "lo" accept
                iifname "\(OverlayDevice.name)" ip6 daddr \(space) fib saddr . iif oif exists accept
                iifname . ip6 saddr @antispoof accept
                iifname \(links) drop
                ip6 saddr \(space) drop
                ip6 daddr \(space) drop
            }
            chain refuse {
                meta l4proto tcp reject with tcp reset
                reject with icmpv6 port-unreachable
            }
            \(ZoneRules.declarations(family))
            chain guarded {
                type filter hook forward priority -10; policy accept;
                \(patience.rule)
                ct state established,related accept
                \(silence.rule)
                \(family.fromNodes) accept
                ip6 saddr @confined ip6 daddr != \(space) goto refuse
                ip6 saddr vmap @limits
                ip6 daddr vmap @guards
                \(ZoneRules.entry)
            }
            chain refuse_prerouting {
                type filter hook prerouting priority -90; policy accept;
                ip6 daddr \(virtual) goto refuse
                \(astray) goto refuse
            }
            chain refuse_output {
                type filter hook output priority -10; policy accept;
                ct status dnat \(silence.rule)
                ip6 daddr \(virtual) goto refuse
            }
            chain refuse_input {
                type filter hook input priority -10; policy accept;
                \(patience.rule)
                iifname != \(links) accept
                ct state established,related accept
                goto refuse
            }

            """
    }
}
