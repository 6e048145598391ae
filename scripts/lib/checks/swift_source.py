# SPDX-License-Identifier: Apache-2.0
"""A Swift file, with its code separated from its comments and string literals."""

import re
from functools import cached_property

IMPORT = re.compile(
    r"\s*(?:@\w+(?:\([^)]*\))?\s+)*(?:(?:public|package|internal|fileprivate|private)\s+)?"
    r"import\s+(?:(?:struct|class|enum|protocol|func|var|let|typealias)\s+)?(\w+)"
)
CODE_TOKEN = re.compile(r'//[^\n]*|/\*|(#*)("""|")')
INTERPOLATION_TOKEN = re.compile(CODE_TOKEN.pattern + "|[()]")
COMMENT_TOKEN = re.compile(r"/\*|\*/")


class SwiftSource:
    def __init__(self, path: str, raw: str) -> None:
        self.path = path
        self.raw = raw

    @cached_property
    def scanned(self) -> "Scanner":
        scanner = Scanner(self.raw)
        scanner.code(CODE_TOKEN)
        return scanner

    @cached_property
    def code(self) -> str:
        """The text with comments and the contents of literals blanked. Lines, columns and interpolations stay."""
        return "".join(self.scanned.output)

    @cached_property
    def literal_lines(self) -> list[tuple[int, str]]:
        """Each line of each string literal, with its line number. An underscore replaces each interpolation."""
        return [
            (number, line)
            for start, text in self.scanned.literals
            for number, line in enumerate(text.split("\n"), self.raw.count("\n", 0, start) + 1)
        ]

    @cached_property
    def imports(self) -> list[tuple[int, str]]:
        """The imported modules, each with its line number."""
        lines = enumerate(self.code.split("\n"), 1)
        return [(number, match[1]) for number, line in lines if "import" in line and (match := IMPORT.match(line))]


class Scanner:
    def __init__(self, text: str) -> None:
        self.text = text
        self.position = 0
        self.output: list[str] = []
        self.literals: list[tuple[int, str]] = []

    def keep(self, end: int) -> None:
        self.output.append(self.text[self.position : end])
        self.position = end

    def blank(self, end: int) -> None:
        self.output.append("\n".join(" " * len(line) for line in self.text[self.position : end].split("\n")))
        self.position = end

    def code(self, tokens: re.Pattern[str]) -> None:
        """Reads to the end of the text or, inside an interpolation, to its closing parenthesis."""
        depth = 0
        while token := tokens.search(self.text, self.position):
            self.keep(token.start())
            if token[0].startswith("//"):
                self.blank(token.end())
            elif token[0] == "/*":
                self.block_comment()
            elif token[2]:
                self.literal(fence=token[1], quote=token[2])
            else:
                self.keep(token.end())
                depth += 1 if token[0] == "(" else -1
                if depth < 0:
                    return
        self.keep(len(self.text))

    def block_comment(self) -> None:
        depth = 0
        for token in COMMENT_TOKEN.finditer(self.text, self.position):
            depth += 1 if token[0] == "/*" else -1
            if depth == 0:
                self.blank(token.end())
                return
        self.blank(len(self.text))

    def literal(self, fence: str, quote: str) -> None:
        self.blank(self.position + len(fence))
        self.keep(self.position + len(quote))
        # A quote inside a regular expression opens no literal, so a one-line literal ends with its line at the latest.
        tokens = re.compile(rf"\\{fence}.|{quote}{fence}" + ("|\n" if quote == '"' else ""), re.DOTALL)
        start, text = self.position, ""
        while token := tokens.search(self.text, self.position):
            text += self.text[self.position : token.start()]
            if token[0].endswith("("):
                self.blank(token.end() - 1)
                self.keep(token.end())
                self.code(INTERPOLATION_TOKEN)
                text += "_" + "\n" * self.text.count("\n", token.end(), self.position)
            elif token[0].startswith("\\"):
                self.blank(token.end())
                text += "\n" if token[0].endswith("\n") else " "
            else:
                self.literals.append((start, text))
                self.blank(token.start())
                if token[0] != "\n":
                    self.keep(self.position + len(quote))
                    self.blank(token.end())
                return
        self.blank(len(self.text))
