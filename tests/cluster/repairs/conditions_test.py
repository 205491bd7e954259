"""A count or a bulk change never acts on an item that matches only because of a missing attribute or another type."""

import json
import operator
import os
import random
import re
from collections.abc import Callable
from typing import Any

from repairing import RepairTest

Item = dict[str, Any]
Truth = bool | None  # None is SQL's UNKNOWN
Condition = tuple[str, Callable[[Item], Truth]]

VALUES: list[Any] = [1, 2, "x", "xy", True, None, [1, "x"], {"k": 1}, {"k": "x"}, {}]
COMPARISONS = {"=": operator.eq, "<>": operator.ne, "<": operator.lt, ">=": operator.ge}
TYPES = {"STRING": str, "NUMERIC": int, "STRUCT": dict}
MISSING, NO_DOCUMENT = object(), object()


def statements_in(refusal: str) -> list[tuple[str, ...]]:
    """Returns the arguments of each statement that a refusal suggests."""
    found = re.findall(r"^  ((?:UPDATE|DELETE|SELECT) .*)(?:\n  --parameters '(.*)')?$", refusal, re.M)
    return [(text, "--parameters", parameters) if parameters else (text,) for text, parameters in found]


def resolve(item: Item, path: str) -> Any:
    value: Any = item
    for name in path.split("."):
        if not isinstance(value, dict):
            return MISSING if value is MISSING else NO_DOCUMENT
        value = value.get(name, MISSING)
    return value


def is_null(value: Any) -> bool:
    return value is None or value is MISSING or value is NO_DOCUMENT


def compare(sign: str, left: Any, right: Any) -> Truth:
    if is_null(left) or type(left) is not type(right) or (sign in ("<", ">=") and type(left) not in (int, str)):
        return None
    return bool(COMPARISONS[sign](left, right))


def negate(truth: Truth) -> Truth:
    return None if truth is None else not truth


def either(truths: list[Truth]) -> Truth:
    return True if True in truths else None if None in truths else False


def both(truths: list[Truth]) -> Truth:
    return negate(either([negate(truth) for truth in truths]))


def contains(whole: Any, part: str) -> Truth:
    return part in whole if isinstance(whole, (str, list)) else None


def random_predicate(draw: random.Random) -> Condition:
    """Returns the text of a predicate, and its value by SQL's rules."""
    path, other = draw.sample(["a", "b", "c", "c.k", "n", "s"], 2)
    sign, name = draw.choice(list(COMPARISONS)), draw.choice(list(TYPES))
    value = draw.choice([1, 2, "x", "xy"] + ([True, None] if sign in ("=", "<>") else []))
    listed = draw.sample([1, 2, "x", "xy"], 2)

    def literal(given: Any) -> str:
        return json.dumps(given).replace('"', "'")

    def size(found: Any) -> int | None:
        return len(found) if isinstance(found, (str, list, dict)) else None

    choices: list[tuple[str, Callable[[Any, Item], Truth]]] = [
        (f"{path} {sign} {literal(value)}", lambda found, _: compare(sign, found, value)),
        (f"{path} {sign} {other}", lambda found, item: compare(sign, found, resolve(item, other))),
        (f"size({path}) {sign} 1", lambda found, _: compare(sign, size(found), 1)),
        (f"{path} IN {literal(listed)}", lambda found, _: either([compare("=", found, each) for each in listed])),
        (f"{path} NOT BETWEEN 2 AND 3",
         lambda found, _: negate(both([compare(">=", found, 2), compare(">=", 3, found)]))),
        (f"{path} BETWEEN 1 AND {other}",
         lambda found, item: both([compare(">=", found, 1), compare(">=", resolve(item, other), found)])),
        (f"begins_with({path}, 'xy')", lambda found, _: found.startswith("xy") if isinstance(found, str) else None),
        (f"contains({path}, 'x') = FALSE", lambda found, _: negate(contains(found, "x"))),
        (f"{path} IS NULL", lambda found, _: is_null(found)),
        (f"{path} IS NOT NULL", lambda found, _: not is_null(found)),
        (f"{path} IS MISSING", lambda found, _: None if found is NO_DOCUMENT else found is MISSING),
        (f"{path} IS {name}", lambda found, _: None if found in (MISSING, NO_DOCUMENT) else type(found) is TYPES[name])]
    text, judge = draw.choice(choices)
    return text, lambda item: judge(resolve(item, path), item)


def random_condition(draw: random.Random, depth: int) -> Condition:
    kind = draw.choice(["AND", "OR", "NOT", ""]) if depth > 0 else ""
    if not kind:
        return random_predicate(draw)
    text, judge = random_condition(draw, depth - 1)
    if kind == "NOT":
        return f"NOT ({text})", lambda item: negate(judge(item))
    other_text, other = random_condition(draw, depth - 1)
    join = both if kind == "AND" else either
    return f"({text}) {kind} ({other_text})", lambda item: join([judge(item), other(item)])


