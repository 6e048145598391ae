# SPDX-License-Identifier: Apache-2.0
"""Moves tables between Python and the store, as Parquet."""

import importlib
import io
import os
import sys
import tempfile
from collections.abc import Mapping, Sequence
from typing import Any, Literal, Protocol, TypeAlias, TypedDict

import pyarrow as pa
from pyarrow import parquet

from .connection import Connection, Record
from .errors import HopsError
from .values import struct_members


class ArrowStream(Protocol):
    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any: ...


Rows: TypeAlias = ArrowStream | Sequence[Mapping[str, Any]] | Mapping[str, Sequence[Any]]
"""A pandas, Polars or Arrow table, a list of rows, or a dictionary of columns."""
Source: TypeAlias = Rows | str | os.PathLike[str]
"""Rows, or the path of a CSV, JSON or Parquet file."""
FrameType: TypeAlias = Literal["pandas", "polars", "arrow"]
Frame: TypeAlias = Any
"""A table of the library that `dataframe_type` names. The client depends on neither pandas nor Polars."""


class InputOptions(TypedDict, total=False):
    """The flags of `hops fg insert` that say how to read a table."""

    time_unit: str
    truncate_times: bool
    ignore_unknown_columns: bool
    delimiter: str
    decimal: str
    date_format: str
    encoding: str
    nulls: list[str]


SCALARS: dict[str, Any] = {
    "tinyint": pa.int8(),
    "smallint": pa.int16(),
    "int": pa.int32(),
    "bigint": pa.int64(),
    "float": pa.float32(),
    "double": pa.float64(),
    "boolean": pa.bool_(),
    "string": pa.string(),
    "binary": pa.binary(),
    "date": pa.date32(),
    "timestamp": pa.timestamp("us"),
}
# Arrow's names of the other types that a feature can hold.
WIDER_TYPES = {
    "uint8": "smallint",
    "uint16": "int",
    "uint32": "bigint",
    "uint64": "decimal(20,0)",
    "halffloat": "float",
    "large_string": "string",
    "string_view": "string",
    "large_binary": "binary",
    "binary_view": "binary",
    "date64[ms]": "date",
}


def feature_type(kind: Any, column: str) -> str:
    if name := next((name for name in SCALARS if SCALARS[name] == kind), WIDER_TYPES.get(str(kind))):
        return name
    if pa.types.is_timestamp(kind):
        return "timestamp"
    if pa.types.is_fixed_size_binary(kind):
        return "binary"
    if pa.types.is_decimal(kind):
        return f"decimal({kind.precision},{kind.scale})"
    if pa.types.is_dictionary(kind):
        return feature_type(kind.value_type, column)
    if pa.types.is_list(kind) or pa.types.is_large_list(kind) or pa.types.is_fixed_size_list(kind):
        return f"array<{feature_type(kind.value_type, column)}>"
    if pa.types.is_struct(kind):
        return "struct<" + ",".join(f"{field.name}:{feature_type(field.type, column)}" for field in kind) + ">"
    hint = "convert the column, or give the group its `features`"
    raise HopsError("invalid", f"the column `{column}` has the type {kind}, which no feature can have", hint)


def arrow_type(kind: str) -> Any:
    if kind.startswith("decimal("):
        return pa.decimal128(*map(int, kind[8:-1].split(",")))
    if kind.startswith("array<"):
        return pa.list_(arrow_type(kind[6:-1]))
    if kind.startswith("struct<"):
        return pa.struct([(name, arrow_type(member)) for name, member in struct_members(kind)])
    return SCALARS[kind]


def to_arrow(rows: Any) -> Any:
    table = convert(rows)
    for index, field in enumerate(table.schema):
        if getattr(field.type, "extension_name", None) == "arrow.uuid":
            texts = [value and str(value) for value in table.column(index).to_pylist()]
            table = table.set_column(index, field.name, pa.array(texts, pa.string()))
    return table


def to_entries(rows: Any) -> list[dict[str, Any]]:
    """Polars and Arrow tell NaN from null, so it must reach an online read as it reaches training data."""
    return [
        {name: "NaN" if value != value else value for name, value in row.items()} for row in to_arrow(rows).to_pylist()
    ]


def convert(rows: Any) -> Any:
    pandas, polars = sys.modules.get("pandas"), sys.modules.get("polars")
    try:
        if pandas and isinstance(rows, pandas.DataFrame):
            # A named index, as `groupby` leaves it, usually has the keys.
            names = [name for name in rows.index.names if name is not None and name not in rows.columns]
            return pa.Table.from_pandas(rows.reset_index(names) if names else rows, preserve_index=False)
        if polars and isinstance(rows, polars.DataFrame | polars.LazyFrame):
            return rows.lazy().collect().to_arrow()
        if isinstance(rows, list | tuple):
            names = list({name: None for row in rows for name in row.keys()})
            return pa.table({name: pa.array([row.get(name) for row in rows], from_pandas=True) for name in names})
        return pa.table(rows)
    except (pa.ArrowException, AttributeError, OverflowError, TypeError, ValueError) as error:
        hint = "give a pandas, Polars or Arrow table or a list of dictionaries, with one type in each column"
        raise HopsError("invalid", f"cannot read the {type(rows).__name__} as a table: {error}", hint) from error


def to_frame(table: Any, kind: str) -> Frame:
    if kind == "arrow":
        return table
    if kind not in ("pandas", "polars"):
        raise HopsError("invalid", f"unknown type of table `{kind}`", "choose one of: pandas, polars, arrow")
    try:
        library = importlib.import_module(kind)
    except ImportError:
        raise HopsError("failed", f"{kind} is not installed", f"install {kind}, or ask for `arrow`") from None
    return table.to_pandas() if kind == "pandas" else library.from_arrow(table)


def upload(connection: Connection, source: Source | None) -> Record | None:
    if source is None:
        return None
    if isinstance(source, str | os.PathLike):
        with open(source, "rb") as file:
            return connection.upload(file, os.path.basename(source))
    table = to_arrow(source)
    if not table.num_columns:
        # Parquet needs a column.
        return connection.upload(io.BytesIO(b"[]"), type(source).__name__)
    with tempfile.TemporaryFile() as scratch:
        # Dictionaries take longer to build than they save in a file that is read once.
        parquet.write_table(table, scratch, use_dictionary=False, store_schema=False)
        del table
        # The store needs the memory next.
        pa.default_memory_pool().release_unused()
        return connection.upload(scratch, type(source).__name__)


def download(connection: Connection, result: Record) -> Any:
    """The Arrow table of a result in the format `parquet`."""
    with tempfile.TemporaryFile() as scratch:
        for chunk in connection.download(result["file"]):
            scratch.write(chunk)
        return parquet.ParquetFile(scratch).read()


def input_options(options: InputOptions | None) -> Record | None:
    if unknown := set(options or ()) - set(InputOptions.__annotations__):
        hint = "choose one of: " + ", ".join(InputOptions.__annotations__)
        raise HopsError("invalid", f"unknown option `{min(unknown)}`", hint)
    return {name[0] + name.title().replace("_", "")[1:]: value for name, value in (options or {}).items()} or None


def folded(given: str | Sequence[str] | None) -> list[str]:
    """The names of features, as the store spells them."""
    return [name.lower().replace(" ", "_") for name in names(given) or ()]


def names(given: str | Sequence[str] | None) -> list[str] | None:
    """A string is one item, and not a sequence of letters."""
    return None if given is None else [given] if isinstance(given, str) else list(given)
