# SPDX-License-Identifier: Apache-2.0
"""Finds the code that a pickled model needs and a deployment does not have."""

import mmap
import pickle
import re
import sys
import zlib
from collections.abc import Mapping
from pathlib import Path

from .errors import HopsError, warn

SUFFIXES = (".pkl", ".pickle", ".joblib")
HINT = "define it at the top level of a module, and save a directory with that module's file and `model.pkl`"
# The opcodes GLOBAL and STACK_GLOBAL. pickletools cannot read past the arrays in a file of joblib.
REFERENCES = (rb"c(%b)\n([\w.]+)\n", rb"(?s)\x8c.(%b)\x94?\x8c.([\w.]+)\x94?\x93")


def pickled(model: object) -> bytes:
    try:
        return pickle.dumps(model)
    except (pickle.PicklingError, AttributeError, TypeError) as error:
        raise HopsError("invalid", f"cannot pickle the model: {error}", f"for a function or a class, {HINT}") from error


def warn_of_missing_code(files: Mapping[str, Path]) -> None:
    """A pickle has only the names of classes and functions. The process that saves it can still load it."""
    modules = [b"__main__"]
    for name, module in list(sys.modules.items()):
        source, stem = getattr(module, "__dict__", {}).get("__file__"), name.replace(".", "/")
        is_installed = name.split(".")[0] in sys.stdlib_module_names or re.search("(site|dist)-packages", str(source))
        if source and not is_installed and not {f"{stem}.py", f"{stem}/__init__.py"} & {*files}:
            modules.append(re.escape(name.encode()))
    for name, path in files.items():
        if not name.endswith(SUFFIXES) or not path.stat().st_size:
            continue
        with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content:
            try:
                # joblib compresses with zlib or gzip by default.
                data: bytes | mmap.mmap = zlib.decompressobj(47).decompress(content, 1 << 28)
            except zlib.error:
                data = content
            found = {pair for form in REFERENCES for pair in re.findall(form % b"|".join(modules), data)}
        warn(
            f"`{name}` needs `{item.decode()}` from `{module.decode()}`, which a deployment cannot import; {HINT}"
            for module, item in sorted(found)
        )
