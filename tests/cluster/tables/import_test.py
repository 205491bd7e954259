"""Protects the formats of `ringctl import` and `export` (docs/operations/import-export.md)."""

import gzip
import itertools
import json
import os
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from cluster import Cluster

ITEMS = [{"id": "kettle", "price": 24.5}, {"id": "teapot", "price": 9}]
TYPED = [{"id": {"S": item["id"]}, "price": {"N": str(item["price"])}} for item in ITEMS]
TEXTS = [{**item, "price": str(item["price"])} for item in ITEMS]
NUMBERS = itertools.count()


def lines(records: list[Any]) -> bytes:
    return "".join(json.dumps(record) + "\r\n" for record in records).encode()


def indented(document: Any) -> bytes:
    return json.dumps(document, indent=4).encode()


def zstandard(content: bytes) -> bytes:
    """Returns a frame with one uncompressed block of less than 256 bytes."""
    return b"\x28\xb5\x2f\xfd\x20" + bytes([len(content)]) + (len(content) << 3 | 1).to_bytes(3, "little") + content


EXPORT = lines([{"Item": item} for item in TYPED])
REQUESTS = {"shop": [{"PutRequest": {"Item": item}} for item in TYPED]}
FILES = {
    "export": (EXPORT, ITEMS),
    "gzip in two members": (gzip.compress(EXPORT[:30]) + gzip.compress(EXPORT[30:]), ITEMS),
    "zstandard": (zstandard(EXPORT), ITEMS),
    "scan": (indented({"Items": TYPED, "Count": 2, "ConsumedCapacity": None}), ITEMS),
    "scan in one line": (lines([{"Count": 2, "Items": TYPED}]), ITEMS),
    "batch": (indented(REQUESTS), ITEMS),
    "batch input": (indented({"RequestItems": REQUESTS}), ITEMS),
    "array": (json.dumps(ITEMS).encode(), ITEMS),
    "indented objects": (b"\n".join(map(indented, ITEMS)), ITEMS),
    "pipeline": (b'{"id":{"s":"a"},"sizes":{"l":[{"n":"1"},{"bOOL":true}]}}', [{"id": "a", "sizes": [1, True]}]),
    "byte order mark": (b"\xef\xbb\xbf" + lines(ITEMS), ITEMS),
    "csv": (b'"id","price"\r\n"kettle","24.5"\r\n\r\n,\r\nteapot,9', TEXTS),
    "tabs": (b"price\tid\n24.5\tkettle\n9\tteapot\n", TEXTS),
    "Excel": (b'sep=;\r\nid;note;none\r\nk\xc3\xbcche;"a ""b"";\nc";\r\n', [{"id": "küche", "note": 'a "b";\nc'}]),
    "an item that resembles an envelope": (b'{"Items":[{"a":1}],"id":"a"}', [{"id": "a", "Items": [{"a": 1}]}]),
    "empty": (b"", []),
    "compressed and empty": (gzip.compress(b""), []),
    "pzstd": (b"\x50\x2a\x4d\x18\x04\0\0\0size" + zstandard(EXPORT), ITEMS),
    "old Mac line ends": (b"id,price\rkettle,24.5\rteapot,9\r", TEXTS),
    "a carriage return in a cell": (b'id,note\r\na,"b\rc"\r\n', [{"id": "a", "note": "b\rc"}]),
    "concatenated": (b"\xef\xbb\xbfid,price\nkettle,24.5\n\xef\xbb\xbfid,price\nteapot,9\n", TEXTS),
    "a title": (b"Prices,\n\nid,price\nkettle,24.5\nteapot,9\n", TEXTS),
    "a title with a comma": (b"Prices, May\r\n\r\nid,price\r\nkettle,24.5\r\nteapot,9\r\n", TEXTS),
    "pandas": (b",id,price\n0,kettle,24.5\n1,teapot,9\n", TEXTS),
    "an apostrophe of another program": (b'"id (S)"\n"\'+1"\n', [{"id": "'+1"}]),
    "a line break in the header": (b'id,"net\nprice"\nkettle,9\n', [{"id": "kettle", "net\nprice": "9"}]),
    "a key in capitals": (b"ID,price\nkettle,24.5\nteapot,9\n", TEXTS),
    "padded": (b'price, id\n24.5, kettle \n9, "teapot"\n', TEXTS),
    "typed header": (b'"id (S)","n (N)","m (M)","s (SS)"\na,1.5,"{""b"":{""N"":""2""}}","[""x""]"\n',
                     [{"id": "a", "n": 1.5, "m": {"b": 2}, "s": {"$stringSet": ["x"]}}]),
    "Workbench": (indented({"ModelName": "shop", "DataModel": [
        {"TableName": "shop", "TableData": TYPED[:1], "TableFacets": [{"TableData": TYPED[1:]}]}]}), ITEMS),
    "Workbench with loose maps": (indented({"DataModel": [{"TableName": "shop", "TableData": [
        {"id": {"S": "a"}, "plain": {"M": {"on": True}}, "twice": {"M": {"M": {"size": {"N": "2"}}}}}]}]}),
        [{"id": "a", "plain": {"on": True}, "twice": {"size": 2}}]),
    "Ion with CRLF": (b"$ion_1_0\r\n{Item:{id:'''a\r\nb\\\r\nc\rd\\r'''}}\r\n", [{"id": "a\nbc\nd\r"}]),
    "Ion": (gzip.compress(b'$ion_1_0 {Item:{id:"kettle",price:245d-1}}\n$ion_1_0 {Item:{id:"teapot",price:9.}}\n'),
            ITEMS),
    "Ion with a comment and symbols": (
        b'// shop\n$ion_symbol_table::{symbols: ["id"]} { Item: { $10: "kettle", price: 24.5 } }\n'
        b'$ion_symbol_table::{imports: $ion_symbol_table, symbols: ["price"]} {Item: {$10: "teapot", $11: 0x9}}',
        ITEMS),
    "objects on one line": (lines(ITEMS).replace(b"\n", b" "), ITEMS),
    "Ion of every type": (
        b"$ion_1_0\n{ Item: { // a comment\n id: '''a''' '''b''',\n 'a b': \"\\xfc\\ud83d\\ude00\\n\",\n"
        b" l: [true, null, {{aGk=}}, {}],\n s: $dynamodb_NS::[2., 1_0], } }",
        [{"id": "ab", "a b": "ü😀\n", "l": [True, None, {"$binary": "aGk="}, {}], "s": {"$numberSet": [2, 10]}}]),
}