class ConditionsTest(RepairTest):
    def assert_ambiguous(self, where: str, *matches: int) -> None:
        """Checks that all three commands refuse, and how many items each suggested statement matches."""
        before = self.items()
        for words in ((f"SELECT COUNT(*) FROM {self.table} WHERE {where}",),
                      ("--many", f"DELETE FROM {self.table} WHERE {where}", "--dry-run"),
                      ("--many", f"DELETE FROM {self.table} WHERE {where}", "--yes")):
            refusal = self.refused("sql", *words)
            self.assertIn("is ambiguous", refusal)
        self.assertEqual(self.items(), before)
        self.assertEqual(tuple(self.rows("sql", "--many", *statement, "--dry-run")[0]["matched"]
                               for statement in statements_in(refusal)), matches, refusal)

    def test_a_misquoted_text_or_name_is_refused(self) -> None:
        self.create([{"id": n, "status": status} for n, status in enumerate(("active", "active", "closed"))])
        for where in ('status <> "active"', "status <> \u2018active\u2019", 'status NOT IN ["active"]'):
            self.assert_ambiguous(where, 0, 3, 1)
        for where in ("state <> 'active'", "NOT begins_with(state, 'a')", "status <> 1", "state IS NOT STRING"):
            self.assert_ambiguous(where, 0, 3)
        refusal = self.refused("sql", "--many", f"DELETE FROM {self.table} WHERE Status <> 'active'", "--yes")
        self.assert_ambiguous(statements_in(refusal)[1][0].split(" WHERE ")[1], 1, 3)
        self.assertIn("names no attribute",
                      self.refused("sql", "--many", f"DELETE FROM {self.table} WHERE 'status' <> 'active'", "--yes"))
        self.assertEqual(self.ok("sql", "--many", f"DELETE FROM {self.table} WHERE status <> 'active'", "--yes"),
                         "1 items deleted\n")

    def test_an_attribute_is_not_missing_through_its_spelling(self) -> None:
        kept = {"user_id": 1, "info": {"tel": "1"}, "a.b": 1}
        self.create([{"id": 0, **kept}, {"id": 1, **kept}, {"id": 2, "info": {}}])
        for name in ("User_id", "userId", "\u201cuser_id\u201d", '"info.tel"', "Info.tel", "info.Tel", "a.b"):
            self.assert_ambiguous(f"{name} IS MISSING", 1, 3)
        self.assert_ambiguous("id = 0 AND (NOT userId IS NOT MISSING OR info.Tel IS MISSING)", 0, 1)
        self.assertIn("is ambiguous", self.refused(
            "sql", "--many", f"UPDATE {self.table} SET user_id = 0 WHERE userId IS MISSING", "--yes"))

    def test_a_statement_may_mean_the_other_spelling(self) -> None:
        self.create([{"id": 0, "Email": "a"}, {"id": 1, "email": "b"}, {"id": 2}])
        for where, count in (("email IS MISSING AND Email = 'a'", 1), ("email IS MISSING OR id = 0", 2),
                             ("_id IS MISSING", 3), ("phone IS MISSING", 3)):
            self.assertEqual(self.rows("sql", f"SELECT COUNT(*) FROM {self.table} WHERE {where}"), [{"count": count}])
        migration = f"UPDATE {self.table} SET email = if_not_exists(Email, '') WHERE email IS MISSING"
        self.assertEqual(self.ok("sql", "--many", migration, "--yes"), "2 items updated\n")

    def test_a_list_does_not_lack_a_number_that_is_written_as_text(self) -> None:
        self.create([{"id": 0, "ids": [1, 2], "codes": ["7"]}, {"id": 1, "ids": [3], "codes": []}])
        self.assert_ambiguous("NOT contains(ids, '1')", 1, 2)
        self.assert_ambiguous("NOT contains(codes, 7)", 1, 2)

    def test_null_and_a_missing_attribute_must_be_told_apart(self) -> None:
        self.create([{"id": 0, "deleted_at": 5}, {"id": 1, "deleted_at": None}, {"id": 2}, {"id": 3}])
        self.assert_ambiguous("deleted_at IS NOT NULL", 1, 3)
        self.assert_ambiguous("deleted_at IS NULL", 1, 3)
        self.assert_ambiguous("id = 2 AND deleted_at IS NOT NULL", 0, 1)
        migration = f"UPDATE {self.table} SET deleted_at = NULL WHERE deleted_at IS MISSING"
        self.assertEqual(self.ok("sql", "--many", migration, "--yes"), "2 items updated\n")
        self.assertEqual(self.rows("sql", f"SELECT COUNT(*) FROM {self.table} WHERE deleted_at IS NULL"),
                         [{"count": 3}])

    def test_the_bytes_of_a_bucket_are_neither_text_nor_a_document(self) -> None:
        for key, value in (("a", "on"), ("b", "off"), ("c", '{"currency": "EUR"}')):
            self.ok("kv", "put", self.table, key, value)
        self.assert_ambiguous("\"value\" <> 'on'", 0, 3, 2)
        self.assert_ambiguous("value.currency IS MISSING", 0, 3)

    def test_an_item_that_becomes_ambiguous_after_the_list_is_left_alone(self) -> None:
        self.create([])
        long = " AND ".join(f"status <> 'v{n}'" for n in range(120))  # too long with the tests of its types
        for where, options in (("status <> 'active'", ()), ("status <> 'active'", ("--save", "old.json")),
                               ("status <> other", ()), ("info.keep IS MISSING", ()), (long, ())):
            self.ok("import", self.table, stdin="".join(
                json.dumps({"id": n, "status": "closed", "other": "x", "info": {}}) + "\n" for n in range(3)))
            asking = self.start("sql", "--many", f"DELETE FROM {self.table} WHERE {where}", *options)
            assert asking.stderr is not None
            self.assertIn("3 items match", asking.stderr.readline())
            changed = [{"id": 0, "info": 1}, {"id": 1, "status": 1, "other": "x", "info": "text"}]
            self.ok("import", self.table, stdin=json.dumps(changed))
            asking.communicate("y\n", 60)
            self.assertEqual((asking.returncode, self.items()), (0, changed), where)

    def test_a_suggested_statement_keeps_every_kind_of_value(self) -> None:
        self.create([{"id": 0}])
        change = ("SET \"from\" = {'it''s': [1.5, TRUE, NULL, ?]}, s = <<'a', 'b'>>, \"1st\" = <<1, 2>>, "
                  "n = if_not_exists(n, 1) + 2 REMOVE \"a b\", z")
        refusal = self.refused("sql", "--many", f"UPDATE {self.table} {change} WHERE a.b[0] <> 1", "--parameters",
                               '[{"$binary": "aGk="}]')
        self.ok("sql", "--many", *statements_in(refusal)[1], "--yes")
        self.assertEqual(self.rows("scan", self.table, "--dynamodb-json"), [{
            "id": {"N": "0"}, "s": {"SS": ["a", "b"]}, "1st": {"NS": ["1", "2"]}, "n": {"N": "3"},
            "from": {"M": {"it's": {"L": [{"N": "1.5"}, {"BOOL": True}, {"NULL": True}, {"B": "aGk="}]}}}}])

    def marked(self, mark: int) -> set[int]:
        return {item["id"] for item in self.items() if item.get("mark") == mark}

    def test_a_random_condition_is_refused_or_changes_the_items_that_sql_would(self) -> None:
        seed, conditions = int(os.environ.get("SEED", "1")), int(os.environ.get("CONDITIONS", "150"))
        draw = random.Random(seed)
        items = [{"id": n, "n": draw.choice([1, 2]), "s": draw.choice(["x", "xy"]),
                  **{name: draw.choice(VALUES) for name in "abc" if draw.random() < 0.75}} for n in range(40)]
        self.create(items)
        refused = changed = 0
        for mark in range(conditions):
            where, judge = random_condition(draw, draw.randrange(4))
            expected = {item["id"] for item in items if judge(item)}
            options = ("--save", f"{mark}.json") if mark % 2 else ()
            process = self.start("sql", "--many", f"UPDATE {self.table} SET mark = {mark} WHERE {where}", "--yes",
                                 *options)
            errors = process.communicate(timeout=120)[1]
            context = f"SEED={seed}: {where}\n{errors}"
            if process.returncode == 0:
                self.assertEqual(self.marked(mark), expected, context)
                changed += bool(expected)
                continue
            refused += 1
            self.assertIn("is ambiguous", errors, context)
            self.assertEqual(self.marked(mark), set(), context)
            # The second meaning includes the first, and SQL's result lies between them.
            found = []
            for statement, count in zip(statements_in(errors), re.findall(r"and matches (\d+):", errors)):
                self.assertEqual(self.ok("sql", "--many", *statement, "--yes"), f"{count} items updated\n", context)
                found.append(self.marked(mark))
            self.assertTrue(found[0] <= expected <= found[1] and found[0] != found[1], context)
        self.assertGreater(min(refused, changed), conditions // 10)
