# SPDX-License-Identifier: Apache-2.0
"""Maps the types of pandas, Polars and Arrow to feature types. A value stays equal, or an error names its column."""

import datetime
import re
import sys
from collections.abc import Callable, Mapping
from typing import Any

import pyarrow as pa
from pyarrow import compute

from .errors import HopsError, warn
from .values import plain, struct_members

# The Arrow type that reads return for each feature type, and the names of the others that it holds.
TYPES: dict[str, tuple[Any, str]] = {
    "tinyint": (pa.int8(), ""),
    "smallint": (pa.int16(), "uint8"),
    "int": (pa.int32(), "uint16"),
    "bigint": (pa.int64(), "uint32"),
    "decimal(20,0)": (pa.decimal128(20, 0), "uint64"),
    "float": (pa.float32(), "halffloat"),
    "double": (pa.float64(), ""),
    "boolean": (pa.bool_(), ""),
    "string": (pa.string(), "large_string string_view"),
    "binary": (pa.binary(), "large_binary binary_view fixed_size_binary"),
    "date": (pa.date32(), "date64"),
    "timestamp": (pa.timestamp("us"), "timestamp"),
}
# The conversions for types that no feature has.
HINTS = {
    "duration": "convert it to a number, as with `.dt.total_seconds()`",
    "pandas.period": "convert it with `.dt.to_timestamp()` or `.astype(str)`",
    "null": "give the column a type, or the group its `features`",
}
TO_TEXT = "convert it to text, as with `.astype(str)`, or to numbers"
# The store reads these as text.
TEXT_TYPES = ("time32", "time64", "map")
# The column in which the store expects the features that each row does not name.
UNNAMED = "_hops_unnamed"


def invalid(column: str, problem: str, hint: str) -> HopsError:
    return HopsError("invalid", f"the column `{column}` {problem}", hint)


def unsupported(kind: Any, column: str) -> HopsError:
    return invalid(column, f"has the type {kind}, which no feature can have", HINTS.get(family(kind), TO_TEXT))


def family(kind: Any) -> str:
    """The name of an Arrow type without its parameters."""
    return str(getattr(kind, "extension_name", None) or re.split(r"[\[(<]", str(kind))[0])


def is_list(kind: Any) -> bool:
    return family(kind) in ("list", "large_list", "fixed_size_list", "list_view", "large_list_view")


def scalar_type(kind: Any) -> str | None:
    names = (name for name, (own, others) in TYPES.items() if own == kind or family(kind) in others.split())
    return next(names, None)


def member_type(target: str, name: str | None = None) -> str:
    """The type of a struct's member or an array's element. It is empty if `target` has none."""
    if target.startswith("struct<"):
        return dict(struct_members(target)).get((name or "").lower(), "")
    return target[6:-1] if target.startswith("array<") else ""


def arrow_type(kind: str) -> Any:
    if kind.startswith("decimal("):
        return pa.decimal128(*map(int, kind[8:-1].split(",")))
    if kind.startswith("array<"):
        return pa.list_(arrow_type(kind[6:-1]))
    if kind.startswith("struct<"):
        return pa.struct([(name, arrow_type(member)) for name, member in struct_members(kind)])
    return TYPES[kind][0]


def feature_types(table: Any) -> dict[str, str]:
    """The features of the group that a table defines."""
    return {name: feature_type(table[name], name) for name in table.column_names if name != UNNAMED}


def feature_name(column: str) -> str:
    """The feature that the store takes a column for."""
    return re.sub("[\ufeff\u200b]", "", column).strip().lower().replace(" ", "_")


def with_unnamed(rows: Any) -> Any:
    """Marks the keys that some dictionaries of a list lack, because a table would have null there."""
    if not isinstance(rows, list | tuple):
        return rows
    table = to_arrow(rows)
    if all(len(row.keys()) == table.num_columns for row in rows):
        return table
    names = {name: feature_name(name) for name in table.column_names if "," not in name}
    lacking = ([folded for name, folded in names.items() if name not in row] for row in rows)
    return table.append_column(UNNAMED, pa.array(f",{','.join(row)}," for row in lacking))


