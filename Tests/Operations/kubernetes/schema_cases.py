# SPDX-License-Identifier: Apache-2.0
"""Random schemas and values, to compare the cluster's validator with the Python package `jsonschema`."""

import json
import random

from nodes import run

NAMES = ["a", "b", "c", "ab"]
TEXTS = ["", "a", "ab", "abc", "B2", "12", "a-b", "é", "😀😀", "x y", "aaa", "a\nb"]
NUMBERS = [-1, 0, 1, 2, 3, 6, 1.5, 2.0, 0.25, 2**53 + 1, 2**53]
TYPES = ["null", "boolean", "integer", "number", "string", "array", "object"]
PATTERNS = ["^a", "b$", "^[a-c]+$", r"\d", r"^\S*$", "^.{2}$", "^(a|ab)(c|)$", "[^a]", "^a{2,3}$", r"a\nb", "^(a*)*$"]
PATTERNS += [r"^[\w-]{3,}$|😀", r"\u00e9", r"[\x41-\x5a]\d?", "^a.b$", "(?i)^b"]
# Debian's package is installed for Debian's Python, which need not be the one that runs the tests.
ORACLE = """
import json, sys, jsonschema
cases = json.load(sys.stdin)
print(json.dumps([[jsonschema.Draft202012Validator(s).is_valid(v) for v in values] for s, values in cases]))
"""


def value(rng, depth=2):
    choice = rng.randrange(7 if depth else 4)
    if choice < 4:
        return rng.choice([[None, True, False], TEXTS, NUMBERS, NUMBERS][choice])
    if choice == 4:
        return [value(rng, depth - 1) for _ in range(rng.randrange(4))]
    return {name: value(rng, depth - 1) for name in rng.sample(NAMES, rng.randrange(4))}


def schema(rng, depth=2, refers=True):
    if rng.random() < 0.05:
        return rng.random() < 0.7

    def one():
        return schema(rng, depth - 1, refers)

    def several():
        return [one() for _ in range(rng.randint(1, 3))]

    def pick(*options):
        return rng.choice(options)

    counts = [f"{end}{what}" for end in ("min", "max") for what in ("Length", "Items", "Properties")]
    makers = [
        lambda: {"type": pick(rng.choice(TYPES), rng.sample(TYPES, 3))},
        lambda: {"enum": rng.sample(TEXTS, 4) + rng.sample(NUMBERS[3:], 3)},
        lambda: {"const": pick(*TEXTS, 2, None, {}, [])},
        lambda: {pick("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"): rng.choice(NUMBERS)},
        lambda: {"multipleOf": pick(2, 3, 0.5)},
        lambda: {rng.choice(counts): rng.randrange(4)},
        lambda: {"pattern": rng.choice(PATTERNS)},
        lambda: {"required": rng.sample(NAMES, rng.randint(1, 2))},
        lambda: {"uniqueItems": True},
        lambda: {"dependentRequired": {rng.choice(NAMES): rng.sample(NAMES, 1)}},
    ]
    if depth:
        makers += [
            lambda: {"properties": {name: one() for name in rng.sample(NAMES, 2)}},
            lambda: {"patternProperties": {pick("^a", "b$"): one()}, "additionalProperties": one()},
            lambda: {pick("additionalProperties", "items", "not", "propertyNames"): one()},
            lambda: {"prefixItems": several(), "items": one()},
            lambda: {"contains": one(), "minContains": rng.randrange(3), "maxContains": rng.randint(1, 3)},
            lambda: {pick("allOf", "anyOf", "oneOf"): several()},
            lambda: {"if": one(), "then": one(), "else": one()},
            lambda: {"dependentSchemas": {rng.choice(NAMES): one()}},
        ]
    if refers:
        makers.append(lambda: {"$ref": "#/$defs/shared"})
    return {key: item for make in rng.sample(makers, rng.randint(1, 3)) for key, item in make().items()}


def compare(node, seeds, values_each):
    """Returns the disagreements, and the share of valid values."""
    cases = []
    for rng in map(random.Random, seeds):
        root = {"properties": {"v": schema(rng)}, "$defs": {"shared": schema(rng, 1, refers=False)}}
        cases.append((root, [{"v": value(rng)} for _ in range(values_each)]))
    verdicts = json.loads(run("/usr/bin/python3", "-c", ORACLE, stdin=json.dumps(cases)).stdout)
    wrong = []
    for (root, values), expected in zip(cases, verdicts, strict=True):
        node.api("PUT", "/v1/resource-definitions/samples", {"kind": "Sample", "schema": root})
        for spec, is_valid in zip(values, expected, strict=True):
            status, reply = node.http("PUT", "/v1/resources/samples/one?dry_run=true", {"spec": spec})
            if status != (200 if is_valid else 422):
                wrong.append((root, spec, reply))
    return wrong, sum(map(sum, verdicts)) / (len(cases) * values_each)
