# SPDX-License-Identifier: Apache-2.0
"""Moves tables between Python and the store, as Parquet."""

import contextlib
import importlib
import io
import os
import tempfile
from collections.abc import Callable, Mapping, Sequence
from typing import IO, Any, Literal, Protocol, TypeAlias, TypedDict

import pyarrow as pa
from pyarrow import parquet

from . import conversions
from .connection import Connection, Record
from .errors import HopsError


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
    ignore_unknown_rows: bool
    missing_as_null: bool
    keep_totals: bool
    delimiter: str
    decimal: str
    date_format: str
    encoding: str
    nulls: list[str]


def to_frame(table: Any, kind: str) -> Frame:
    if kind == "arrow":
        return table
    if kind not in ("pandas", "polars"):
        raise HopsError("invalid", f"unknown type of table `{kind}`", "choose one of: pandas, polars, arrow")
    try:
        library = importlib.import_module(kind)
    except ImportError:
        raise HopsError("failed", f"{kind} is not installed", f"install {kind}, or ask for `arrow`") from None
    return conversions.to_pandas(table, library) if kind == "pandas" else library.from_arrow(table)


def upload(connection: Connection, source: Source | None, type_of: Callable[[str], str | None]) -> Record | None:
    """`type_of` is that of `conversions.conform`."""
    if source is None:
        return None
    if isinstance(source, str | os.PathLike):
        if os.path.isdir(source):
            hint = "read it with `pd.read_parquet`, or with a file connector"
            raise HopsError("invalid", f"`{source}` is a folder", hint)
        with open(source, "rb") as file, tempfile.TemporaryFile() as scratch:
            is_converted = conform_parquet(file, scratch, type_of)
            file.seek(0)
            return connection.upload(scratch if is_converted else file, os.path.basename(source))
    table = conversions.conform(conversions.to_arrow(source), type_of)
    if not table.num_columns:
        # Parquet needs a column.
        return connection.upload(io.BytesIO(b"[]"), type(source).__name__)
    with tempfile.TemporaryFile() as scratch:
        # Dictionaries take longer to build than they save in a file that is read once.
        compression = "none" if connection.is_local else "snappy"
        parquet.write_table(table, scratch, use_dictionary=False, store_schema=False, compression=compression)
        del table
        # The store needs the memory next.
        pa.default_memory_pool().release_unused()
        return connection.upload(scratch, type(source).__name__)


def conform_parquet(file: IO[bytes], copy: IO[bytes], type_of: Callable[[str], str | None]) -> bool:
    """Converts a Parquet file like a table, a part at a time. The store reads and judges all other files itself."""
    try:
        source = parquet.ParquetFile(file)
    except (pa.ArrowException, OSError):
        return False
    # pandas saves the row labels of a filtered table under this name.
    columns = [name for name in source.schema_arrow.names if not name.startswith("__index_level_")]
    if not source.metadata.num_rows or len(set(columns)) < len(columns):
        return False
    with contextlib.ExitStack() as stack:
        writer = None
        try:
            for batch in source.iter_batches(columns=columns):
                table = conversions.conform(pa.Table.from_batches([batch]), type_of)
                if writer is None:
                    writer = parquet.ParquetWriter(copy, table.schema, use_dictionary=False, store_schema=False)
                    stack.enter_context(writer)
                writer.write_table(table)
        except (pa.ArrowException, OSError) as error:
            raise HopsError("invalid", f"cannot read `{file.name}`: {error}", "check that it is complete") from error
    return writer is not None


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