def feature_type(values: Any, column: str) -> str:
    kind = values.type
    if pa.types.is_dictionary(kind):
        decoded = [chunk.dictionary_decode() for chunk in getattr(values, "chunks", [values])]
        return feature_type(pa.chunked_array(decoded, kind.value_type), column)
    if is_list(kind):
        return f"array<{feature_type(compute.list_flatten(values), column)}>"
    if pa.types.is_struct(kind):
        members = zip(kind, values.flatten(), strict=True)
        return "struct<" + ",".join(f"{field.name}:{feature_type(member, column)}" for field, member in members) + ">"
    if pa.types.is_decimal(kind):
        whole, scale = kind.precision - kind.scale, max(kind.scale, 0)
        ends = [end.adjusted() + 1 for end in compute.min_max(values).as_py().values() if end is not None]
        # Arrow infers the smallest type that holds Python's decimals. Later rows need more digits.
        if whole <= max([1, *ends]) and whole < 20:
            return f"decimal(38,{min(max(scale, 9), 38)})"
        return f"decimal({min(whole + scale, 38)},{min(scale, 38)})"
    if name := scalar_type(kind):
        return name
    raise unsupported(kind, column)


def to_arrow(rows: Any) -> Any:
    pandas, polars = sys.modules.get("pandas"), sys.modules.get("polars")
    try:
        if pandas and isinstance(rows, pandas.DataFrame):
            # A named index, as `groupby` leaves it, usually has the keys.
            names = [name for name in rows.index.names if name is not None and name not in rows.columns]
            columns = list((rows.reset_index(names) if names else rows).items())
        elif polars and isinstance(rows, polars.DataFrame | polars.LazyFrame):
            columns = [(series.name, series) for series in rows.lazy().collect()]
        elif isinstance(rows, list | tuple):
            names = list({name: None for row in rows for name in row.keys()})
            columns = [(name, [row.get(name) for row in rows]) for name in names]
        elif isinstance(rows, dict):
            columns = list(rows.items())
        else:
            table = pa.table(rows)
            columns = list(zip(table.column_names, table.columns, strict=True))
        arrays = {str(name): to_array(values, str(name), not isinstance(rows, dict)) for name, values in columns}
        if len(arrays) < len(columns):
            names = [str(name) for name, _ in columns]
            raise invalid(max(names, key=names.count), "appears twice", "rename or drop one of them")
        return pa.table(arrays)
    except (pa.ArrowException, AttributeError, TypeError, ValueError) as error:
        hint = "give a pandas, Polars or Arrow table or a list of dictionaries"
        raise HopsError("invalid", f"cannot read the {type(rows).__name__} as a table: {error}", hint) from error


def to_array(values: Any, column: str, nan_is_null: bool) -> Any:
    try:
        if type(values).__module__.startswith("polars"):
            # Arrow would get the addresses of objects, and has no integers of 128 bits.
            if re.search(r"\bObject\b|Int128", str(values.dtype)):
                raise invalid(column, f"has the type {values.dtype}", "convert it to pl.String, pl.Int64 or pl.Decimal")
            values = values.to_arrow()
        elif not isinstance(values, pa.Array | pa.ChunkedArray):
            objects, options = values, {"from_pandas": True} if nan_is_null else {}
            values = pa.array(objects, **options)
            is_inferred = str(getattr(objects, "dtype", "object")) == "object"
            if is_inferred and (kind := exact_type(objects, values.type, column)) != values.type:
                values = pa.array(objects, kind, **options)
        if family(values.type) == "arrow.uuid":
            return pa.array([value and str(value) for value in values.to_pylist()], pa.string())
        return values
    except (pa.ArrowException, OverflowError, TypeError, ValueError) as error:
        hint = "give all its values one type, as with `.astype(str)`; integers beyond 64 bits need Decimal"
        raise invalid(column, f"cannot be read as a table column: {error}", hint) from error


