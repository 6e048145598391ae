// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// Reads a query. It also rejects names that are repeated where they must be unique.
struct Parser {
    private var lexer: Lexer
    private(set) var token: Token = .end
    private var nesting: Int = 0

    init(_ text: String) throws {
        lexer = Lexer(text)
        try advance()
    }

    mutating func document() throws -> Document {
        var document: Document = Document()
        repeat {
            let location: SourceLocation = lexer.location
            if try take(.name("fragment")) {
                let name: String = try self.name()
                guard name != "on" else { throw lexer.error("a fragment needs a name") }
                guard document.fragments[name] == nil else { throw repeated("fragment", name, at: location) }
                try expect(.name("on"))
                let type: String = try self.name()
                document.fragments[name] = Document.Fragment(
                    type: type, selections: try selections(), location: location)
            } else {
                document.operations.append(try operation())
            }
        } while token != .end
        return document
    }

    private mutating func operation() throws -> Document.Operation {
        var operation: Document.Operation = Document.Operation(location: lexer.location)
        if case .name(let kind) = token, ["query", "mutation", "subscription"].contains(kind) {
            operation.kind = try name()
            if case .name = token { operation.name = try name() }
            operation.variables = try inputs(areVariables: true)
        }
        operation.selections = try selections()
        return operation
    }

    private mutating func selections() throws -> [Selection] {
        var selections: [Selection] = []
        try expect("{")
        repeat { selections.append(try selection()) } while try !take("}")
        return selections
    }

    private mutating func selection() throws -> Selection {
        let location: SourceLocation = lexer.location
        let kind: Selection.Kind
        if try !take("...") {
            let key: String = try name()
            let field: String = try take(":") ? name() : key
            kind = .field(key: key, name: field, arguments: try arguments())
        } else if try take(.name("on")) {
            kind = .inline(type: try name())
        } else if case .name = token {
            kind = .spread(name: try name())
        } else {
            kind = .inline(type: nil)
        }
        var selection: Selection = Selection(kind: kind, directives: [:], selections: [], location: location)
        while try take("@") {
            let directive: String = try name()
            guard selection.directives[directive] == nil else { throw repeated("directive", directive, at: location) }
            selection.directives[directive] = try arguments()
        }
        switch kind {
        case .inline: selection.selections = try selections()
        case .field where token == .punctuation("{"): selection.selections = try selections()
        case .field, .spread: break
        }
        return selection
    }

    private mutating func arguments() throws -> [String: Literal] {
        var arguments: [String: Literal] = [:]
        guard try take("(") else { return arguments }
        repeat {
            let location: SourceLocation = lexer.location
            let name: String = try self.name()
            guard arguments[name] == nil else { throw repeated("argument", name, at: location) }
            try expect(":")
            arguments[name] = try literal()
        } while try !take(")")
        return arguments
    }

    /// The variables of an operation, or the arguments of a field in the schema.
    mutating func inputs(areVariables: Bool = false) throws -> [InputDefinition] {
        var inputs: [InputDefinition] = []
        var names: Set<String> = []
        guard try take("(") else { return inputs }
        repeat {
            let location: SourceLocation = lexer.location
            if areVariables { try expect("$") }
            let name: String = try self.name()
            guard names.insert(name).inserted else { throw repeated("variable", name, at: location) }
            try expect(":")
            var input: InputDefinition = InputDefinition(name: name, type: try type(), location: location)
            if try take("=") { input.defaultValue = try literal() }
            inputs.append(input)
        } while try !take(")")
        return inputs
    }

    mutating func type() throws -> TypeReference {
        var text: String
        if try take("[") {
            text = "[\(try type())]"
            try expect("]")
        } else {
            text = try name()
        }
        if try take("!") { text += "!" }
        return TypeReference(text)
    }

    private mutating func literal() throws -> Literal {
        if try take("$") { return .variable(try name()) }
        if try take("[") {
            while try !take("]") { _ = try literal() }
            return .other("a list")
        }
        if try take("{") {
            while try !take("}") {
                _ = try name()
                try expect(":")
                _ = try literal()
            }
            return .other("an object")
        }
        if let value = try scalar() { return .scalar(value) }
        guard case .name = token else { throw lexer.error("expected a value, found \(token)") }
        switch try name() {
        case "true": return .scalar(.bool(true))
        case "false": return .scalar(.bool(false))
        case "null": return .scalar(.null)
        case let word: return .other("the unquoted word \(Validation.shown(word))")
        }
    }

    private func repeated(_ kind: String, _ name: String, at location: SourceLocation) -> GraphQLError {
        GraphQLError("\(kind) \(Validation.shown(name)) appears more than once", at: location)
    }
}

// MARK: - Tokens

extension Parser {
    mutating func name() throws -> String {
        guard case .name(let name) = token else { throw lexer.error("expected a name, found \(token)") }
        try advance()
        return name
    }

    /// Takes a string or a number if one comes next.
    mutating func scalar() throws -> JSONValue? {
        guard case .scalar(let value) = token else { return nil }
        try advance()
        return value
    }

    mutating func take(_ punctuation: String) throws -> Bool { try take(Token.punctuation(punctuation)) }
    mutating func expect(_ punctuation: String) throws { try expect(Token.punctuation(punctuation)) }

    private mutating func take(_ wanted: Token) throws -> Bool {
        guard token == wanted else { return false }
        try advance()
        return true
    }

    private mutating func expect(_ wanted: Token) throws {
        guard try take(wanted) else { throw lexer.error("expected \(wanted), found \(token)") }
    }

    private mutating func advance() throws {
        token = try lexer.next()
        guard case .punctuation(let mark) = token else { return }
        if mark == "{" || mark == "[" { nesting += 1 } else if mark == "}" || mark == "]" { nesting -= 1 }
        guard nesting <= QueryLimits.nestingMax else {
            throw GraphQLError.limit(
                "the query exceeds the maximum depth of \(QueryLimits.depthMax)", at: lexer.location)
        }
    }
}
