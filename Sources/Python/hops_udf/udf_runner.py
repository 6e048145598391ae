# SPDX-License-Identifier: Apache-2.0
"""Runs users' transformation functions for hops. It needs only the standard library, and pandas for columns.

Each line on descriptor 4 is a JSON request with a `verb`:

    confine  runs `confine` of sandbox.py, which is `source`, with `settings` (first, on a server)
    inspect  describes the @udf functions of `source`
    load     keeps the function that `call` describes under `key`
    rows     applies the function `key` to `rows` (online)
    file     applies the function `key` to the JSON lines on descriptor `input`, and writes to `output` (offline);
             the result tells whether the value for a row depends on the other rows

The reply on descriptor 5 has `result` or `error`. An empty line before it reports progress and renews the deadline.
"""

from __future__ import annotations  # noqa: I001 (the module itself is imported, too)

import __future__

import datetime
import errno
import functools
import importlib
import inspect
import json
import math
import operator
import os
import re
import struct
import sys
import textwrap
import time
import traceback
import types
from collections.abc import Callable, Iterable, Sequence
from typing import Any

SOURCE_NAME = "<source>"
BATCH_BYTES = 16 << 20
# The type of a pandas column of these features depends on whether it has nulls.
NOT_NULLABLE = ("bigint", "boolean")
TYPE_NAMES = {
    float: "double",
    int: "bigint",
    str: "string",
    bool: "boolean",
    datetime.datetime: "timestamp",
    datetime.date: "date",
}


class UserError(Exception):
    def __init__(self, message: str, hint: str | None = None) -> None:
        super().__init__(message)
        self.hint = hint


class TransformationStatistics:
    """As the default of the argument `statistics`, it names the arguments whose statistics the function reads."""

    def __init__(self, *arguments: str) -> None:
        self.__dict__["_arguments"] = arguments


class Function:
    """A function with the decorator @udf. Other functions of the source can still call it."""

    def __init__(self, body: Callable[..., Any], returns: Any, drop: Any, mode: str) -> None:
        self.body, self.name, self.mode = body, body.__name__, str(mode).lower()
        self.parameters = inspect.signature(body).parameters
        self.inputs = [name for name in self.parameters if name not in ("statistics", "context")]
        declared = list(returns) if isinstance(returns, (list, tuple)) else [returns]
        self.outputs = [TYPE_NAMES[kind] for kind in declared if kind in TYPE_NAMES]
        self.dropped = [drop] if isinstance(drop, str) else list(drop or [])
        self.statistics: list[str] = []
        if "statistics" in self.parameters:
            self.statistics = list(getattr(self.parameters["statistics"].default, "_arguments", None) or self.inputs)
        if not declared or len(self.outputs) != len(declared):
            raise UserError(
                f"`{self.name}` has an invalid return type",
                "use float, int, str, bool, datetime, date or a list of them",
            )
        if self.mode not in ("default", "python", "pandas"):
            raise UserError(f"`{self.name}` has the invalid mode `{mode}`", "use default, python or pandas")
        if not self.inputs or any(
            p.kind not in (p.POSITIONAL_OR_KEYWORD, p.KEYWORD_ONLY) for p in self.parameters.values()
        ):
            raise UserError(f"`{self.name}` must have one named argument for each feature")
        for name in self.dropped + self.statistics:
            if name not in self.inputs:
                raise UserError(
                    f"`{self.name}` has no argument `{name}`", "its arguments are: " + ", ".join(self.inputs)
                )

    def __call__(self, *arguments: Any, **named: Any) -> Any:
        return self.body(*arguments, **named)

    def describe(self) -> dict[str, Any]:
        return {
            "name": self.name,
            "description": (inspect.getdoc(self.body) or "").split("\n")[0],
            "mode": self.mode,
            "inputs": self.inputs,
            "outputTypes": self.outputs,
            "dropped": self.dropped,
            "statistics": self.statistics,
            "hasContext": "context" in self.parameters,
        }


def udf(return_type: Any, drop: Any = None, mode: str = "default") -> Callable[[Callable[..., Any]], Function]:
    if inspect.isfunction(return_type):
        raise UserError("@udf needs a return type", "write @udf(float)")
    return lambda body: Function(body, return_type, drop, mode)


def new_module(name: str) -> types.ModuleType:
    module = sys.modules[name] = types.ModuleType(name)
    vars(module).update(udf=udf, TransformationStatistics=TransformationStatistics)
    return module


def install_modules() -> None:
    """Makes the imports of code that was written for Hopsworks work."""
    for name in ("hops", "hopsworks", "hsfs", "hopsworks.hsfs"):
        for path in (name, f"{name}.hopsworks_udf", f"{name}.transformation_statistics"):
            module = new_module(path)
            module.__path__ = []
            parent, _, child = path.rpartition(".")
            if parent:
                setattr(sys.modules[parent], child, module)


