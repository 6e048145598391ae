# SPDX-License-Identifier: Apache-2.0
"""Input files give the same rows as a clean file, or an error that names the row and the column."""

import datetime
import decimal
import json
import random

import pyarrow as pa
import pyarrow.parquet as pq
from support import HopsTest, through_server

FEATURES = "id:bigint,zip:string,price:double,day:date,seen:timestamp,paid:boolean"
CLEAN = """id,zip,price,day,seen,paid
1,01234,1234.5,2024-02-01,2024-02-01 08:30:00,true
2,Köln €,,2024-01-31,2024-01-31 20:00:05,false
"""
ROWS = [
    {"id": 1, "zip": "01234", "price": 1234.5, "day": "2024-02-01", "seen": "2024-02-01 08:30:00", "paid": True},
    {"id": 2, "zip": "Köln €", "price": None, "day": "2024-01-31", "seen": "2024-01-31 20:00:05", "paid": False},
]
GERMAN = """Umsatz 2024;;;;;;;\r
;;;;;;;\r
ID; Zip ;Price;Day;Seen;Paid;;\r
1;01234;1.234,50;01.02.2024;01.02.2024 08:30;WAHR;;\r
;;;;;;;\r
2;Köln €;#N/A;31.01.2024;31.01.2024 20:00:05;FALSCH;;\r
"""
AMERICAN = """"id","zip","price","day","seen","paid"
"1.0","=""01234\"\"","1,234.50","2/1/2024","Feb 1, 2024 8:30 AM","TRUE"
"2","Köln €","","1/31/2024","1/31/2024 8:00:05 PM","no"
"""
BRITISH = """id, zip, price, day, seen, paid
1, 01234, 1 234.5, 01/02/2024, 2024-02-01T09:30+01:00, Y
2, Köln €, NA, 31/01/2024, "Wed, 31 Jan 2024 20:00:05 GMT", 0"""


