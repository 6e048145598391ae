// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// The JSON Schema (2020-12) of a model definition, for editors. `POST /v1/models/check` also checks how keys combine.
enum ModelSchema {
    static let document: JSONValue = [
        "$schema": "https://json-schema.org/draft/2020-12/schema", "title": "Hivemind model definition",
        "type": "object", "required": ["name", "runtime"], "additionalProperties": false,
        "properties": .object(properties),
    ]

    private static let scalar: JSONValue = ["type": ["string", "integer", "boolean", "null"]]

    private static let properties: [String: JSONValue] = [
        "name": field("string", "The model name that clients request.", ["pattern": "^[a-z0-9]([a-z0-9-]*[a-z0-9])?$"]),
        "runtime": choice("The inference server.", ServedModelRuntime.all.map(\.name) + [ServedModelRuntime.custom]),
        "image": field("string", "Replaces the runtime's image."),
        "weights": field("string", "An installed model, as listed by `hivemind model ls`."),
        "volume": field("string", "A volume with the weights, instead of `weights`."),
        "fetch": field("string", "A model that the runtime downloads, instead of `weights`."),
        "file": field("string", "The weights file to load."),
        "cache": field("string", "A volume for the runtime's downloads."),
        "context": field("integer", "The context length in tokens.", ["minimum": 1, "maximum": 100_000_000]),
        "replicas": field("integer", "The number of replicas.", ["minimum": 0]),
        "order": choice("How a new version replaces the old one.", ["start-first", "stop-first"]),
        "load_time": field(
            "string", "The time that a replica may take to become ready, such as 30m.",
            ["pattern": #"^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$"#]),
        "devices": field("array", "Devices that are shared with other apps.", ["items": ["type": "string"]]),
        "resources": field(
            "object", "The resources of each replica.",
            ["additionalProperties": false, "properties": .object(resources)]),
        "env": field("object", "Environment variables.", ["additionalProperties": scalar]),
        "secrets": field("object", "Secret names by environment variable.", ["additionalProperties": scalar]),
        "arguments": field("array", "Extra arguments for the runtime.", ["items": scalar]),
        "command": field("array", "The command of a custom runtime.", ["items": scalar]),
        "port": field("integer", "The port of a custom runtime.", ["minimum": 1, "maximum": 65535]),
        "health": field("string", "The readiness path of a custom runtime.", ["pattern": "^/"]),
        "mount": field("string", "The path of the weights in a custom runtime.", ["pattern": "^/"]),
        "called": field("string", "The name that a custom runtime uses for the model."),
    ]

    private static let resources: [String: JSONValue] = [
        "cpus": field(["number", "string"], "The CPU limit, such as 4."),
        "memory": field(["string", "integer"], "The memory to reserve, and its limit, such as 8g."),
        "gpus": field("integer", "The number of exclusive NVIDIA GPUs.", ["minimum": 1]),
    ]

    private static func field(_ type: JSONValue, _ description: String, _ rules: [String: JSONValue] = [:]) -> JSONValue
    {
        .object(rules.merging(["type": type, "description": .text(description)]) { $1 })
    }

    private static func choice(_ description: String, _ values: [String]) -> JSONValue {
        field("string", description, ["enum": .array(values.map { .text($0) })])
    }
}
