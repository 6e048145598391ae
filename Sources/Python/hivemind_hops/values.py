# SPDX-License-Identifier: Apache-2.0
"""Converts single values between Python and the store's JSON."""

import datetime
import decimal
import json
import math
import re
import struct
import uuid
from collections.abc import Mapping
from typing import Any

from .errors import HopsError

Time = str | datetime.date
"""A time without a time zone is in UTC."""
ENCODER = json.JSONEncoder(separators=(",", ":"), check_circular=False)


def to_json(value: Any) -> bytes:
    return ENCODER.encode(plain(value)).encode()


def plain(value: Any) -> Any:
    """NaN, NaT and NA are null, as they are in an insert of a pandas table."""
    if value is None or isinstance(value, (str, int)):
        return value
    if isinstance(value, float):
        return value if math.isfinite(value) else None if math.isnan(value) else str(float(value))
    if isinstance(value, (list, tuple)):
        return [plain(element) for element in value]
    if isinstance(value, (dict, Mapping)):
        return {name: plain(member) for name, member in value.items()}
    if type(value).__name__ in ("NAType", "NaTType"):
        return None
    if isinstance(value, datetime.date):
        return value.isoformat()
    if isinstance(value, decimal.Decimal):
        return format(value, "f")
    if isinstance(value, uuid.UUID):
        return str(value)
    if isinstance(value, bytes):
        return "".join(f"\\x{byte:02X}" for byte in value)
    # NumPy would turn a time or a duration in nanoseconds into an integer.
    kind = getattr(getattr(value, "dtype", None), "kind", None)
    if kind == "M" and not value.ndim and value == value != value.astype("datetime64[us]"):
        return str(value)
    if hasattr(value, "tolist") and kind != "m":
        return plain((value.astype("datetime64[us]") if kind == "M" else value).tolist())
    raise HopsError("invalid", f"cannot send a value of the type {type(value).__name__}")


def struct_members(kind: str) -> list[tuple[str, str]]:
    """The names and types in `struct<NAME:TYPE,...>`."""
    members, depth = [""], 0
    for character in kind[7:-1]:
        depth += (character in "<(") - (character in ">)")
        members[-1:] = [members[-1], ""] if character == "," and not depth else [members[-1] + character]
    return [(name, member) for name, member in (text.split(":", 1) for text in members)]


def typed(value: Any, kind: str) -> Any:
    """The Python value that Parquet gives for a feature type. Fractions arrive as text, so decimals stay exact."""
    if value is None or kind in ("bigint", "int", "string", "boolean"):
        return value
    if kind == "double":
        return float(value)
    if kind == "float":
        return struct.unpack("f", struct.pack("f", float(value)))[0]
    if kind == "timestamp":
        # Before version 3.11, Python reads neither `Z` nor fractions of any length.
        text = re.sub(r"\.(\d+)", lambda match: "." + match[1].ljust(6, "0"), value.removesuffix("Z"))
        return datetime.datetime.fromisoformat(text)
    if kind == "date":
        return datetime.date.fromisoformat(value)
    if kind == "binary":
        return re.sub(rb"\\x(..)", lambda match: bytes([int(match[1], 16)]), value.encode())
    if kind.startswith("decimal"):
        return decimal.Decimal(value)
    if kind.startswith("array<"):
        return [typed(element, kind[6:-1]) for element in value]
    if kind.startswith("struct<"):
        return {name: typed(value[name], member) for name, member in struct_members(kind)}
    return value
