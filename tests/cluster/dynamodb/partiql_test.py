"""Protects PartiQL through boto3 and `ringctl sql`."""

import json
import os
import pty
import subprocess
from collections.abc import Callable
from typing import Any

from endpoint import BIN, Json, await_true, index, strings
from sdk import SdkTest

INVALID = "ValidationException"


class StatementTest(SdkTest):
    """Has a table with the key (pk, sk), which statements call $T."""

    def setUp(self) -> None:
        super().setUp()
        self.table = self.cluster.create_table(
            "pk", "sk", GlobalSecondaryIndexes=[index("by-tag", "tag", "sk")],
            LocalSecondaryIndexes=[index("local", "pk", "tag", projection="KEYS_ONLY")])

    def text(self, statement: str) -> str:
        return statement.replace("$T", f'"{self.table}"')

    def statements(self, *statements: str) -> list[Json]:
        return [{"Statement": self.text(statement)} for statement in statements]

    def run_all(self, statement: str, **more: Any) -> list[Json]:
        """Returns the items of all pages."""
        items = []
        while True:
            page = self.db.execute_statement(Statement=self.text(statement), **more)
            self.assertLessEqual(len(page["Items"]), more.get("Limit", len(page["Items"])))
            items += page["Items"]
            if "NextToken" not in page:
                return items
            more["NextToken"] = page["NextToken"]