def load_functions(source: str) -> list[Function]:
    text = textwrap.dedent(source.lstrip("\ufeff"))
    namespace = vars(new_module("transformation"))
    exec(compile(text, SOURCE_NAME, "exec", __future__.annotations.compiler_flag), namespace)
    functions = list(dict.fromkeys(value for value in namespace.values() if isinstance(value, Function)))
    if not functions:
        raise UserError("it has no function with the decorator @udf", "write @udf(float) on the line above `def`")
    return functions


@functools.lru_cache(maxsize=None)
def pandas() -> Any:
    try:
        return importlib.import_module("pandas")
    except ImportError:
        return None


def from_json(value: Any, shape: Any) -> Any:
    """The Python value of a feature. `shape` is a type name, a list for an array, or a dictionary for a struct."""
    if value is None or shape == "string":
        return value
    if shape == "double":
        return float(value)
    if shape == "bigint":
        return int(value)
    if shape == "float":
        return struct.unpack("f", struct.pack("f", float(value)))[0]
    if shape == "boolean":
        return value in (True, "true")
    if shape == "date":
        return datetime.date.fromisoformat(value)
    if shape == "timestamp":
        seconds, _, fraction = value.partition(".")
        return datetime.datetime.fromisoformat(seconds).replace(microsecond=int(fraction.ljust(6, "0")))
    if shape == "binary":
        return re.sub(rb"\\x(..)", lambda match: bytes([int(match[1], 16)]), value.encode())
    if isinstance(shape, list):
        return [from_json(element, shape[0]) for element in value]
    return {name: from_json(value.get(name), member) for name, member in shape.items()}


def to_json(value: Any, kind: str) -> Any:
    """Checks a result against its declared type. NaN and the missing values of pandas become null."""
    if type(value).__module__ == "numpy" and getattr(value, "ndim", None) == 0:
        value = (value.astype("datetime64[us]") if value.dtype.kind == "M" else value).item()
    if (
        value is None
        or type(value).__name__ in ("NAType", "NaTType")
        or (isinstance(value, float) and math.isnan(value))
    ):
        return None
    is_number = isinstance(value, (int, float)) or type(value).__name__ in ("Decimal", "Fraction")
    if kind == "double" and is_number:
        return float(value)
    if kind == "bigint" and is_number and -(2**63) <= value < 2**63 and value == int(value):
        return int(value)
    if kind == "boolean" and is_number and value in (0, 1):
        return bool(value)
    if kind == "string" and isinstance(value, str):
        return value.encode().decode()
    if kind in ("date", "timestamp") and isinstance(value, datetime.datetime):
        moment = value.astimezone(datetime.timezone.utc).replace(tzinfo=None) if value.tzinfo else value
        text = moment.isoformat(" ", "microseconds").rstrip("0").rstrip(".")
        return text if kind == "timestamp" else text[:10]
    if kind in ("date", "timestamp") and isinstance(value, datetime.date):
        return value.isoformat() + (" 00:00:00" if kind == "timestamp" else "")
    raise UserError(
        f"it returned {value!r:.100}, which is not a {kind}", "convert the result, or change the type in @udf"
    )


def feature_statistics(given: dict[str, Any], shape: Any) -> types.SimpleNamespace:
    """The statistics of one feature, with the names and conventions that Hopsworks uses."""
    rows, count, distinct = given["rows"], given["count"], given.get("distinct")
    low, high, mean, deviation = (from_json(given.get(key), "double") for key in ("min", "max", "mean", "deviation"))
    sample = deviation and deviation * math.sqrt(count / (count - 1))
    values = [from_json(text, shape) for text in given.get("categories", [])]
    return types.SimpleNamespace(
        feature_name=given["name"],
        count=rows,
        num_non_null_values=count,
        num_null_values=rows - count,
        completeness=count / rows if rows else None,
        exact_num_distinct_values=distinct,
        approx_num_distinct_values=distinct,
        distinctness=distinct / count if count else None,
        min=low,
        max=high,
        mean=mean,
        sum=mean and mean * count,
        stddev=sample,
        std_dev=sample,
        percentiles=[float(value) for value in given.get("percentiles", [])[1:]],
        unique_values=values,
        histogram=[{"value": v, "count": n, "ratio": n / rows} for v, n in zip(values, given.get("frequencies", []))],
    )


