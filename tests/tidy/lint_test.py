"""Protects tests/tidy/lint.py: each linter reports a fault in a new file, and only old files are exempt."""

import tempfile
import unittest
from pathlib import Path
from unittest import mock

import lint


class LintTest(unittest.TestCase):
    def write(self, name: str, text: str) -> str:
        directory = tempfile.TemporaryDirectory(dir=lint.BUILD)
        self.addCleanup(directory.cleanup)
        path = Path(directory.name, name)
        path.write_text(text)
        return str(path.relative_to(lint.ROOT))

    def test_clang_tidy_reports_a_source_and_its_header_but_no_other_file(self) -> None:
        header = self.write("new.h", "inline int* InNew() { return 0; }\n")
        exempt = self.write("old.h", "inline int* InOld() { return 0; }\n")
        source = self.write("new.cc", f'#include "{header}"\n#include "{exempt}"\nint* InSource() {{ return 0; }}\n')
        findings = lint.clang_tidy([source, header])
        self.assertIn("InSource", findings)
        self.assertIn("InNew", findings)
        self.assertNotIn("InOld", findings)

    def test_the_plugin_keeps_findings_in_templates_and_in_the_macros_of_libraries(self) -> None:
        self.assertTrue(lint.scope_options())
        library = self.write("library.h", "#pragma GCC system_header\n#define TEST(name) int* Test##name()\n")
        moves = ("#include <string>\ntemplate <class T> T Twice(T a) { T b = std::move(a); return a + b; }\n"
                 "auto text = Twice(std::string());\n")
        for text, check in ((f'#include "{library}"\nTEST(One) {{ return 0; }}\n', "use-nullptr"),
                            (moves, "use-after-move")):
            self.assertIn(check, lint.clang_tidy([self.write("new.cc", text)]))

    def test_sources_may_define_the_same_local_name(self) -> None:
        self.assertEqual(lint.clang_tidy([self.write(name, "static int one = 1;\n") for name in ("a.cc", "b.cc")]), "")

    def test_a_source_that_has_passed_is_checked_again_when_its_header_changes(self) -> None:
        header = self.write("type.h", "using Result = int;\n")
        source = self.write("new.cc", f'#include "{header}"\nResult Zero() {{ return 0; }}\n')
        self.assertEqual(lint.clang_tidy([source]), "")
        (lint.ROOT / header).write_text("using Result = int*;\n")
        self.assertIn("nullptr", lint.clang_tidy([source]))

    def test_a_source_is_checked_again_with_other_compiler_flags(self) -> None:
        source = self.write("new.cc", "#ifdef WRONG\nint* Zero() { return 0; }\n#endif\n")
        self.assertEqual(lint.clang_tidy([source]), "")
        with mock.patch.object(lint, "compiler_flags", return_value=["-std=c++20", "-DWRONG"]):
            self.assertIn("nullptr", lint.clang_tidy([source]))

    def test_content_that_was_replaced_during_the_run_has_not_passed(self) -> None:
        wrong = "int* Zero() { return 0; }\n"
        source, findings_of = self.write("new.cc", wrong), lint.findings_of

        def edit_first(command: list[str]) -> str:
            (lint.ROOT / source).write_text("int Zero() { return 0; }\n")
            return findings_of(command)
        with mock.patch.object(lint, "findings_of", edit_first):
            self.assertEqual(lint.clang_tidy([source]), "")
        (lint.ROOT / source).write_text(wrong)
        self.assertIn("nullptr", lint.clang_tidy([source]))

    def test_the_lock_analysis_reports_a_guarded_field_that_is_used_without_its_lock(self) -> None:
        header = self.write("count.h", '#include "lib/common/base/mutex.h"\n'
                            "struct Count { ringleader::Mutex mutex; int value ABSL_GUARDED_BY(mutex); };\n")
        for lock, is_reported in (("", True), ("ringleader::MutexLock lock(count.mutex);", False)):
            source = self.write("new.cc", f'#include "{header}"\nvoid Add(Count& count) {{ {lock} ++count.value; }}\n')
            self.assertRegex(lint.lock_analysis([source]), "requires holding" if is_reported else "^$")

    def test_flake8_allows_120_columns(self) -> None:
        self.assertEqual(lint.flake8([self.write("fits.py", f"x = '{'x' * 114}'\n")]), "")
        self.assertIn("E501", lint.flake8([self.write("long.py", f"x = '{'x' * 115}'\n")]))

    def test_mypy_demands_annotations_except_in_tests(self) -> None:
        untyped = "def twice(x):\n    return 2 * x\n"
        self.assertIn("missing a type annotation", lint.mypy([self.write("tool.py", untyped)]))
        self.assertEqual(lint.mypy([self.write("tool_test.py", untyped)]), "")

    def test_a_script_without_a_suffix_is_recognized_and_checked(self) -> None:
        script = self.write("tool", "#!/usr/bin/env bash\nls $1\n")
        self.assertEqual(lint.language_of(script), "shell")
        self.assertIn("SC2086", lint.shellcheck([script]))
        self.assertEqual(lint.language_of(self.write("tool", "#!/usr/bin/env python3\n")), "python")

    def test_new_files_are_checked_and_the_exempt_ones_exist(self) -> None:
        self.assertIn("tests/tidy/lint.py", lint.new_paths())
        self.assertNotIn("tests/tidy/tidy.py", lint.new_paths())
        gone = sorted(path for path in lint.exempt_paths() if not (lint.ROOT / path).exists())
        self.assertEqual(gone, [], "rename or remove these lines in tests/tidy/lint_exempt.txt")