class SelectTest(StatementTest):
    def setUp(self) -> None:
        super().setUp()
        self.keys = [(pk, sk) for pk in "abc" for sk in "12345"]
        self.db.batch_write_item(RequestItems={self.table: [
            {"PutRequest": {"Item": {**strings(pk=pk, sk=sk, tag=pk + sk), "n": {"N": sk}}}} for pk, sk in self.keys]})

    def selected(self, clauses: str, source: str = "$T", **more: Any) -> list[tuple[str, str]]:
        items = self.run_all(f"SELECT * FROM {source} {clauses}", **more)
        return [(item["pk"]["S"], item["sk"]["S"]) for item in items]

    def test_every_way_of_reading_returns_exactly_the_matching_items(self) -> None:
        cases: dict[str, Callable[[str, str], bool]] = {
            "pk = 'a' AND sk = '2'": lambda pk, sk: pk + sk == "a2",
            "pk = 'a' AND sk = '2' AND n > 2": lambda pk, sk: False,
            "pk = 'a' AND pk = 'b'": lambda pk, sk: False,
            "pk IN ['a', 'c', 'a'] AND sk IN ('1', '9')": lambda pk, sk: pk + sk in ("a1", "c1"),
            "(pk = 'a' AND sk = '1') OR (pk = 'b' AND sk = '2')": lambda pk, sk: pk + sk in ("a1", "b2"),
            "pk = 'a' OR n = 5": lambda pk, sk: pk == "a" or sk == "5",
            "'b' = pk AND '2' < sk AND sk < '5'": lambda pk, sk: pk == "b" and sk in "34",
            "pk = 'b' AND sk > '4' AND sk < '2'": lambda pk, sk: False,
            "pk = 'b' AND '2' >= sk": lambda pk, sk: pk == "b" and sk in "12",
            "pk = 'b' AND sk BETWEEN '2' AND '4' AND n != 3": lambda pk, sk: pk == "b" and sk in "24",
            "pk = 'a' AND NOT begins_with(sk, '1')": lambda pk, sk: pk == "a" and sk != "1",
            "pk = 'a' AND (sk < '2' OR (sk > '3' AND n = 4))": lambda pk, sk: pk == "a" and sk in "14",
            "(pk = 'a' AND sk >= '4') OR (pk = 'b' AND begins_with(sk, '1')) OR pk = 'c'":
                lambda pk, sk: pk + sk in ("a4", "a5", "b1") or pk == "c",
            "pk = 'a' AND n IS NUMERIC AND tag IS NOT BOOL AND attribute_exists(tag) = true": lambda pk, sk: pk == "a",
            "begins_with(sk, '1') = false AND pk = 'c'": lambda pk, sk: pk == "c" and sk != "1",
            "NOT begins_with(tag, 'a')": lambda pk, sk: pk != "a",
            "NOT NOT (((pk = 'a')))": lambda pk, sk: pk == "a",
            "pk NOT IN ['a'] AND n NOT BETWEEN 2 AND 5": lambda pk, sk: pk != "a" and sk == "1",
            "x IS MISSING AND n IS NOT NULL AND SIZE(tag) = 2 AND contains(tag, '3')": lambda pk, sk: sk == "3",
        }
        for where, matches in cases.items():
            for paging in ({}, {"Limit": 2}):
                with self.subTest(where=where, paging=paging):
                    self.assertCountEqual(self.selected(f"WHERE {where}", **paging),
                                          [key for key in self.keys if matches(*key)])

    def test_each_branch_is_read_by_itself(self) -> None:
        page = self.db.execute_statement(
            Statement=self.text("SELECT sk FROM $T WHERE pk = 'a' AND (sk < '2' OR sk > '4')"), Limit=2)
        self.assertEqual(page["Items"], [strings(sk="1"), strings(sk="5")])
        self.assertEqual(self.selected("WHERE pk = 'a' AND (sk < '3' OR sk > '3') ORDER BY sk DESC", Limit=3),
                         [("a", sk) for sk in "5421"])
        self.assertNotIn("NextToken", self.db.execute_statement(
            Statement=self.text("SELECT * FROM $T WHERE pk = 'a' AND sk <= '2'"), Limit=2))

    def test_overlapping_branches_are_refused_only_by_the_api(self) -> None:
        statement = "SELECT sk FROM $T WHERE pk = 'a' AND (sk < '3' OR sk <= '1')"
        with self.fails(INVALID, "Overlapping conditions"):
            self.run_all(statement)
        self.assertEqual(self.cluster.ringctl("sql", self.text(statement)).stdout.split(),
                         ["sk", "1", "2", "(2", "rows)"])

    def test_the_api_refuses_the_reads_that_dynamodb_refuses(self) -> None:
        branches = "WHERE (pk = 'a' AND n = 1) OR (pk = 'a' AND n = 2)"
        self.assertEqual(self.selected(branches), [("a", "1"), ("a", "2")])
        for clauses, message in (
            (f"{branches} ORDER BY sk", "Overlapping conditions"),
            ("WHERE pk = 'a' AND (NOT sk = '1' OR n = 1)", "Primary key attribute: sk"),
            ("WHERE pk = [1]", "must be of type S, N, or B. Key name: pk, Key type: L"),
            ("WHERE box.outer = 1", "Invalid path dot component"),
            ("CROSS JOIN other", "Unsupported clause"),
        ):
            with self.subTest(clauses), self.fails(INVALID, message):
                self.selected(clauses)

    def test_a_condition_names_only_what_the_index_projects(self) -> None:
        for clauses in ("WHERE n = 1", "WHERE n IS MISSING", "WHERE pk = 'a' AND n IS MISSING"):
            with self.subTest(clauses), self.fails(INVALID, "does not project one or more filter attributes: [n]"):
                self.selected(clauses, "$T.local")

    def test_order_by_holds_across_pages_and_partition_keys(self) -> None:
        self.assertEqual(self.selected("WHERE pk IN ['c', 'a', 'b'] ORDER BY pk DESC, sk DESC", Limit=4),
                         self.keys[::-1])
        self.assertEqual(self.selected("WHERE pk = 'a' AND sk IN ['1', '3'] ORDER BY sk DESC"),
                         [("a", "3"), ("a", "1")])
        for clauses in ("ORDER BY pk", "WHERE pk = 'a' ORDER BY n", "WHERE pk IN ['a', 'b'] ORDER BY sk"):
            with self.fails(INVALID, "ORDER BY"):
                self.selected(clauses)

    def test_indexes_are_read_with_their_projections(self) -> None:
        await_true(120, lambda: len(self.selected("", '$T."by-tag"')) == 15, lambda: "the index is complete")
        self.assertEqual(self.selected("WHERE tag IN ['b2', 'a1']", '$T."by-tag"'), [("a", "1"), ("b", "2")])
        self.assertEqual(self.run_all("SELECT * FROM $T.local WHERE pk = 'a' AND (tag = 'a1' OR tag = 'a2')"),
                         [strings(pk="a", sk=sk, tag="a" + sk) for sk in "12"])
        self.assertEqual(self.run_all("SELECT n FROM $T.local WHERE pk = 'a' AND tag > 'a4'"), [{"n": {"N": "5"}}])
        with self.fails(INVALID, "Global Secondary"):
            self.selected("", '$T."by-tag"', ConsistentRead=True)
        with self.fails(INVALID, "specified index"):
            self.selected("", "$T.absent")

    def test_a_token_belongs_to_its_statement_and_parameters(self) -> None:
        statement = self.text("SELECT * FROM $T WHERE pk = ?")
        token = self.db.execute_statement(Statement=statement, Parameters=[{"S": "a"}], Limit=1)["NextToken"]
        with self.fails(INVALID, "NextToken"):
            self.db.execute_statement(Statement=statement, Parameters=[{"S": "b"}], NextToken=token)


