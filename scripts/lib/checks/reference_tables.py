# SPDX-License-Identifier: Apache-2.0
"""Generates the tables of errors, findings, metrics, SQL tables and API fields from the declarations in Sources."""

import re
from collections.abc import Iterable, Iterator

from . import wording
from .declarations import STRING, Member, cases, comment_above, members, named, strings, switch
from .tree import CheckError, Tree, Violation, is_generated

FOLDER = "docs/reference/"
NOTE = "<!-- `make docs` generates this page from the declarations and comments in Sources. -->"
ROUTES = f"{FOLDER}api-routes.md"
RULES = "Sources/Daemon/Monitoring/Findings/Rules/"
# These programs have types with the same names as the daemon's.
OTHER_PROGRAMS = ("Sources/CLI/", "Sources/Hops/", "Sources/Fleet/Server/", "Sources/API/Client/")
# A code is the first argument of a finding, an argument `code:`, or a constant whose name ends with "code".
FINDING_CODE = re.compile(
    r'\b[Ff]inding\(\s*(?:[\w.]+ \? "(\w+_\w+)" : )?"([a-z_]+)",|[Cc]ode(?::|: String =| =) "([a-z_]+)"'
    r'|\b(?:add|finding)\([^"{\n]*"([a-z]+_[a-z_]+)",'
)
FINDING_COMMENT = re.compile(r"// Finding ((?:`\w+`(?:, )?)+): (.*)")
# The merge of findings removes it.
NOT_REPORTED = {"dependency_down"}
# Swift files by their paths.
Sources = dict[str, str]


def prose(comment: str) -> str:
    """One line, with the names that JSON has."""
    text = re.sub(r"`\.?([a-z]+(?:[A-Z][a-z]+)+)`", lambda name: f"`{snake_case(name[1])}`", " ".join(comment.split()))
    return re.sub(r"\bnil\b", "null", re.sub(r"\bNil\b", "Null", text))


def snake_case(name: str) -> str:
    return re.sub(r"(?<=[a-z0-9])([A-Z])", r"_\1", name).lower()


def table(heading: str, rows: Iterable[Iterable[str]]) -> str:
    lines = [" | ".join(cell.replace("|", "\\|") for cell in row) for row in rows]
    return "\n".join([f"| {heading} |", "|---" * (heading.count("|") + 1) + "|", *(f"| {line} |" for line in lines)])


def members_with(sources: Sources, pattern: str) -> list[Member]:
    """The members in all files that match the pattern."""
    return [member for text in sources.values() if re.search(pattern, text) for member in members(text)]


def errors(sources: Sources) -> Iterator[str]:
    found = members_with(sources, r"(?:struct|extension) (?:Problem|Reason)\b")
    statuses = switch(named([member for member in found if member.owner == "Problem.Code"], "status"))
    final = switch(named(found, "isFinal"))
    codes = sorted((statuses[c.name], f"`{c.raw_value}`", prose(c.comment)) for c in cases(found, "Problem.Code"))
    reasons = cases(found, "Reason.Code")
    causes = [member for member in found if member.owner == "Problem.Cause" and "static let" in member.text]
    yield "# Error codes and reasons"
    yield "[The API reference](api.md#errors) describes their format. A code whose name says everything has no text."
    yield "## Error codes"
    yield table("code | status | meaning", ((code, status, text) for status, code, text in codes))
    yield "## Reasons"
    yield "A *final* reason fails a deploy immediately, because retrying cannot help."
    yield table(
        "code | meaning | final",
        ((f"`{case.raw_value}`", prose(case.comment), "yes" if case.name in final else "") for case in reasons),
    )
    yield "## Causes"
    yield table("cause | meaning", sorted((f"`{cause.raw_value}`", prose(cause.comment)) for cause in causes))


def finding_meanings(sources: Sources, alerts: Iterable[str]) -> dict[str, str]:
    """A comment "Finding `code`: ..." describes a code. Otherwise the first sentence about its rule does."""
    codes: set[str] = set()
    of_rules: dict[str, str] = {}
    described: dict[str, str] = {}
    for path, text in sources.items():
        for names, meaning in FINDING_COMMENT.findall(text):
            described.update(dict.fromkeys(re.findall(r"\w+", names), meaning[0].upper() + meaning[1:]))
        reports = "/Findings/" in path or re.search(r"\bFinding\(", text)
        if reports and path.startswith("Sources/Daemon/") and "/Compliance/" not in path:
            here = {code for match in FINDING_CODE.findall(text) for code in match if code} - NOT_REPORTED
            codes |= here
            if path.startswith(RULES) and (sentence := re.search(r"^/// (.*?\.)(?: |$)", text, re.M)):
                of_rules.update(dict.fromkeys(here, sentence[1]))
    if code := min(codes - {*of_rules, *described, *alerts}, default=None):
        raise CheckError(f"the finding `{code}` has no description\nhint: add the comment // Finding `{code}`: ...")
    for code in sorted(described.keys() - codes):
        if not any(f'"{code}"' in text for text in sources.values()):
            raise CheckError(f"a comment describes the finding `{code}`, which does not exist")
    return of_rules | described


