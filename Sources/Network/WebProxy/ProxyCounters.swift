// SPDX-License-Identifier: Apache-2.0

/// What the web proxy has counted of each route since the daemon began. Pure.
///
/// HAProxy counts from nothing whenever it takes up a change: what it had counted until then is read before, and added up here.
struct ProxyCounters: Sendable {
    struct Count: Hashable, Sendable {
        var requests: Int64 = 0
        var forwarded: Int64 = 0
        var errors: Int64 = 0
        /// Not a count: the mean of the last answers.
        var responseMilliseconds: Int64?

        /// Another server of the same service.
        fileprivate mutating func join(_ other: Count) {
            if let response = other.responseMilliseconds {
                let mine = responseMilliseconds.map { $0 * forwarded } ?? 0
                responseMilliseconds = (mine + response * other.forwarded) / max(1, forwarded + other.forwarded)
            }
            requests += other.requests
            forwarded += other.forwarded
            errors += other.errors
        }
    }

    /// Of backends alone, and of their servers as well where routes are shared or sticky: there may be thousands.
    static func question(withServers: Bool) -> String { "show stat -1 \(withServers ? 6 : 2) -1" }

    /// What a service but the first counts by that shares the requests of a route.
    static func name(of backend: String, goal: Int) -> String { goal == 0 ? backend : "\(backend)/\(goal)" }

    /// By the names of backends, without what went to those that share their requests: they have their own.
    private(set) var totals: [String: Count] = [:]
    /// As the proxy told it last; nil while nobody knows since when it counts.
    private var last: [String: Count]?

    /// The proxy that answers next has begun to count just now.
    mutating func beginAnew() { last = [:] }

    /// - Parameter answer: to `question`.
    mutating func add(_ answer: String) {
        let now = Self.counts(answer)
        // There is one backend at least: this was no answer.
        guard !now.isEmpty else { return }
        var sums: [String: Count] = [:]
        for (name, count) in now {
            let before = last.map { $0[name] ?? Count() } ?? count
            var sum = totals[name] ?? Count()
            sum.requests += max(0, count.requests - before.requests)
            sum.forwarded += max(0, count.forwarded - before.forwarded)
            sum.errors += max(0, count.errors - before.errors)
            sum.responseMilliseconds = count.responseMilliseconds ?? sum.responseMilliseconds
            sums[name] = sum
        }
        (totals, last) = (sums, now)
    }

    /// Lines of CSV, the first of which names the columns: `# pxname,svname,…`. Newer programs have more of them.
    private static func counts(_ answer: String) -> [String: Count] {
        var lines = answer.split(separator: "\n")[...]
        guard let head = lines.popFirst()?.drop(while: { $0 == "#" || $0 == " " }) else { return [:] }
        let columns = head.split(separator: ",", omittingEmptySubsequences: false)
        func place(_ name: Substring) -> Int? { columns.firstIndex(of: name) }
        guard let name = place("pxname"), let server = place("svname"), let requests = place("req_tot"),
            let forwarded = place("lbtot"),
            let errors = place("hrsp_5xx"), let response = place("rtime")
        else { return [:] }
        let tries = ["connect", "reuse", "wretr", "wredis"].compactMap(place)
        var counts: [String: Count] = [:], shares: [String: [Int: Count]] = [:], served: [String: Int64] = [:]
        for line in lines {
            let fields = line.split(separator: ",", omittingEmptySubsequences: false)
            guard fields.count >= columns.count - 1 else { continue }
            func number(_ place: Int) -> Int64 { Int64(fields[place]) ?? 0 }
            let section = String(fields[name])
            var count = Count(
                requests: number(requests), forwarded: number(forwarded), errors: number(errors),
                responseMilliseconds: nil)
            // `lbtot` leaves out what a cookie or a rule has sent to a server. Servers stand before their backend.
            let isBackend = fields[server] == "BACKEND"
            count.forwarded = max(count.forwarded, isBackend ? served[section, default: 0] : count.requests)
            // Where servers are not asked about: each try is a connection, new or used again.
            if isBackend, tries.count == 4 {
                count.forwarded = max(
                    count.forwarded, number(tries[0]) + number(tries[1]) - number(tries[2]) - number(tries[3]))
            }
            if count.forwarded > 0 { count.responseMilliseconds = number(response) }
            guard !isBackend else {
                counts[section] = count
                continue
            }
            served[section, default: 0] += count.requests
            if let goal = ProxyServer.goal(of: fields[server]) {
                shares[section, default: [:]][goal, default: Count()].join(count)
            }
        }
        for (section, goals) in shares {
            guard var own = counts[section] else { continue }
            for (goal, count) in goals where goal > 0 {
                // All that was sent there has come: also what came back before somebody answered.
                own.requests = max(0, own.requests - count.forwarded)
                own.forwarded = max(0, own.forwarded - count.forwarded)
                own.errors = max(0, own.errors - count.errors)
                var share = count
                share.requests = count.forwarded
                counts[Self.name(of: section, goal: goal)] = share
            }
            own.responseMilliseconds = goals[0]?.responseMilliseconds
            counts[section] = own
        }
        return counts
    }
}
