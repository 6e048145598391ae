// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Model

/// How services share the requests of a route, as `--weight web=80 --weight web-next=20` says it, and a Compose file.
package enum RouteWeights {
    /// - Parameter weights: by what gets them, as `APP`, `APP/SERVICE` or `APP:PORT`; all of them anew.
    /// - Throws: `CLIError` of wrong use.
    package static func set(_ weights: [(goal: String, weight: Int)], of spec: inout WebRouteSpec) throws(CLIError) {
        var own: Int?, shares: [WebShare] = []
        for (text, weight) in weights {
            let share = try share(text, weight)
            guard share.app == spec.app, [nil, spec.service ?? spec.app].contains(share.service) else {
                shares.append(share)
                continue
            }
            own = weight
            spec.port = share.port ?? spec.port
        }
        guard let own else {
            throw .usage(
                "the weight of the route's own app `\(spec.app)` is missing",
                hint: "add a weight for it; weights of 80 and 20 split the requests four to one")
        }
        // Who is alone gets all.
        spec.weight = shares.isEmpty ? nil : own
        // The order in which they are named changes nothing.
        spec.shares = shares.isEmpty ? nil : shares.sorted(on: \.description)
    }

    /// `web-next=20`
    package static func parsed(_ text: String) throws(CLIError) -> (goal: String, weight: Int) {
        let parts = text.parts(between: "=")
        guard parts.count == 2, let weight = Int(parts[1]) else {
            throw .usage(
                "invalid --weight `\(text)`: expected APP=NUMBER", hint: "--weight web=80 --weight web-next=20")
        }
        return (String(parts[0]), weight)
    }

    private static func share(_ text: String, _ weight: Int) throws(CLIError) -> WebShare {
        let halves = text.parts(between: ":", maxSplits: 1)
        let names = halves[0].parts(between: "/").map(String.init)
        let port = halves.count == 2 ? UInt16(halves[1]) : nil
        guard (1...2).contains(names.count), !names.contains(""), halves.count == 1 || port != nil else {
            throw .usage("invalid route target `\(text)`", hint: "use APP, APP/SERVICE or APP:PORT")
        }
        return WebShare(app: names[0], service: names.count == 2 ? names[1] : nil, port: port, weight: weight)
    }
}