def findings(sources: Sources) -> Iterator[str]:
    found = [member for member in members_with(sources, r"enum AlertRule\b") if member.owner == "AlertRule"]
    meanings = switch(named(found, "meaning"))
    alerts = {
        case.raw_value: f"{meanings[case.name]}. {prose(case.comment)}".strip() for case in cases(found, "AlertRule")
    }
    rows: dict[str, list[str]] = {}
    for code, meaning in sorted(finding_meanings(sources, alerts).items()):
        rows.setdefault(meaning, []).append(f"`{code}`")
    yield "# Findings and alert rules"
    yield (
        "A finding is one problem with its [cause, evidence and fix](api-fields.md#finding). Its code is one of the "
        "following, the name of an [alert rule](#alert-rules), or a [reason](errors.md#reasons)."
    )
    yield "## Codes"
    yield table("code | meaning", ((", ".join(codes), meaning) for meaning, codes in rows.items()))
    yield "## Alert rules"
    yield table("rule | fires when", ((f"`{rule}`", meaning) for rule, meaning in sorted(alerts.items())))


def exported_metrics(text: str, helps: dict[str, str]) -> Iterator[tuple[str, str]]:
    """The names and help texts that a file writes for Prometheus."""
    yield from re.findall(r"# HELP (\w+) ([^\\\n]*)", text)
    name = r'"((?:hivemind|process)_\w+)",\s*'
    if "# HELP" in text:
        yield from re.findall(rf'{name}(?:"(?:gauge|counter)",\s*)?{STRING}', text)
        yield from ((counter, helps[case]) for counter, case in re.findall(rf"{name}Metric\.(\w+)\.help", text))
    for prefix, subject, counter in re.findall(rf'{name}of: {STRING}.*?text\(counter: "(\w+)"', text, re.S):
        yield counter, f"Number of {subject} by result."
        suffix = "_seconds" if '"_duration_seconds", with: "_seconds"' in text else "_duration_seconds"
        yield prefix + suffix, f"Duration of {subject}."


def metrics(sources: Sources) -> Iterator[str]:
    found = [member for member in members_with(sources, r"enum Metric\b") if member.owner == "Metric"]
    helps = switch(named(found, "help"))
    history = []
    for case in cases(found, "Metric"):
        names = dict.fromkeys([case.raw_value, case.raw_value.replace("_milliseconds", "_seconds")])
        history.append((", ".join(f"`{name}`" for name in names), f"{helps[case.name]} {prose(case.comment)}".strip()))
    others = sorted(row for text in sources.values() if "hivemind_" in text for row in exported_metrics(text, helps))
    yield "# Metrics"
    yield "## Metrics with a history"
    yield (
        "[`GET /v1/metrics/range`](api-fields.md#apps) returns their history, with durations in milliseconds. "
        "`GET /metrics` has their latest values, except `…_max_bytes`, with durations in seconds."
    )
    yield table("metric | meaning", history)
    yield "## Metrics without a history"
    yield "Only `GET /metrics` has these. Counters start with the daemon."
    yield table("metric | meaning", ((f"`{name}`", text) for name, text in others))


def sql_tables(sources: Sources) -> dict[str, tuple[list[str], str]]:
    """The columns of each table, and the SQL comment above it. StateDocumentTests compares them with a real state."""
    tables = {}
    for text in sources.values():
        for match in re.finditer(r"CREATE TABLE (?:IF NOT EXISTS )?(\w+) \((.*?)\) STRICT", text, re.S):
            comment = comment_above(text.split("\n"), text.count("\n", 0, match.start()), "--")
            tables[match[1]] = (re.findall(r"(\w+) (?:TEXT|INTEGER|BLOB|REAL|ANY)\b", match[2]), comment)
    added = [pair for text in sources.values() for pair in re.findall(r"ALTER TABLE (\w+) ADD COLUMN (\w+)", text)]
    # These two declarations add their columns in a loop.
    found = members_with(sources, "causeColumns|reasonTables")
    for name in strings(named(found, "causeColumns").text.partition("]")[0]):
        added += [(name, "reason_cause"), (name, "reason_subject")]
    added += [(name, "reason_actions") for name in strings(named(found, "reasonTables").text)]
    for name, column in [*added, ("alerts", "actions")]:
        tables[name][0].append(column)
    return tables