def exact_type(objects: Any, kind: Any, column: str) -> Any:
    """Arrow infers a type from the first Python object, and cuts or reinterprets the others to fit it."""
    if kind == pa.float64():
        if any(item_type.__name__ in ("bool", "bool_") for item_type in set(map(type, objects))):
            raise invalid(
                column, "mixes booleans with numbers", "give all its values one type, as with `.astype(float)`"
            )
        return kind
    if not re.search("date32|timestamp|binary|double", str(kind)):
        return kind
    # NumPy's arrays of floats have one type, and can be long.
    objects = (item for item in objects if getattr(getattr(item, "dtype", None), "kind", "") != "f" or not item.ndim)
    objects = [item for item in objects if hasattr(item, "__len__") or item is not None and (item == item) is True]
    if is_list(kind):
        return pa.list_(exact_type((item for items in objects for item in items), kind.value_type, column))
    if pa.types.is_struct(kind):
        return pa.struct({f.name: exact_type((item.get(f.name) for item in objects), f.type, column) for f in kind})
    for item in objects:
        has_time = kind == pa.date32() and isinstance(item, datetime.datetime) and item.time() != datetime.time()
        if has_time or isinstance(item, str | int | float):
            hint = "give all its values one type, as with `pd.to_datetime` or `.astype(str)`"
            raise invalid(column, f"mixes {item!r} with values of the type {family(kind)}", hint)
    return pa.timestamp("ns", kind.tz) if any(getattr(item, "nanosecond", None) for item in objects) else kind


def conform(table: Any, type_of: Callable[[str], str | None]) -> Any:
    """Converts the columns that the store would misread.

    `type_of` gives a column's feature type. It is empty if the column keeps its type, and None if it is not read.
    """
    for index, name in enumerate(table.column_names):
        target = type_of(feature_name(name))
        if target is not None and (chunks := table.column(index).chunks):
            table = table.set_column(index, name, pa.chunked_array([exact(chunk, target, name) for chunk in chunks]))
    return table


def exact(values: Any, target: str, column: str) -> Any:
    """The store checks the remaining conversions, such as those between types of numbers."""
    kind = values.type
    if pa.types.is_dictionary(kind):
        return values if scalar_type(kind.value_type) == "string" else exact(values.dictionary_decode(), target, column)
    if is_list(kind):
        given = values.flatten()
        if (elements := exact(given, member_type(target), column)) is given:
            return values
        ends = compute.cumulative_sum(compute.list_value_length(values).fill_null(0).cast(pa.int64()))
        return pa.LargeListArray.from_arrays(pa.concat_arrays([pa.array([0]), ends]), elements, mask=values.is_null())
    if pa.types.is_struct(kind):
        names = [field.name for field in kind]
        members = [exact(m, member_type(target, name), column) for name, m in zip(names, values.flatten(), strict=True)]
        return pa.StructArray.from_arrays(members, names, mask=values.is_null())
    if pa.types.is_floating(kind) and re.fullmatch(r"\w*int|decimal.*|string", target):
        return from_floats(values, target, column)
    if family(kind) == "timestamp" and kind.unit == "ns" and target != "string":
        # The store drops the nanoseconds of a time with a zone, and reports those of any other.
        return values.cast(pa.timestamp("ns"))
    try:
        if family(kind) == "decimal256":
            # The store would read doubles.
            return values.cast(pa.decimal128(38, min(kind.scale, 38)))
        if scalar_type(kind) == "binary" and target == "string":
            return values.cast(pa.large_binary()).cast(pa.large_string())
    except pa.ArrowInvalid as error:
        hint = "round decimals to 38 digits, and convert bytes with `.decode()` or `.hex()`"
        raise invalid(column, f"does not fit {target or 'a decimal'}: {error}", hint) from None
    if scalar_type(kind) or pa.types.is_decimal(kind) or pa.types.is_null(kind):
        return values
    if family(kind) in TEXT_TYPES and "duration" not in str(kind):
        if not target:
            warn([f"the column `{column}` has the type {kind} and becomes text; {TO_TEXT}"])
        return values
    if family(kind).startswith("arrow.") or (family(kind) == "pandas.interval" and target.startswith("struct")):
        # JSON, tensors, UUIDs and intervals mean what they store.
        is_uuid = family(kind) == "arrow.uuid"
        return to_array(values, column, False) if is_uuid else exact(values.storage, target, column)
    raise unsupported(kind, column)


