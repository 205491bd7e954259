"""Compiles every C++ block of the README and the manual against the installed headers.

A block is the body of a function that returns absl::Status. A block that starts with #include or a type's definition,
or that defines a coroutine, stands outside any function. The later blocks of its page can use its declarations.
"""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path


ROOT = Path(__file__).resolve().parents[2]
# A block may use these names without defining them.
CONTEXT = """#include <prometheus/exposer.h>
#include <ringleader/bucket.h>
#include <ringleader/gtest.h>
#include <ringleader/lock.h>
#include <ringleader/prometheus.h>
#include <ringleader/table.h>
#include <iostream>
extern std::unique_ptr<ringleader::Client> client;
extern ringleader::TableHandle messages;
extern ringleader::BucketHandle bucket;
extern ringleader::Item item, ada, grace, amount;
extern prometheus::Exposer exposer;
extern std::string saved;
void Handle(const ringleader::StreamRecord& record);
"""


def is_declaration(block: str) -> bool:
    return block.startswith(("#include", "struct")) or "co_return" in block


def source_of(page: Path) -> str:
    text, source = page.read_text(encoding="utf-8"), ""
    for block in re.finditer(r"^```(?:cpp|c\+\+)\n(.*?)^```", text, re.M | re.S):
        line = text.count("\n", 0, block.start(1)) + 1
        code = f'#line {line} "{page}"\n{block[1]}'
        function = f"absl::Status Line{line}() {{\n{code}return absl::OkStatus();\n}}\n"
        source += code if is_declaration(block[1]) else function
    return source


class SnippetsTest(unittest.TestCase):
    def compile(self, source: str) -> str:
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "ringleader").symlink_to(ROOT / "build/client/include-installed")
            result = subprocess.run(["g++", "-std=c++20", "-fsyntax-only", "-Werror", f"-I{folder}", "-xc++", "-"],
                                    input=source, capture_output=True, text=True)
        self.assertEqual(result.returncode != 0, bool(result.stderr))
        return result.stderr

    def test_the_blocks_of_the_librarys_page_compile_in_order(self) -> None:
        blocks = re.findall(r"^```cpp\n(.*?)^```", (ROOT / "docs/client-library.md").read_text(), re.M | re.S)
        outside = "".join(filter(is_declaration, blocks))
        body = "".join(block for block in blocks if not is_declaration(block))
        errors = self.compile(f"{CONTEXT}{outside}absl::Status Page() {{\n{body}return absl::OkStatus();\n}}\n")
        self.assertFalse(errors, errors)

    def test_every_block_compiles(self) -> None:
        sources = list(filter(None, map(source_of, [ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md"))])))
        self.assertGreater(len(sources), 5)
        errors = self.compile(CONTEXT + "".join(f"namespace page{number} {{\n{source}}}\n"
                                                for number, source in enumerate(sources)))
        self.assertFalse(errors, errors)

    def test_the_await_that_gcc_12_miscompiles_is_refused(self) -> None:
        errors = self.compile("#include <ringleader/future.h>\nringleader::Future<int> F() { co_return co_await F(); }")
        version = int(subprocess.check_output(["g++", "-dumpversion"], text=True).split(".")[0])
        self.assertRegex(errors, "GCC 12 miscompiles" if version < 13 else "^$")
