// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Parse
internal import Projects

/// What a key of a manifest may hold, and what becomes of it.
struct KubeKey: Sendable {
    enum Shape: Sendable {
        case any, text, number, flag, texts
        /// Texts by name.
        case pairs
        /// A number with a unit, or text.
        case quantity
        /// A port, by its number or name.
        case port
        case map(KubeSection)
        case list(KubeSection)
    }

    var shape: Shape
    /// Nil where that depends on what it says.
    var verdict: KeyFinding.Verdict?
    var message = ""
    /// Nil where the verdict decides it.
    var impact: KubeImpact?
    /// Tells the values that ask for a restriction, which an import must not drop.
    var restricts: @Sendable (KubeNode) -> Bool = { _ in false }

    func refused(where restricts: @escaping @Sendable (KubeNode) -> Bool) -> Self {
        Self(shape: shape, verdict: verdict, message: message, restricts: restricts)
    }

    // These keys are honoured, unless the mapping says otherwise.
    static let any: Self = Self(shape: .any)
    static let text: Self = Self(shape: .text)
    static let number: Self = Self(shape: .number)
    static let flag: Self = Self(shape: .flag)
    static let texts: Self = Self(shape: .texts)
    static let pairs: Self = Self(shape: .pairs)
    static let quantity: Self = Self(shape: .quantity)
    static let port: Self = Self(shape: .port)
    static func map(_ section: KubeSection) -> Self { Self(shape: .map(section)) }
    static func list(_ section: KubeSection) -> Self { Self(shape: .list(section)) }

    static func changed(_ message: String, _ shape: Shape = .any) -> Self {
        Self(shape: shape, verdict: .changed, message: message)
    }
    /// A difference that can break an app.
    static func warned(_ message: String, _ shape: Shape = .any) -> Self {
        Self(shape: shape, verdict: .changed, message: message, impact: .breaking)
    }
    static func ignored(_ message: String, _ shape: Shape = .any) -> Self {
        Self(shape: shape, verdict: .ignored, message: message)
    }
    static func refused(_ message: String, _ shape: Shape = .any) -> Self {
        Self(shape: shape, verdict: .refused, message: message)
    }
}

extension KubeKey.Shape {
    /// Why a value is not of this shape, or nil.
    func fault(_ value: Value) -> String? {
        func isText(_ value: Value) -> Bool { value.text != nil }
        func shown() -> String {
            switch value.content {
            case .text(let text), .plain(let text): "`\(text.prefix(40))`"
            case .integer(let number): "the number \(number)"
            case .number(let number): "the number \(number)"
            case .bool(let flag): "`\(flag)`"
            case .list: "a list"
            case .map: "a map"
            case .null: "nothing"
            }
        }
        let wanted: String
        switch self {
        case .any: return nil
        case .text:
            if isText(value) { return nil }
            let isScalar = value.list == nil && value.map == nil
            return "expected a string, got \(shown())\(isScalar ? "; put it in quotes" : "")"
        case .number:
            if value.integer != nil { return nil }
            wanted = "an integer"
        case .flag:
            if value.bool != nil { return nil }
            wanted = "true or false"
        case .texts:
            if value.list?.allSatisfy(isText) == true { return nil }
            if let odd = value.list?.first(where: { !isText($0) }), odd.map == nil, odd.list == nil {
                return "expected a list of strings; put each item in quotes"
            }
            wanted = "a list of strings"
        case .pairs:
            guard let map = value.map else { return "expected a map, got \(shown())" }
            guard let odd = map.entries.first(where: { !isText($0.value) && !$0.value.isNull }) else { return nil }
            return "the value of `\(odd.key)` must be a string; put it in quotes"
        case .quantity:
            if KubeQuantity.value(value) != nil { return nil }
            wanted = "a quantity such as 500m or 64Mi"
        case .port:
            if isText(value) || value.integer != nil { return nil }
            wanted = "a port"
        case .map:
            if value.map != nil { return nil }
            wanted = "a map"
        case .list:
            if value.list?.allSatisfy({ $0.map != nil }) == true { return nil }
            wanted = "a list of maps"
        }
        return "expected \(wanted), got \(shown())"
    }
}

/// Goes through an object once: what cannot be read and what nobody needs gets a word at once.
struct KubeCheck: Sendable {
    /// What the mapping may have said something of by the end.
    private(set) var open: [KubeNode] = []
    /// As with Helm, an unknown key of a chart is only a warning: its user cannot correct it.
    let isRelease: Bool

    init(isRelease: Bool) { self.isRelease = isRelease }

    mutating func check(_ object: KubeNode, kind: String, _ findings: inout KubeFindings) {
        walk(object, KubeSection.keys(of: kind), &findings)
    }

    private mutating func walk(_ node: KubeNode, _ keys: [String: KubeKey], _ findings: inout KubeFindings) {
        for (name, child) in node.entries {
            guard let key = keys[name] else {
                let near = keys.keys.sorted().min { EditDistance.between($0, name) < EditDistance.between($1, name) }
                let hint = near.flatMap { EditDistance.between($0, name) < 3 ? "; did you mean `\($0)`?" : nil } ?? ""
                if isRelease {
                    findings.say(.changed, child, "the unknown key is ignored\(hint)", impact: .breaking)
                } else {
                    findings.say(.refused, child, "unknown key\(hint)")
                }
                continue
            }
            if let fault = key.shape.fault(child.value) {
                findings.say(.refused, child, fault)
                continue
            }
            if key.restricts(child) {
                findings.say(.refused, child, "\(key.message); to run without this restriction, remove it")
                continue
            }
            if let verdict = key.verdict {
                // A switch that is off asks for what is so anyway.
                let isOff = Self.isOff(child.value, name) && verdict != .ignored
                findings.say(
                    isOff ? .honoured : verdict, child, isOff ? "" : key.message, impact: isOff ? nil : key.impact)
                continue
            }
            switch key.shape {
            case .map(let section): walk(child, section.keys, &findings)
            case .list(let section): for item in child.items { walk(item, section.keys, &findings) }
            default: open.append(child)
            }
        }
    }

    /// Charts render such values for options that are not set.
    private static func isOff(_ value: Value, _ key: String) -> Bool {
        if key == "loadBalancerSourceRanges", value.list?.contains(where: { $0.text == "0.0.0.0/0" }) == true {
            return true
        }
        // An empty map selects a type of volume, such as `csi: {}`.
        let isEmptyMap: Bool = value.map?.keys.isEmpty == true && KubeSection.volumeKeys[key] == nil
        return value.bool == false || value.text == "" || value.list?.isEmpty == true || isEmptyMap
    }

    /// At the end: nobody had to say anything of these.
    func close(_ findings: inout KubeFindings) {
        for node in open where !findings.isTold(node) { findings.say(.honoured, node, "") }
    }
}