def from_floats(values: Any, target: str, column: str) -> Any:
    """One null makes pandas hold integers as floats."""
    limit = {16: 2.0**11, 32: 2.0**24, 64: 2.0**53}[values.type.bit_width]
    doubles = values.cast(pa.float64())
    is_whole = compute.and_(compute.is_finite(doubles), compute.equal(compute.floor(doubles), doubles))
    wholes = compute.if_else(is_whole, doubles, None)
    if (largest := compute.max(compute.abs(wholes)).as_py() or 0) >= limit:
        hint = 'keep integers exact from their source on, as with `dtype="Int64"` or `dtype=str`'
        raise invalid(column, f"has floats as large as {largest:.0f}, which may have lost digits", hint)
    if target != "string":
        return values
    texts = wholes.cast(pa.int64()).cast(pa.string())
    if texts.null_count == values.null_count:
        return texts
    fractions = [None if text is None else repr(float(text)) for text in values.cast(pa.string()).to_pylist()]
    return compute.coalesce(texts, pa.array(fractions, pa.string()))


def to_rows(table: Any) -> Any:
    return conform(to_arrow(table), lambda _: "").to_pylist()


def to_entries(rows: Any, type_of: Callable[[str], str]) -> list[Any]:
    """The entries of an online read, with the values that the same rows have in a table of labels."""
    is_table = not isinstance(rows, list | tuple)

    def entry(value: Any, column: str, path: tuple[str | None, ...] = ()) -> Any:
        if value is None or isinstance(value, str | int):
            return value
        if isinstance(value, Mapping):
            return {name: entry(member, column, (*path, name)) for name, member in value.items()}
        if isinstance(value, list | tuple) or getattr(value, "ndim", None):
            return [entry(element, column, (*path, None)) for element in value]
        if is_table and value != value:
            # Polars and Arrow tell NaN from null.
            return "NaN"
        try:
            result = plain(value)
        except HopsError:
            hint = HINTS["duration"] if "timedelta" in type(value).__name__.lower() else TO_TEXT
            raise invalid(column, f"has a value of the type {type(value).__name__}", hint) from None
        if isinstance(value, bytes) or isinstance(result, float) and result.is_integer():
            target = type_of(column.lower().replace(" ", "_"))
            for name in path:
                target = member_type(target, name)
            if target not in ("double", "float"):
                return exact(pa.array([value]), target, column)[0].as_py()
        return result

    rows = conform(to_arrow(rows), type_of).to_pylist() if is_table else rows
    return [{name: entry(v, name) for name, v in row.items()} if isinstance(row, Mapping) else row for row in rows]


def to_pandas(table: Any, pandas: Any) -> Any:
    """Integers with nulls become floats, unless that could change one."""
    frame = table.to_pandas()
    for index, values in enumerate(table.columns):
        if loses_digits(values):
            dtype = "Int64" if values.type == pa.int64() else object
            frame.isetitem(index, pandas.Series(values.to_pylist(), dtype=dtype))
    return frame


def loses_digits(values: Any) -> bool:
    if is_list(values.type):
        return loses_digits(compute.list_flatten(values))
    if pa.types.is_struct(values.type):
        return any(map(loses_digits, values.flatten()))
    if values.type != pa.int64() or not values.null_count:
        return False
    return any(abs(end or 0) >= 2**53 for end in compute.min_max(values).as_py().values())