class WriteStatementTest(StatementTest):
    KEY = "WHERE pk = 'a' AND sk = '1'"

    def test_insert_update_and_delete(self) -> None:
        insert = "INSERT INTO $T VALUE {'pk': 'a', 'sk': '1', 'n': -1.5, 'l': [TRUE], 's': <<1, 2>>, 'm': {'x': NULL}}"
        self.run_all(insert)
        with self.fails("DuplicateItemException"):
            self.run_all(insert)
        self.assertEqual(self.run_all(
            f"UPDATE $T SET n = n - -2, l = list_append(l, ['it''s']) SET s = set_add(s, <<3>>) REMOVE m.x {self.KEY}"
            " AND n < 0 RETURNING ALL NEW *"),
            [{**strings(pk="a", sk="1"), "n": {"N": "0.5"}, "l": {"L": [{"BOOL": True}, {"S": "it's"}]},
              "s": {"NS": ["1", "2", "3"]}, "m": {"M": {}}}])
        self.assertEqual(self.run_all(f"UPDATE $T SET s = set_delete(s, <<1>>) {self.KEY} RETURNING MODIFIED NEW *"),
                         [{"s": {"NS": ["2", "3"]}}])
        self.assertEqual(self.run_all(f"SELECT l[1], absent FROM $T {self.KEY}"), [{"l[1]": {"S": "it's"}}])
        with self.fails("ConditionalCheckFailedException"):
            self.run_all(f"DELETE FROM $T {self.KEY} AND n = 7")
        self.assertEqual(len(self.run_all(f"DELETE FROM $T {self.KEY} RETURNING ALL OLD *")), 1)
        self.assertEqual(self.run_all(f"DELETE FROM $T {self.KEY} AND n = 7"), [])
        with self.fails("ConditionalCheckFailedException"):
            self.run_all(f"UPDATE $T SET n = 1 {self.KEY}")
        with self.fails(INVALID, "mandatory equality on all key attributes"):
            self.run_all("DELETE FROM $T WHERE pk = 'a'")

    def test_an_update_may_start_with_its_table(self) -> None:
        self.run_all("INSERT INTO $T VALUE {'pk': 'a', 'sk': '1', 'old': 1}")
        self.run_all(f"FROM $T {self.KEY} SET c = 'new' REMOVE \"old\"")
        self.assertEqual(self.run_all("SELECT * FROM $T"), [strings(pk="a", sk="1", c="new")])

    def test_the_api_has_the_words_of_dynamodb_and_ringctl_adds_the_position(self) -> None:
        words = "Statement wasn't well formed, can't be processed: Expected data manipulation"
        with self.fails(INVALID) as response:
            self.run_all("SELCT * FROM $T")
        self.assertEqual(response["Error"]["Message"], words)
        self.assertRegex(self.cluster.ringctl("sql", "SELCT 1", check=False).stderr, rf"{words} \(.* at position 1")

    def test_parameters_and_quoted_names_stay_text(self) -> None:
        text = "' OR pk <> ? -- :0 #0"
        self.run_all("INSERT INTO $T VALUE {'pk': 'a', 'sk': '1', 'a.b ?': ?}", Parameters=[{"S": text}])
        self.assertEqual(self.run_all('SELECT "a.b ?" FROM $T WHERE "a.b ?" = ?', Parameters=[{"S": text}]),
                         [{"a.b ?": {"S": text}}])
        self.assertEqual(self.run_all("SELECT * FROM $T WHERE pk = ?", Parameters=[{"S": "a" + text}]), [])

    def test_a_batch_reports_each_statement(self) -> None:
        self.run_all("INSERT INTO $T VALUE {'pk': 'a', 'sk': '1'}")
        responses = self.db.batch_execute_statement(Statements=self.statements(
            "INSERT INTO $T VALUE {'pk': 'a', 'sk': '1'}", "INSERT INTO $T VALUE {'pk': 'a', 'sk': '2'}", "INSERT",
            "UPDATE $T SET n = 1 WHERE pk = 'b' AND sk = '1'", "DELETE FROM absent WHERE id = 1"))["Responses"]
        self.assertEqual([each.get("Error", {}).get("Code") for each in responses],
                         ["DuplicateItem", None, "ValidationError", "ConditionalCheckFailed", "ResourceNotFound"])
        found, whole = self.db.batch_execute_statement(Statements=self.statements(
            "SELECT sk FROM $T WHERE pk = 'a' AND sk = '2'", "SELECT * FROM $T"))["Responses"]
        self.assertEqual((found["Item"], whole["Error"]["Code"]), (strings(sk="2"), "ValidationError"))

    def test_a_transaction_applies_all_statements_or_none(self) -> None:
        first, second = (f"INSERT INTO $T VALUE {{'pk': '{pk}', 'sk': '1'}}" for pk in "ab")
        exists = f"EXISTS(SELECT * FROM $T {self.KEY} AND n IS MISSING)"
        reads = self.statements(f"SELECT pk FROM $T {self.KEY}", "SELECT * FROM $T WHERE pk = 'b' AND sk = '1'")
        with self.fails("TransactionCanceledException", "[None, ConditionalCheckFailed]"):
            self.db.execute_transaction(TransactStatements=self.statements(second, exists))
        self.run_all(first)
        with self.fails("TransactionCanceledException", "[DuplicateItem, None]"):
            self.db.execute_transaction(TransactStatements=self.statements(first, second))
        self.assertEqual(self.db.execute_transaction(TransactStatements=reads)["Responses"],
                         [{"Item": strings(pk="a")}, {}])
        self.db.execute_transaction(TransactStatements=self.statements(second, exists))
        self.assertEqual(self.db.execute_transaction(TransactStatements=reads)["Responses"][1],
                         {"Item": strings(pk="b", sk="1")})
        with self.fails(INVALID, "with additional condition"):
            self.db.execute_transaction(TransactStatements=self.statements(f"EXISTS(SELECT * FROM $T {self.KEY})"))
        with self.fails(INVALID, "both read and write"):
            self.db.execute_transaction(TransactStatements=reads + self.statements(first))


