"""Finds shell scripts that write a file without replace_file of deploy/replace-file.sh.

A line on which nothing relies later, or which cannot use the function, gives its reason in a comment that begins with
`# Not replace_file:`.
"""

import re
import subprocess
import unittest
from pathlib import Path


ROOT = Path(__file__).resolve().parents[2]
EXEMPT = {"deploy/replace-file.sh": "it is the function", "deploy/docker/take-programs": "it fills a layer of an image",
          "client/python/generate-stubs": "it edits the output of protoc"}
SCRIPT = re.compile(rb"#!.*\b(ba|da)?sh\b|# shellcheck shell=")
# Text in which `>` is no redirection: documents, single quotes, comments, arithmetic and tests.
INERT = re.compile(r"""(?s)(<<-?['"]?(\w+)['"]?)([^\n]*)\n.*?\n\s*\2$|\\.|"(?:\\.|[^"\\])*"|'[^']*'|(?<!\S)#[^\n]*"""
                   r"""|\(\([^\n]*?\)\)|\[\[ [^\n]*? \]\]""", re.M)
REDIRECTION = re.compile(r"(?<![-<>=])>[>|]?(?![&(=>])\s*([^\s;|&)]+)")
WRITER = re.compile(r"(?:^|[;&|({]|\b(?:then|do|else|sudo))\s*(?:cp|mv|tee|dd|touch|truncate|sed -i\S*|install(?! -d))"
                    r"\s([^;&|)]*)")
# Nothing relies on devices, logs, locks, or scratch files.
HARMLESS = re.compile(r"""^["']?(/dev/|/tmp/|\$(stage|tree)/)|\.(log|lock)"?$""")


def without_inert_text(text: str) -> str:
    """Keeps the line numbers, and the strings that are a single word."""
    def rest(match: re.Match[str]) -> str:
        if match[2]:
            return match[3] + "\n" * match[0].count("\n")
        return match[0] if re.fullmatch(r'"[^\s<>]*"', match[0]) else "_" + "\n" * match[0].count("\n")

    return INERT.sub(rest, text)


def bypasses(text: str) -> list[str]:
    found = []
    for line, code in zip(text.splitlines(), without_inert_text(text).splitlines()):
        targets = REDIRECTION.findall(code)
        for words in map(str.split, WRITER.findall(REDIRECTION.sub("", code))):
            targets.append(words[words.index("-t") + 1] if "-t" in words else words[-1])
        if "# Not replace_file: " not in line and not all(map(HARMLESS.search, targets)):
            found.append(line.strip())
    return found


class ScriptWritesTest(unittest.TestCase):
    def test_every_script_uses_replace_file(self) -> None:
        names = subprocess.check_output(["git", "ls-files", "-co", "--exclude-standard", ":!tests"], cwd=ROOT,
                                        text=True)
        scripts = [name for name in names.splitlines()
                   if (ROOT / name).is_file() and SCRIPT.match((ROOT / name).read_bytes()[:100])]
        self.assertLess({"deploy/up", "deploy/docker/setup", *EXEMPT}, set(scripts))
        self.assertEqual([f"{name}: {line}" for name in scripts if name not in EXEMPT
                          for line in bypasses((ROOT / name).read_text())], [])

    def test_each_way_to_write_is_found(self) -> None:
        for line in ('echo "$a b" >"$home/coordinators"', "print >> list", 'a | tee "$file"', "if a; then cp a b; fi",
                     'install -m 600 a "$b"', "mv a.new a", "sed -i s/a/b/ file", 'date >"$(dirname "$0")/stamp"',
                     "(umask 077; a 2>/dev/null >root.env)", "cat <<END >file"):
            self.assertEqual(bypasses(f"{line}\ntext\nEND\n"), [line])

    def test_other_lines_pass(self) -> None:
        self.assertEqual(bypasses("""echo "run: a >> .env" >&2 2>/dev/null  # cp a b
            ((a > b)) && [[ a > b ]] && awk '$1 > 2' <<<"$a" >/tmp/list
            replace_file "$a" cat b; install -d folder; exec 3<>/dev/tcp/a/1 4>"$a.lock"; a >>"$name.log" 2>&1
            mv a b  # Not replace_file: it is a folder.
            cat <<END
            a > b
            END"""), [])