def record_kinds(sources: Sources) -> Iterator[tuple[str, str, str]]:
    for member in members_with(sources, "RecordType|FeatureRecord|feature_records|rotationKind"):
        kind = re.search(r'RecordType(?:<[^=]*>)?\(\s*"([\w-]+)"|static let \w*[kK]ind: String = "(\w+)"', member.text)
        if kind:
            yield f"`{kind[1] or kind[2]}`", f"`{member.owner}`", " ".join(member.comment.split())


def state(sources: Sources) -> Iterator[str]:
    own = {path: text for path, text in sources.items() if path.startswith("Sources/State/")}
    secret = strings(named(members_with(own, "let secretTables"), "secretTables").text)
    schema = own["Sources/State/Machine/Schema.swift"].split("\n")
    yield "# Cluster state tables (SQL)"
    yield "`hivemind query` reads these tables. Only admins may query those that are marked *admin*."
    # The paragraphs between the first and the last are for users.
    yield from comment_above(schema, schema.index("enum Schema {")).split("\n\n")[1:-1]
    yield "## Tables"
    for name, (columns, comment) in sorted(sql_tables(own).items()):
        yield from [f"<!-- {wording.EXEMPTION}: the name of a table. -->"] if wording.PATTERN.search(name) else []
        yield f"### {name}"
        yield f"`{', '.join(columns)}`" + ("\n*(admin)*" if name in secret else "")
        yield from [comment] if comment else []
    yield "## Kinds of feature records"
    yield table("kind | declared by | note", sorted(record_kinds(sources)))


def api_fields(sources: Sources, routes: str) -> Iterator[str]:
    """The page of endpoints, which a test compares with the server, decides which endpoints and fields exist."""
    found = [member for member in members_with(sources, "Endpoint|[Cc]odable") if member.comment]
    notes = {}
    for member in found:
        if endpoint := re.search(r'=\s*Endpoint(?:<.*>)?\(\s*\.(\w+),\s*"([^"]*)"', member.text):
            notes[f"{endpoint[1].upper()} {endpoint[2]}"] = prose(member.comment)
    comments = {(member.owner.replace(".", ""), snake_case(member.name)): member.comment for member in found}
    endpoints, _, types = routes.partition("\n## Types\n")
    yield "# Notes on API endpoints and fields"
    yield (
        "[HTTP API endpoints](api-routes.md) lists all endpoints and fields. This page has those that need an "
        "explanation. *Null* also stands for an absent field."
    )
    for group in endpoints.split("\n## ")[1:]:
        rows = [(f"`{name}`", notes[name]) for name in re.findall(r"^\| `(.*?)`", group, re.M) if name in notes]
        yield from [f"## {group.splitlines()[0]}", table("endpoint | note", rows)] if rows else []
    yield "## Types"
    for section in types.split("\n### ")[1:]:
        name, _, text = section.partition("\n")
        # The values of an enum stand in parentheses.
        fields = re.findall(r"`(\w+)\??`", re.sub(r"\([^)]*\)", "", text))
        rows = [(f"`{field}`", prose(comments[name, field])) for field in fields if (name, field) in comments]
        yield from [f"### {name}", table("field | meaning", rows)] if rows else []


def pages(tree: Tree) -> dict[str, str]:
    paths = [path for path in tree.paths if path.startswith("Sources/") and path.endswith(".swift")]
    sources = {path: tree.text(path) for path in paths if not (path.startswith(OTHER_PROGRAMS) or is_generated(path))}
    blocks = {
        "errors": errors(sources),
        "findings": findings(sources),
        "metrics": metrics(sources),
        "state": state(sources),
        "api-fields": api_fields(sources, tree.text(ROUTES)),
    }
    return {f"{FOLDER}{name}.md": "\n\n".join([NOTE, *page]) + "\n" for name, page in blocks.items()}


def check(tree: Tree) -> Iterator[Violation]:
    for path, text in pages(tree).items():
        if path not in tree.paths or tree.text(path) != text:
            yield Violation(path, 1, "differs from the declarations in Sources; run `make docs`")


def write(tree: Tree) -> None:
    for path, text in pages(tree).items():
        (tree.root / path).write_text(text, encoding="utf-8")