class Call:
    """A function with its statistics and its context."""

    def __init__(self, call: dict[str, Any], report_progress: Callable[[], None]) -> None:
        self.function = next(f for f in load_functions(call["source"]) if f.name.lower() == call["name"])
        self.shapes, self.output_names, self.report_progress = call["types"], call["outputs"], report_progress
        self.uses_old_rules: bool = call["usesOldRules"]
        shapes = dict(zip(self.function.inputs, self.shapes))
        statistics = {name: feature_statistics(given, shapes[name]) for name, given in call["statistics"].items()}
        extras = {"statistics": types.SimpleNamespace(**statistics), "context": call["context"]}
        self.extras = {name: value for name, value in extras.items() if name in self.function.parameters}
        if not call["context"] and isinstance(getattr(self.function.parameters.get("context"), "default", None), dict):
            del self.extras["context"]

    def parse(self, rows: Iterable[Iterable[Any]]) -> list[list[Any]]:
        return [[from_json(value, shape) for value, shape in zip(row, self.shapes)] for row in rows]

    @property
    def takes_columns(self) -> bool:
        return self.function.mode == "pandas" or (self.function.mode == "default" and pandas() is not None)

    def transform(self, rows: list[list[Any]]) -> Sequence[Sequence[Any]]:
        """Offline and online reads both call this, and the types that a row gets do not depend on the other rows."""
        if not self.takes_columns:
            return [self.on_values(row) for row in rows]
        places = [place for place, shape in enumerate(self.shapes) if shape in NOT_NULLABLE]
        if self.uses_old_rules or not any(row[place] is None for place in places for row in rows):
            return self.on_columns(rows)
        batches: dict[tuple[bool, ...], list[int]] = {}
        for index, row in enumerate(rows):
            batches.setdefault(tuple(row[place] is None for place in places), []).append(index)
        results: dict[int, Sequence[Any]] = {}
        for indexes in batches.values():
            results.update(zip(indexes, self.on_columns([rows[index] for index in indexes])))
        return [results[index] for index in range(len(rows))]

    def transform_online(self, given: Iterable[Iterable[Any]]) -> Sequence[Sequence[Any]]:
        """In the default mode, a row that fails as a column is tried as single values. No training row can fail so."""
        rows = self.parse(given)
        try:
            return self.transform(rows)
        except Exception:
            if self.function.mode != "default" or not self.takes_columns:
                raise
        results = []
        for row in rows:
            try:
                results.append(self.on_columns([row])[0])
            except Exception as error:
                try:
                    results.append(self.on_values(row))
                except Exception:
                    raise error from None
        return results

    def depends_on_batch(self, rows: list[list[Any]], results: Sequence[Sequence[Any]]) -> bool:
        """Transforms some rows alone, as an online read does: evenly spaced ones, those with nulls, and extremes."""
        indexes = {*range(0, len(rows), len(rows) // 8 + 1)}
        for values in zip(*rows):
            numbers = [value for value in values if isinstance(value, (int, float)) and not math.isnan(value)]
            special = [None] * (None in values) + ([min(numbers), max(numbers)] if numbers else [])
            indexes.update(map(values.index, special))
        try:
            pairs = [pair for index in indexes for pair in zip(self.on_columns([rows[index]])[0], results[index])]
        except Exception:
            return True
        return not all(a == b or (type(a) is type(b) is float and math.isclose(a, b)) for a, b in pairs)

    def invoke(self, arguments: Sequence[Any]) -> Any:
        self.report_progress()
        return self.function.body(**dict(zip(self.function.inputs, arguments)), **self.extras)

    def on_values(self, row: Sequence[Any]) -> list[Any]:
        if self.function.mode == "default":
            row = [
                math.nan if v is None and s in ("double", "float", "bigint") else v for v, s in zip(row, self.shapes)
            ]
        result, kinds = self.invoke(row), self.function.outputs
        several = list(result) if isinstance(result, (tuple, list)) else [result]
        self.check_count(len(several))
        return [to_json(value, kind) for value, kind in zip(several, kinds)]

    def on_columns(self, rows: list[list[Any]]) -> Sequence[Sequence[Any]]:
        if not pandas():
            raise UserError("the mode `pandas` needs pandas", f"run `{sys.executable} -m pip install pandas`")
        result = self.invoke([self.series(list(values), shape) for values, shape in zip(zip(*rows), self.shapes)])
        if getattr(result, "ndim", None) == 2:
            columns = [column for _, column in pandas().DataFrame(result).items()]
        elif isinstance(result, tuple) or (isinstance(result, list) and len(self.function.outputs) > 1):
            columns = list(result)
        else:
            columns = [result]
        self.check_count(len(columns))
        return list(
            zip(*(self.column(values, kind, len(rows)) for values, kind in zip(columns, self.function.outputs)))
        )

    def series(self, values: list[Any], shape: Any) -> Any:
        dtypes = {"double": "float64", "float": "float64", "timestamp": "datetime64[us]"}
        if not self.uses_old_rules:
            dtypes["string"] = pandas().Series([""]).dtype
        if shape == "bigint" and None in values:
            return pandas().Series(values, dtype="float64")
        return pandas().Series(values, dtype=dtypes.get(str(shape)))

    @staticmethod
    def column(values: Any, kind: str, count: int) -> list[Any]:
        if not pandas().api.types.is_list_like(values):
            raise UserError(f"it returned {values!r:.100} instead of a column", 'for single values, use mode="python"')
        series = pandas().Series(values)
        if len(series) != count:
            raise UserError(f"it returned {len(series)} values for {count} rows")
        # A function that sorts or groups returns its rows in another order, but with their index.
        if not series.index.is_monotonic_increasing and series.index.sort_values().equals(pandas().RangeIndex(count)):
            series = series.sort_index()
        return [to_json(value, kind) for value in series.tolist()]

    def check_count(self, count: int) -> None:
        if count != len(self.function.outputs):
            raise UserError(f"it returned {count} outputs, but @udf declares {len(self.function.outputs)}")

    def transform_file(self, source: int, target: int) -> bool:
        """Returns whether the results depend on how the rows are batched."""
        depends = None
        with open(source, "rb") as reader, open(target, "w", encoding="utf-8") as writer:
            while lines := reader.readlines(BATCH_BYTES):
                self.report_progress()
                rows = self.parse(map(operator.methodcaller("values"), json.loads(b"[" + b",".join(lines) + b"]")))
                results = self.transform(rows)
                if depends is None:
                    depends = self.takes_columns and self.depends_on_batch(rows, results)
                for row in results:
                    self.report_progress()
                    writer.write(json.dumps(dict(zip(self.output_names, row))) + "\n")
        return bool(depends)


def failure(error: BaseException) -> dict[str, Any]:
    lines = [frame.lineno for frame in traceback.extract_tb(error.__traceback__) if frame.filename == SOURCE_NAME]
    hint, message = None, f"{type(error).__name__}: {error}"
    if isinstance(error, UserError):
        hint, message = error.hint, str(error)
    elif isinstance(error, SyntaxError) and error.filename == SOURCE_NAME:
        lines, message = [error.lineno], f"{type(error).__name__}: {error.msg}"
    elif isinstance(error, ImportError):
        hint = f"install the package for `{sys.executable}`, or set HOPS_PYTHON to a Python that has it"
    elif "sandbox" in sys.modules and isinstance(error, MemoryError):
        hint = "use less memory, or start the server with a higher HOPS_UDF_MEMORY, such as 8GiB"
    elif "sandbox" in sys.modules and isinstance(error, OSError):
        hint = "on a server, a function cannot use files, the network or child processes"
    elif "Series" in message:
        hint = 'the function receives pandas columns; for single values, add mode="python" to @udf'
    elif "NoneType" in message:
        hint = "a null feature is passed as None"
    message = " ".join(message[:1000].split()) + (f" (line {lines[-1]})" if lines else "")
    is_full = not lines and getattr(error, "errno", None) in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)
    return {"error": message.encode(errors="replace").decode(), "hint": hint, "diskFull": is_full}


class Session:
    def __init__(self) -> None:
        for descriptor in (4, 5):
            os.set_inheritable(descriptor, False)
        self.calls: dict[str, Call] = {}
        self.reported = 0.0

    def report_progress(self) -> None:
        if time.monotonic() - self.reported > 0.2:
            os.write(5, b"\n")
            self.reported = time.monotonic()

    def answer(self, request: dict[str, Any]) -> Any:
        if request["verb"] == "inspect":
            return [function.describe() for function in load_functions(request["source"])]
        if request["verb"] == "confine":
            sandbox = sys.modules["sandbox"] = types.ModuleType("sandbox")
            exec(request["source"], vars(sandbox))
            sandbox.confine(**request["settings"])
        elif request["verb"] == "load":
            self.calls[request["key"]] = Call(request["call"], self.report_progress)
        elif request["verb"] == "file":
            return {"dependsOnBatch": self.calls[request["key"]].transform_file(request["input"], request["output"])}
        else:
            return self.calls[request["key"]].transform_online(request["rows"])
        return None

    def serve(self) -> None:
        with open(4, "rb") as requests, open(5, "wb", closefd=False) as replies:
            for line in requests:
                self.reported = time.monotonic()
                try:
                    reply = json.dumps({"result": self.answer(json.loads(line))})
                except BaseException as error:  # sys.exit() in a function is a failure, too.
                    reply = json.dumps(failure(error))
                replies.write(reply.encode() + b"\n")
                replies.flush()


if __name__ == "__main__":
    install_modules()
    Session().serve()