class ImportTest(unittest.TestCase):
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, replicas=1, partitions=2))

    def table(self, key: str = "id") -> str:
        name = f"table-{next(NUMBERS)}"
        self.cluster.ringctl("table", "create", name, "--key", key)
        return name

    def file(self, content: bytes, name: str = "") -> str:
        path = f"{self.cluster.directory}/{name or next(NUMBERS)}"
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "wb") as file:
            file.write(content)
        return path

    def load(self, table: str, *words: str) -> subprocess.CompletedProcess[str]:
        return self.cluster.ringctl("import", table, *words, check=False)

    def items(self, table: str) -> list[Any]:
        return sorted(self.cluster.exported(table), key=lambda item: item["id"])

    def test_each_format_is_recognized_by_content(self) -> None:
        for name, (content, expected) in FILES.items():
            with self.subTest(name):
                table = self.table()
                self.cluster.ringctl("import", table, self.file(content))
                self.assertEqual(self.items(table), expected)

    def test_files_are_applied_in_order_and_an_incremental_export_deletes(self) -> None:
        table, changed = self.table(), {"id": {"S": "kettle"}, "price": {"N": "20"}}
        changes = [
            {"Metadata": {}, "Keys": {"id": changed["id"]}, "NewImage": changed},
            {"Metadata": {}, "Keys": {"id": {"S": "teapot"}}, "OldImage": TYPED[1]},
        ]
        self.assertIn("1 items deleted", self.load(table, self.file(EXPORT), self.file(lines(changes))).stdout)
        self.assertEqual(self.items(table), [{"id": "kettle", "price": 20}])

    def test_the_folder_of_an_export_must_be_complete(self) -> None:
        table = self.table()
        self.file(lines([{"dataFileS3Key": f"AWSDynamoDB/1/data/{name}"} for name in "ab"]), "one/manifest-files.json")
        self.file(b"{}", "one/manifest-summary.json")
        self.file(gzip.compress(lines([{"Item": TYPED[0]}])), "one/data/a")
        self.assertIn(
            "one/data/b: the export's manifest lists it", self.load(table, f"{self.cluster.directory}/one").stderr
        )
        self.file(gzip.compress(lines([{"Item": TYPED[1]}])), "one/data/b")
        self.cluster.ringctl("import", table, f"{self.cluster.directory}/one")
        self.assertEqual(self.items(table), ITEMS)

    def test_csv_columns_take_the_types_of_keys_and_options(self) -> None:
        table = self.table("id:N")
        result = self.load(table, self.file(b"id,zip,price\n1,007,2.5\n2,008,free\n"), "--type", "price:N")
        self.assertIn(":3: column price", result.stderr)
        self.assertEqual(self.items(table), [{"id": 1, "zip": "007", "price": 2.5}])

    def test_csv_cells_may_be_dynamodb_json(self) -> None:
        table, small = self.table(), '[{"S":"small"}]'
        cases: list[tuple[str, str, Any, str]] = [
            (small, "--type v:L", ["small"], ""), (small, "--notation dynamodb", ["small"], ""),
            (small, "--type v:L --notation plain", [{"S": "small"}], ""), (small, "", small, "looks like DynamoDB"),
            (small, "--type v:SS", {"$stringSet": ["small"]}, ""), (small, "--type v:S --notation dynamodb", small, ""),
            ('[{"B":"aGk="}]', "--type v:BS", {"$binarySet": ["aGk="]}, ""), ('{"N":"2"}', "--type v:N", 2, ""),
            ('{"a":{"L":[{"N":"2"}]}}', "--type v:M", {"a": [2]}, ""), ("[]", "", "[]", ""),
            ('{"M":{"a":{"N":"2"}}}', "--type v:M", {"a": 2}, ""), ('{"S":"a"}', "--type v:M", {"S": "a"}, ""),
            ('[{"S":"a"},1]', "--type v:L", [{"S": "a"}, 1], "only partly")]
        for cell, options, expected, warning in cases:
            with self.subTest(cell=cell, options=options):
                path = self.file(b'id,v\na,"%s"\n' % cell.replace('"', '""').encode())
                self.assertRegex(self.load(table, path, *options.split()).stderr, warning or r"\A\Z")
                self.assertEqual(self.items(table), [{"id": "a", "v": expected}])

    def test_a_folder_of_dynamodump_gives_the_items_of_one_table(self) -> None:
        table, other, dump = self.table(), self.table(), f"{self.cluster.directory}/dump"
        for name, pages in ((table, [TYPED[:1], TYPED[1:], []]), ("users", [[{"id": {"S": "ada"}}]])):
            self.file(indented({"Table": {"TableName": name, "KeySchema": []}}), f"dump/{name}/schema.json")
            for number, items in enumerate(pages, 1):
                more = {"LastEvaluatedKey": {}} if number < len(pages) else {}
                self.file(indented({"Items": items, **more}), f"dump/{name}/data/{number:04}.json")
        self.assertIn("name the folder of one", self.load(other, dump).stderr)
        for target, folder in ((table, dump), (other, f"{dump}/{table}")):
            result = self.load(target, folder)
            self.assertEqual((result.returncode, result.stderr, self.items(target)), (0, "", ITEMS))
        os.remove(f"{dump}/{table}/data/0003.json")
        self.assertIn("may have more items", self.load(table, dump).stderr)
        os.remove(f"{dump}/{table}/data/0001.json")
        self.assertIn("page 1 of the dump is missing", self.load(table, dump).stderr)

    def test_options_describe_csv_without_a_header(self) -> None:
        table, path = self.table(), self.file(b"Prices\nkettle ;24.5\nteapot;9\n")
        words = (path, "--skip-lines", "1", "--columns", "id,price", "--delimiter", ";")
        self.assertIn(":2: warning: the spaces around a value are kept", self.load(self.table(), *words).stderr)
        self.cluster.ringctl("import", table, *words, "--trim")
        self.assertEqual(self.items(table), TEXTS)

    def test_the_delimiter_of_csv_without_a_header_is_detected(self) -> None:
        table = self.table()
        self.cluster.ringctl("import", table, self.file(b"kettle;24.5\nteapot;9\n"), "--columns", "id,price")
        self.assertEqual(self.items(table), TEXTS)

    def test_a_short_row_and_a_mistyped_column_get_warnings(self) -> None:
        result = self.load(self.table(), self.file(b"id,price\nkettle,24.5\ntea"), "--type", "prize:N")
        self.assertRegex(result.stderr, r":1: warning: --type names the column 'prize'.*\n.*:3: warning: .*fewer cells")

    def test_a_type_for_json_gets_a_warning(self) -> None:
        self.assertIn("only to CSV", self.load(self.table(), self.file(lines(TEXTS)), "--type", "price:N").stderr)

    def test_a_repeated_key_gets_one_warning(self) -> None:
        path = self.file(b"id,day\na,1\nb,1\na,2\na,3\n")
        self.assertRegex(self.load(self.table(), path).stderr, r"\A.*:4: warning: .*same key as one at line 2.*\n\Z")
        self.assertEqual(self.load("by-day", path, "--create", "--key", "id", "--sort", "day").stderr, "")

    def test_a_broken_ion_record_spares_the_others(self) -> None:
        table = self.table()
        result = self.load(table, self.file(b'{Item:{id:"a"}}\n{Item:{id:"b}}\n{Item:{id:"c"}\n{Item:{id:"d"}}\n'),
                           self.file(b'$ion_1_0 {Record:{Keys:{id:"a"}}}\n'))
        self.assertRegex(result.stderr, r":2: malformed Ion.*\n.*:3: malformed Ion")
        self.assertEqual(self.items(table), [{"id": "d"}])

    def test_an_ion_value_without_a_type_breaks_only_its_record(self) -> None:
        table = self.table()
        values = ["'12'", "_1", "'true'", "{$10: 1}", "2024-01-01T10:00Z", "-0x1D"]
        line = "".join(f'{{ Item: {{id: "{number}", v: {value}}} }}' for number, value in enumerate(values))
        self.assertIn("5 broken lines", self.load(table, self.file(line.encode())).stderr)
        self.assertEqual(self.items(table), [{"id": "5", "v": -29}])

    def test_create_takes_the_types_of_the_keys_from_the_file(self) -> None:
        def create(table: str, key: str) -> subprocess.CompletedProcess[str]:
            return self.cluster.ringctl("import", table, "--create", "--key", key, "--sort", "price", check=False,
                                        stdin=lines(ITEMS).decode())
        self.assertEqual([create("created", "id").returncode for _ in range(2)], [0, 0])
        self.assertEqual(self.items("created"), ITEMS)
        self.assertIn("price:N", self.cluster.ringctl("table", "describe", "created").stdout)
        self.assertIn("no attribute 'name'; one has id, price", create("never", "name").stderr)
        self.assertNotIn("never", self.cluster.ringctl("table", "list").stdout)

    def test_mixed_notation_is_a_map_with_a_warning(self) -> None:
        table, path = self.table(), self.file(b'{"id":"a","price":{"N":"5"}}\n')
        for words, price, warns in (
            ((), {"N": "5"}, True),
            (("--notation", "dynamodb"), 5, False),
            (("--notation", "plain"), {"N": "5"}, False),
        ):
            result = self.load(table, path, *words)
            self.assertEqual((result.returncode, "--notation" in result.stderr), (0, warns))
            self.assertEqual(self.items(table), [{"id": "a", "price": price}])

    def test_an_unreadable_file_gets_one_message(self) -> None:
        table = self.table()
        for content, message in (
            (b"<items>\n<item/>\n</items>\n", "the format is not known"),
            (gzip.compress(EXPORT)[:-9], "truncated"),
            (json.dumps(ITEMS).encode()[:-1], "truncated"),
            (b'id\n"open\nquote\n', "unclosed quote"),
            (b'id,size\na,"5 inch\nb,6\nc,"7 inch\n', ":2: column 2 has text after its closing quote"),
            (b"id,a,a\n1,2,3\n", "two columns are named a"),
            (indented({**REQUESTS, "other": REQUESTS["shop"]}), "another table"),
            (gzip.compress(b'{"id":"' + b"x" * (64 << 20)), "exceeds the limit"),
            (b"id,price\n", "no items"),
            (b"[]", "no items"),
            (b"1,Ada\n2,Grace\n", "--columns"),
            (b"Prices,May\nid,price\na,1\n", "--skip-lines 1"),
            (b"b,2\nc,3\n\nid,price\na,1\n", "--skip-lines 3"),
            (b'{"id": "a", "price": NaN}', "NaN and Infinity"),
            (b"PK\x03\x04", "ZIP"),
            (indented({"DataModel": [{"TableName": "a"}, {"TableName": "b"}]}), '["a", "b"]'),
            (b'{"DataModel": [{"TableData": [{"id": {"S": "a"}} {"id": {"S": "b"}}]}]}', "not valid JSON"),
            (b'{"DataModel": [{"TableData": []}]}\n{"id": "a"}', "other text follows"),
            (b'$ion_1_0 {Item:{id:"a",at:2024-01-01T}}\n', "2024-01-01T is not a string or a number"),
            (b'$ion_1_0 {Item:{id:"a",l:' + b"[" * 100_000, "Nesting"),
        ):
            with self.subTest(message):
                result = self.load(table, self.file(content))
                self.assertEqual((result.returncode, len(result.stderr.splitlines())), (1, 2), result.stderr)
                self.assertIn(message, result.stderr)

    def test_an_export_in_dynamodb_format_is_read_back(self) -> None:
        table, copy, path = self.table(), self.table(), f"{self.cluster.directory}/export.json.gz"
        self.cluster.ringctl("import", table, self.file(EXPORT))
        self.cluster.ringctl("export", table, path, "--format", "dynamodb-export", "--eventual")
        with gzip.open(path) as file:
            self.assertCountEqual(map(json.loads, file), [{"Item": item} for item in TYPED])
        self.cluster.ringctl("import", copy, path)
        self.assertEqual(self.items(copy), ITEMS)

    def test_a_file_name_chooses_the_format_of_an_export(self) -> None:
        table, folder = self.table(), Path(self.cluster.directory)
        self.cluster.ringctl("put", table, '{"id": "a"}')
        as_csv, as_json = b'\xef\xbb\xbf"id:S"\r\n"a"\r\n', b'{"id":"a"}\n'
        for words, expected in (("a.csv", as_csv), ("A.CSV.GZ", as_csv), ("a.json.gz", as_json), ("a.bak", as_json),
                                ("a.csv --format json", as_json), ("a.txt --format csv", as_csv)):
            name, *options = words.split()
            self.cluster.ringctl("export", table, str(folder / name), *options)
            content = (folder / name).read_bytes()
            self.assertEqual(gzip.decompress(content) if name.lower().endswith(".gz") else content, expected, words)
        for name in ("a.xlsx", "a.json.zst"):
            refused = self.cluster.ringctl("export", table, str(folder / name), check=False)
            self.assertEqual((refused.returncode, "cannot write" in refused.stderr, (folder / name).exists()),
                             (1, True, False))

    def test_text_in_another_encoding_needs_its_name(self) -> None:
        for encoding, city in (("windows-1251", "Москва"), ("cp932", "東京"), ("windows-1252", "Köln"),
                               ("utf-16", "東京"), ("utf-16be", "Bern"), ("utf-16le", "Bern")):
            rows = [{"id": str(number), "city": "Bern"} for number in range(20_000)] + [{"id": "last", "city": city}]
            as_csv = "id,city\r\n" + "".join(f"{row['id']},{row['city']}\r\n" for row in rows)
            as_json = json.dumps(rows[-1], ensure_ascii=False)
            for text, line in ((as_csv, 20_002), (as_json, 1)) if city == "Москва" else ((as_json, 1),):
                with self.subTest(encoding=encoding, line=line):
                    table, path = self.table(), self.file(gzip.compress(text.encode(encoding)))
                    refused = self.load(table, path)
                    self.assertRegex(refused.stderr, f"{path}: line {line} is not UTF-8 text.*--encoding")
                    self.assertEqual((refused.returncode, self.items(table)), (1, []))
                    self.cluster.ringctl("import", table, path, "--encoding", encoding)
                    self.assertEqual(self.items(table)[-1], rows[-1])
        self.assertIn("no encoding 'klingon'", self.load(table, path, "--encoding", "klingon").stderr)
        self.assertIn("line 2 is not ascii", self.load(table, self.file(b"id\n\xfc\n"), "--encoding", "ascii").stderr)

    def test_the_last_record_of_a_key_wins_while_leadership_moves(self) -> None:
        with Cluster(partitions=2) as cluster, ThreadPoolExecutor() as pool:
            cluster.ringctl("table", "create", "versions", "--key", "id")
            records = [{"id": str(key), "version": version} for block in range(0, 2000, 100) for version in range(20)
                       for key in range(block, block + 100)]
            path = self.file(lines(records))
            importing = pool.submit(cluster.ringctl, "--timeout-ms", "60000", "import", "versions", path)
            for node in itertools.cycle(cluster.node_addresses):
                for row in cluster.partitions():
                    cluster.ringctl("partition", "transfer", row["partition"], "--to", str(cluster.node_id(node)),
                                    check=False)
                if importing.done():
                    break
            self.assertIn("40000 items written", importing.result().stdout)
            self.assertEqual([item["version"] for item in cluster.exported("versions")], [19] * 2000)
