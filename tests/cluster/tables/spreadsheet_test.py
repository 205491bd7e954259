"""A CSV export comes back as the same items, also from a spreadsheet (docs/operations/import-export.md)."""

import csv
import io
import itertools
import json
import re
import subprocess
import unittest
from pathlib import Path
from typing import Any

from cluster import Cluster

TEXTS = ["", " ", "plain", "Москва", "007", "12.50", "1e5", "true", "FALSE", "+15550100", "'+1", "'", "=1+1",
         " =1", "@a", "-", "2024-01-02", "1/2", "12:30", "Mar 1", "SEPT2", "50%", "$5", "€5", "(5)", "#N/A",
         "a ", 'a "b", c;d',
         "a\nb", "a\r\nb\r", "\n", "a\tb", "a\0b", "\ufeffa", "base64:ZGFyaw==", 'json:{"S":"a"}', '{"S":"a"}', "id:S",
         "Total", "long" * 10_000]
NUMBERS = ["0", "-12.5", "12345678901", "123456789012", "0.1234567890123456789", "0.000000001", "9" * 38]
VALUES = [*({"S": text} for text in TEXTS), *({"N": number} for number in NUMBERS),
          *({"B": data} for data in ("", "+/8=", "1234", "AAAA" * 10_000)), {"BOOL": True}, {"BOOL": False},
          {"NULL": True}, {"L": []}, {"M": {}}, {"L": [{"M": {"S": {"S": "a\r\n"}}}, {"N": "1"}]},
          {"M": {"$binary": {"S": "a"}}}, {"SS": ["1", "a"]}, {"NS": ["1", "2"]}, {"BS": ["aGk="]}]
ITEMS = [*({"id": {"S": f"row-{number}"}, "value": value} for number, value in enumerate(VALUES)),
         *({"id": {"S": text}} for text in TEXTS[1:-1]),
         {"id": {"S": "names"},
          **{name: {"N": "1"} for name in ("a\nb", "a\r\nb", "=x", " a ", "ID", "id:S", "'", "1")}},
         {"id": {"S": "never expires"}, "ends": {"S": "1700000000"}}]
# What release 0.11.0 has written for QUOTED_ITEMS.
QUOTED_EXPORT = ('\ufeff"id","\'@note","a\nb","ends","n","on","raw"\r\n'
                 '"\'+1","",,"1700000000",-12.5,true,base64:aGk=\r\n'
                 '"007","\'\'=1","12",9999999999,,,\r\n"id","\'@note","a\nb","ends","n","on","raw"\r\n')
QUOTED_ITEMS = [
    {"id": "+1", "@note": "", "ends": "1700000000", "n": -12.5, "on": True, "raw": {"$binary": "aGk="}},
    {"id": "007", "@note": "'=1", "a\nb": "12", "ends": 9999999999},
    {"id": "id", "@note": "@note", "a\nb": "a\nb", "ends": "ends", "n": "n", "on": "on", "raw": "raw"}]
NAMES = (f"table-{number}" for number in itertools.count())
csv.field_size_limit(1 << 20)


def converted(cell: str) -> str:
    """Returns a cell as a spreadsheet saves it, or spoils it where one could."""
    if cell.lower() in ("true", "false"):
        return cell.upper()
    if re.fullmatch(r"[-+]?[\d.]+(e\d+)?", cell):
        return f"{float(cell):.11G}"
    if re.match(r"\s*[-+=@#$€(\d]|(?i:mar|sept) ?\d", cell):
        return "converted"
    return re.sub(r"[\0\t\r]", "", cell.strip("\n"))


def saved_again(text: str, **dialect: Any) -> str:
    saved = io.StringIO()
    rows = csv.reader(io.StringIO(text.removeprefix("\ufeff"), newline=""))
    csv.writer(saved, **dialect).writerows(map(converted, row) for row in rows)
    return saved.getvalue()