class Input(HopsTest):
    groups = 0

    def create(self, features, *arguments):
        self.groups += 1
        self.hops("fg", "create", f"g{self.groups}", "--primary-key", "id", "--features", features, *arguments)
        return f"g{self.groups}"

    def load(self, features, content, *options, name="in.csv"):
        group = self.create(features)
        self.hops("fg", "insert", group, "--file", self.write(name, content), *options)
        return self.rows(group)

    def rejects(self, group, content, *expected, name="in.csv", options=()):
        with self.subTest(content=content):
            message = self.fails("fg", "insert", group, "--file", self.write(name, content), *options, code=2)
            for text in expected:
                self.assertIn(text, message)

    def test_spreadsheet_files_give_the_rows_of_the_clean_file(self):
        files = [
            CLEAN,
            AMERICAN.encode("utf-8-sig"),
            "sep=~\n" + CLEAN.replace(",", "~").replace("\n2", "\nid~zip~price~day~seen~paid\n2"),
        ]
        for content in files:
            with self.subTest(content=content):
                self.assertEqual(self.load(FEATURES, content), ROWS)
        texts = {"cp1252": GERMAN, "utf-16": GERMAN.replace(";", "\t"), "utf-16-be": BRITISH.replace("\n", "\r")}
        for encoding, text in texts.items():
            self.rejects(self.create(FEATURES), text.encode(encoding), "not UTF-8", "--encoding")
            self.assertEqual(self.load(FEATURES, text.encode(encoding), "--encoding", encoding), ROWS)

    @through_server
    def test_options_settle_what_is_ambiguous(self):
        group = self.create("id:int,x:double,d:date,s")
        self.rejects(group, 'id,x\n1,7\n2,"1,234"\n', "row 3, column `x`", "--decimal")
        self.rejects(group, "id;x\n1;1.234\n", "row 2, column `x`", "--decimal")
        self.rejects(group, "id,d\n1,01/01/2024\n2,01/02/2024\n", "row 3, column `d`", "--date-format")
        self.rejects(group, "id,d\n1,13/01/2024\n2,01/13/2024\n", "row 3, column `d`", "row 2")
        self.rejects(group, "id,d\n1,13/01/24\n", "row 2, column `d`", "two digits")
        self.rejects(group, "id,d\n1,13/01/2024\n", "row 2, column `d`", options=["--date-format", "MM/DD/YYYY"])
        self.rejects(group, "id,x\n1,1.5\n", "row 2, column `x`", options=["--decimal", ","])
        self.rejects(group, "id,s\n1,Москва\n".encode("cp1251"), "row 2", "--encoding")
        options = ["--decimal", ",", "--date-format", "%m/%d/%y", "--delimiter", ":", "--encoding", "cp1251"]
        content = "id:x:d:s\n1:1.234:01/02/24:Москва\n2:1,234:-:-\n".encode("cp1251")
        self.assertEqual(
            self.load("id:int,x:double,d:date,s", content, *options, "--null", "-"),
            [{"id": 1, "x": 1234, "d": "2024-01-02", "s": "Москва"}, {"id": 2, "x": 1.234, "d": None, "s": None}],
        )
        rows = self.load("id:int,t:timestamp", "id,t\n1,45322.354166667\n", "--date-format", "excel")
        self.assertEqual(rows[0]["t"], "2024-01-31 08:30:00")

    def test_a_later_row_decides_for_earlier_ones(self):
        rows = self.load("id:int,x:double,y:double", 'id,x,y\n1.000,1.234,"2,500"\n2,"0,5",1.234.567\n')
        self.assertEqual(rows, [{"id": 2, "x": 0.5, "y": 1234567}, {"id": 1000, "x": 1234, "y": 2.5}])

    def test_a_value_that_would_change_is_rejected(self):
        group = self.create("id:int,i:bigint,f:float,m:decimal(5,2),d:date,t:timestamp,b:boolean,a:array<int>")
        cases = {
            "id": ["", "1.5", "007", "2147483648", "abc"],
            "i": ["1.23457E+15", "9223372036854775808", "12%", "1e999999"],
            "f": ["16777217", "1e39", "0x10"],
            "m": ["0.125", "1000"],
            "d": ["2023-02-29", "2024-01-01 08:00", "45322", "2024-13-01"],
            "t": ["2024-01-01 00:00:00.0000001", "2024-01-01 08:00 EST", "2024-01-01 25:00"],
            "b": ["2"],
            "a": ["[1.5]", "[1", "1"],
        }
        for column, values in cases.items():
            for value in values:
                content = f"i,id\n1,1\n\n2,{value}\n" if column == "id" else f"id,{column}\n1,\n\n2,{value}\n"
                self.rejects(group, content, f"row 4, column `{column}`", value.strip("[]"))
        self.assertEqual(self.json("fg", "commits", group), [])

    def test_a_broken_table_is_rejected(self):
        group = self.create("id:int,price:double,note")
        self.rejects(group, "id,price,note\n1,2,a\n2,1,5,\n", "row 3", "4 cells")
        self.rejects(group, 'id,price,note\n1,2,"a\nb"\n2,1\n', "row 3 (line 4), column `note`")
        self.rejects(group, 'id,price,note\n1,2,"a\n2,3,b\n', "row 2, column `note`", "quote")
        self.rejects(group, "Report\nid,prize\n1,2\n", "row 2, column `prize`", "did you mean `price`")
        self.rejects(group, "id,price,Price\n1,2,3\n", "column `price`", "twice")
        self.rejects(group, ",id\n0,1\n", "row 2", "index=False")
        self.rejects(group, "price\n1\n", "column `id`")
        self.rejects(group, "1,2,a\n", "header")
        self.rejects(group, "note,id\na,1\nTotal:,5\n", "row 3", "--keep-totals")
        self.rejects(group, b"ARROW1\0\0", "as Parquet")
        self.rejects(group, "", "empty")
        self.rejects(group, b"PK\x03\x04", "save the table as CSV")
        self.rejects(group, ("id,note\n" + "1,€€€\n" * 20_000).encode() + b"2,\xe9\n", "row 20002", "UTF-8")
        self.rejects(group, b"PAR1 cut off", "not a valid Parquet", name="in.parquet")

    def test_totals_are_rejected_and_names_that_start_like_them_are_not(self):
        def table(*rows):
            return "name,n,id\n" + "".join(f"{row},{key}\n" for key, row in enumerate(rows, 1))

        features = "id:int,name,n:int"
        group, shops = self.create(features), ["a,1", "b,1", "Total,9"] * 5
        self.rejects(group, table("Sum,7", "a,1", "b,2", "c,4"), "row 2", "total")
        self.rejects(group, table("a,1", "b,2", "Total Q1,3", "c,4"), "row 4", "total")
        self.rejects(group, table(*shops, "Total,55"), "row 17", "total")
        for rows in [("a,5", "b,5", "Total Recall,7"), ("a,1", "b,1", "Total,2", *shops)]:
            self.assertEqual(len(self.load(features, table(*rows))), len(rows))

    @through_server
    def test_guesses_are_reported(self):
        group = self.create("id:int,x:int,s,other")
        result = self.run_hops("fg", "insert", group, stdin="Title\nid,x,s\n1,NA,NA\n")
        for text in ["text above it was skipped", "--null 'NA'"]:
            self.assertIn(text, result.stderr)
        self.assertEqual(self.rows(group), [{"id": 1, "x": None, "s": "NA", "other": None}])

    def test_json_is_as_strict_as_csv(self):
        features = "id:int,m:decimal(38,20),t:timestamp,s,p:struct<a:int,b:array<date>>"
        lines = '{"id":1,"m":0.10000000000000000001}\r\n\n{"t":1706689800000,"ID":2.0,"s":"\\ud83d\\ude00","p":{"a":1}}'
        group = self.create(features)
        self.hops("fg", "insert", group, "--file", self.write("in.jsonl", lines.encode("utf-8-sig")))
        second = {"id": 2, "m": None, "t": "2024-01-31 08:30:00", "s": "😀", "p": {"a": 1, "b": None}}
        self.assertEqual(self.rows(group)[1], second)
        self.assertIn("0.10000000000000000001", self.hops("fg", "preview", group))
        bad = ['"id":1.5', '"id":true', '"id":1,"id":2', '"s":[1]', '"p":{"c":1}', '"p":{"a":0.5}', '"t":5', '"s":x']
        for members in bad:
            self.rejects(
                group, f'[{{"id":3}},{{{members}}}]', f"row 2, column `{members.split(chr(34))[1]}`", name="in.json"
            )
        for content in ['[{"id":3}', '{"id":3}{"id"', '[{"id":3} {"id":4}]', "[[1]]", '{"id":3} x']:
            self.rejects(group, content, "invalid JSON", name="in.json")
        self.assertEqual(self.insert(group, [])["rows"], 0)

    def test_parquet_is_converted_only_without_loss(self):
        def parquet(**columns):
            sink = pa.BufferOutputStream()
            pq.write_table(pa.table({"id": [1, 2]} | columns), sink)
            return sink.getvalue().to_pybytes()

        features = "id:int,i:int,f:float,m:decimal(5,2),t:timestamp,e:array<float>"
        group = self.create(features)
        for column, values in [
            ("i", [1.0, 1.5]),
            ("i", [1, 2**40]),
            ("i", ["1", "007"]),
            ("f", [1.0, 1e300]),
            ("m", [decimal.Decimal("1.000"), decimal.Decimal("1.234")]),
            ("t", pa.array([0, 1], pa.timestamp("ns"))),
            ("e", [[1.0], [1e300]]),
        ]:
            self.rejects(group, parquet(**{column: values}), f"row 2, column `{column}`", name="in.parquet")
        zoned = datetime.datetime.fromisoformat("2024-01-31T09:30+01:00")
        expected = {"id": 1, "i": 3, "f": 0.1, "m": 0.1, "t": "2024-01-31 08:30:00", "e": [0.1]}
        for missing in [None, float("nan")]:
            content = parquet(I=[3.0, missing], f=[0.1, 1], m=[0.1, 2], t=[zoned, None], e=[[0.1], None])
            rows = self.load(features, content, name="data")
            self.assertEqual((rows[0], rows[1]["i"]), (expected, None))

    def test_our_own_output_reads_back_unchanged(self):
        features = (
            "id:int,s,f:float,d:double,m:decimal(38,20),b:binary,t:timestamp,a:array<string>,e:array<double>,"
            "p:struct<x:decimal(30,25),y:binary,z:timestamp,w:array<float>>"
        )
        generator = random.Random(7)
        pieces = [*"=+-@'\",;\t\r\n %\\\0\x0b#é😀", "NA", "007", "%41", "null"]

        def text():
            return "".join(generator.choices(pieces, k=generator.randrange(4)))

        def number():
            return generator.choice([1.234, "NaN", "-Infinity", 1e22, 123456789.0, generator.random() * 1e-7, None])

        exact = {"x": "0.1000000000000000000000001", "y": "\\xFF", "z": "0001-01-01 00:00:00.000001"}
        rows = [
            {"id": key, "s": text(), "f": number(), "d": number(), "m": f"-{key}.00000000000000000001", "b": "-\\x00"}
            | {"t": "9999-12-31 23:59:59.5", "a": [text(), None], "e": [number()], "p": exact | {"w": [number()]}}
            for key in range(1500)
        ]
        rows.append({"id": 1500, "s": "x" * 3_000_000})
        source = self.create(features)
        self.insert(source, rows)
        expected = self.hops("fg", "preview", source, "--n", 9999, "--json")
        self.assertEqual(
            [(row["s"], row["a"]) for row in json.loads(expected)], [(row["s"], row.get("a")) for row in rows]
        )
        self.assertIn('"x":0.1000000000000000000000001,"y":"\\\\xFF"', expected)
        for name in ["out.csv", "out.json", "out.parquet"]:
            self.hops("fg", "preview", source, "--n", 9999, "--output", name)
            copy = self.create(features)
            self.hops("fg", "insert", copy, "--file", name)
            lines = self.hops("fg", "preview", copy, "--n", 9999, "--json").split("\n")
            for line, wanted in zip(lines, expected.split("\n"), strict=True):
                self.assertEqual(line, wanted, name)