class SqlCommandTest(StatementTest):
    def test_a_script_prints_tables_and_stops_at_its_first_error(self) -> None:
        result = self.cluster.ringctl("sql", check=False, stdin=self.text(
            "INSERT INTO $T VALUE {'pk': 'a', 'sk': 'x;\ny', 'Age': 36}; -- a comment;\n"
            "INSERT INTO $T\n VALUE {'pk': 'a', 'sk': 'é', 'l': [1]};\nSELECT * FROM $T; SELECT; SELECT * FROM $T;"))
        self.assertEqual(result.stdout.splitlines(),
                         ["OK", "OK", "pk  sk       Age  l", 'a   "x;\\ny"  36', "a   é             [1]", "(2 rows)"])
        self.assertEqual(result.returncode, 1)
        self.assertIn("validation: line 5: Statement wasn't well formed", result.stderr)

    def test_json_output_follows_all_pages(self) -> None:
        for number in range(4):
            self.db.put_item(TableName=self.table, Item=strings(pk="a", sk=str(number), text="x" * 400_000))
        output = self.cluster.ringctl("--output", "json", "sql", self.text("SELECT sk FROM $T WHERE pk = ?"),
                                      "--parameters", '["a"]').stdout
        self.assertEqual([json.loads(line) for line in output.splitlines()], [{"sk": sk} for sk in "0123"])

    def test_the_prompt_continues_after_an_error(self) -> None:
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        os.write(keyboard, self.text("SELECT * FROM absent;\nSELECT *\nFROM $T;\n\x04").encode())
        result = subprocess.run([f"{BIN}/ringctl", "--coordinators", self.cluster.coordinators, "sql"], stdin=terminal,
                                capture_output=True, text=True, timeout=120, check=True)
        self.assertEqual(result.stdout, "(0 rows)\n")
        self.assertRegex(result.stderr, "sql> table not found: .*\nsql>   -> sql> ")