class SpreadsheetTest(unittest.TestCase):
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, replicas=1, partitions=2))

    def load(self, text: str, *options: str) -> tuple[str, subprocess.CompletedProcess[str]]:
        table, path = next(NAMES), Path(self.cluster.directory, "input")
        path.write_bytes(text.encode())
        self.cluster.ringctl("table", "create", table, "--key", "id", "--expiry", "ends")
        return table, self.cluster.ringctl("import", table, str(path), *options, check=False)

    def export(self, table: str, *options: str) -> str:
        path = Path(self.cluster.directory, "export.csv")
        self.cluster.ringctl("export", table, str(path), *options)
        return path.read_bytes().decode()

    def test_every_value_returns_however_the_file_is_saved(self) -> None:
        text = self.export(self.load("".join(json.dumps(item) + "\n" for item in ITEMS))[0])
        for name, saved in {"untouched": text, "plain": saved_again(text),
                            "semicolons and a mark": "\ufeff" + saved_again(text, delimiter=";"),
                            "the mark as text": saved_again(text).replace("id:S", '"\ufeff""id:S"""', 1),
                            "tabs": saved_again(text, delimiter="\t", lineterminator="\n"),
                            "all quoted": "\ufeff" + saved_again(text, quoting=csv.QUOTE_ALL)}.items():
            with self.subTest(name):
                table, result = self.load(saved)
                self.assertEqual((result.returncode, result.stderr), (0, ""))
                self.assertCountEqual(map(json.loads, self.export(table, "--dynamodb-json").split("\n")[:-1]), ITEMS)

    def test_an_export_has_a_column_for_each_type_and_no_formula(self) -> None:
        table, _ = self.load('{"id": "=1+1", "debt": -5, "@note": [1, "a"]}\n{"id": "b", "debt": "none"}\n')
        header, *rows = self.export(table).splitlines()
        self.assertEqual(header, '\ufeff"id:S","\'@note:L","debt:S","debt:N"')
        self.assertCountEqual(rows, ['"\'=1+1","[1,""a""]",,-5', '"b",,"none",'])

    def test_edited_cells_keep_the_types_of_their_columns(self) -> None:
        table, result = self.load("Prices;;;\n\nID:s;price:N;on:BOOL;note\n'007;12.50;TRUE;12\n;;;\n+1;'5;false;\n")
        self.assertIn("the column 'note' has no type", result.stderr)
        self.assertCountEqual(self.cluster.exported(table), [{"id": "007", "price": 12.5, "on": True, "note": "12"},
                                                             {"id": "+1", "price": 5, "on": False}])

    def test_spaces_and_a_row_of_totals_that_were_added_get_warnings(self) -> None:
        _, result = self.load("id:S,city:S,n:N\na, Bern,1\nTotal,,1\n")
        self.assertRegex(result.stderr, ":2: .*spaces.*\n.*:3: .*totals")

    def test_a_cell_that_a_spreadsheet_has_spoiled_is_named_with_its_cure(self) -> None:
        for row, message in (("a;12,5;;", "column n: .*decimal point"), ("a;1.23457E+11;;", "column n: .*rounded"),
                             ("a;;WAHR;", "column on: .*true or false"), ("a;1;;x", "column n: .*two types"),
                             ('a;;;"json:{""S"":""cut"', "column n: .*cut it off")):
            table, result = self.load(f"id:S;n:N;on:BOOL;n:S\n{row}\n")
            self.assertRegex(result.stderr, ":2: " + message)
            self.assertEqual((result.returncode, self.cluster.exported(table)), (1, []))

    def test_joined_exports_must_have_the_same_columns(self) -> None:
        table, result = self.load('\ufeff"id:S","n:N"\r\n"a",1\r\n\ufeff"id:S","n:N"\r\n"b",2\r\n'
                                  '\ufeff"id:S","m:N"\r\n"c",3\r\n')
        self.assertIn("other columns begins at line 5", result.stderr)
        self.assertCountEqual(self.cluster.exported(table), [{"id": "a", "n": 1}, {"id": "b", "n": 2}])

    def test_an_export_of_release_0_11_is_read_exactly(self) -> None:
        table, result = self.load(QUOTED_EXPORT)
        self.assertEqual(result.stderr, "")
        self.assertCountEqual(self.cluster.exported(table), QUOTED_ITEMS)
        table, _ = self.load('\ufeff"id","n","on","zip"\r\n"a",12.50,TRUE,007\r\n')
        self.assertEqual(self.cluster.exported(table), [{"id": "a", "n": 12.5, "on": True, "zip": "007"}])

    def test_an_apostrophe_in_a_file_without_types_is_ambiguous(self) -> None:
        text = "id,raw\n'+15550100,base64:ZGFyaw==\n"
        table, result = self.load(text)
        self.assertRegex(result.stderr, ":2: column id: its leading apostrophe.* id:S.*--type id:S")
        self.assertEqual((result.returncode, self.cluster.exported(table)), (1, []))
        table, result = self.load(text, "--type", "id:S")
        self.assertIn("`--type raw:B` decodes it", result.stderr)
        self.assertEqual([item["id"] for item in self.cluster.exported(table)], ["'+15550100"])
