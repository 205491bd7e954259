"""Protects the runner: it repeats exactly the commands whose inputs have changed, resumes, and leaves nothing."""

import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import await_true

ROOT = Path(__file__).resolve().parents[2]
SUITES = '''
SUITES = [Suite("scripts", "", scripts("made", "first second manual"), 1, preset=None, waits=True),
          Suite("unit", "", [], 1, units=Units(without="slow")),
          Suite("whole", "", [["sh", "note", "whole"]], 1, preset=None, reads_whole_tree=True),
          Suite("later", "", [["sh", "note", "later"]], 1, tier=FULL, preset=None),
          Suite("special", "", [["sh", "build/special"]], 1, tier=ALL, preset=None, exclusive=True, waits=True,
                group="soak")]
'''
NOTE = 'import os\nos.system("sh note {}")\n'
FILES = {
    ".gitignore": "/build/\n",
    "note": 'echo "$1" >> build/ran; cat "build/$1.count" 2>/dev/null || echo "2 passed, 0 failed"\n',
    "source.cc": "",
    "README.md": "",
    "deploy/install-packages": "#!/bin/sh\n",
    "tests/one": '#!/bin/sh\nexec python3 "$@"\n',
    "unit": "#!/bin/sh\nsh note unit\n",
    "CMakeLists.txt": "project(made NONE)\nadd_custom_target(unit_made COMMAND test ! -e broken "
                      "COMMAND install -D ${CMAKE_SOURCE_DIR}/unit bin/tests/unit_made)\nenable_testing()\n"
                      "add_test(unit_made unit_made)\nset_property(TEST unit_made PROPERTY LABELS unit)\n"
                      "add_test(unit_slow unit_slow)\nset_property(TEST unit_slow PROPERTY LABELS unit slow)\n",
    "CMakePresets.json": '{"version": 3, "configurePresets": [{"name": "release", "generator": "Ninja", '
                         '"binaryDir": "${sourceDir}/build"}]}',
    "tests/made/first_test.py": NOTE.format("first"),
    "tests/made/second_test.py": "import harness\n" + NOTE.format("second"),
    "tests/made/harness.py": "import shared_test\nimport package\n",
    "tests/made/package/__init__.py": "from . import part\n",
    "tests/made/package/part.py": "import packaged_test\n",
    "tests/made/packaged_test.py": "",
    "tests/made/shared_test.py": "",
    "tests/made/manual_test.py": 'open("README.md").close()\n' + NOTE.format("manual"),
    "tests/unit/made_test.cc": "",
}
EVERY = {"first", "second", "manual", "unit", "whole"}


class RunnerTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.build = self.root / "build"
        self.build.mkdir()
        for path, text in FILES.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).write_text(text)
            (self.root / path).chmod(0o755)
        for path in ("tests/run", "tests/runner.py", "tests/suites.py", "deploy/build"):
            shutil.copy(ROOT / path, self.root / path)
        shutil.copytree(ROOT / "tests/running", self.root / "tests/running")
        definitions = (ROOT / "tests/suites.py").read_text().split("\nSUITES = ")[0]
        (self.root / "tests/suites.py").write_text(definitions + SUITES)
        subprocess.run(["git", "init", "-q"], cwd=self.root, check=True)

    def start(self, *words, **variables):
        (self.build / "ran").write_text("")
        environment = {"PATH": os.environ["PATH"], "PYTHONDONTWRITEBYTECODE": "1", **variables}
        return subprocess.Popen([self.root / "tests/run", *words], stdout=subprocess.PIPE, text=True, env=environment)

    def finish(self, process, last_line=None):
        """Returns the names of the commands that have run."""
        self.output = process.communicate(timeout=600)[0]
        self.assertEqual(self.output.splitlines()[-1], last_line or "10 passed, 0 failed", self.output)
        self.assertEqual(process.returncode == 0, ", 0 failed" in self.output.splitlines()[-1])
        ran = (self.build / "ran").read_text().split()
        self.assertEqual(len(ran), len(set(ran)))
        return set(ran)

    def test_a_command_runs_again_exactly_if_one_of_its_inputs_has_changed(self):
        self.assertEqual(self.finish(self.start()), EVERY)
        self.assertRegex(self.output, r"(?s)\[1/5\] .* left.*its build:(\n( +[\d.]+){3}  \w+){3}")
        self.assertEqual(self.finish(self.start()), set())
        self.assertIn("reused the passes of 5 commands", self.output)
        for path, repeated in (("source.cc", EVERY), ("new.h", EVERY), ("deploy/build", EVERY),
                               ("tests/made/harness.py", EVERY), ("tests/made/first_test.py", {"first", "whole"}),
                               ("tests/made/shared_test.py", {"second", "whole"}),
                               ("tests/made/packaged_test.py", {"second", "whole"}),
                               ("tests/unit/made_test.cc", {"unit", "whole"}), ("README.md", {"manual", "whole"})):
            with open(self.root / path, "a") as file:
                print("# changed", file=file)
            self.assertEqual(self.finish(self.start()), repeated, path)
        (self.root / "new.h").unlink()
        self.assertEqual(self.finish(self.start()), EVERY)
        self.assertEqual(self.finish(self.start("--full"), "12 passed, 0 failed"), {"later"})
        self.assertEqual(self.finish(self.start("--again")), EVERY)
        subprocess.run(["cmake", "-B", self.build, "-S", self.root, "-DRINGLEADER_QUICK=ON"], capture_output=True)
        self.assertEqual(self.finish(self.start()), {"unit"})
        for variables in ({"SEED": "7"}, {"DAMAGE_SEED": "7"}):
            self.assertEqual(self.finish(self.start(**variables)), EVERY)

    def test_a_source_that_is_replaced_by_an_older_file_is_built_again(self):
        with open(self.root / "CMakeLists.txt", "a") as lists:
            lists.write("add_custom_command(OUTPUT unit.count DEPENDS source.cc "
                        "COMMAND cp ${CMAKE_SOURCE_DIR}/source.cc unit.count)\n"
                        "add_custom_target(count DEPENDS unit.count)\nadd_dependencies(unit_made count)\n")
        (self.root / "source.cc").write_text("3 passed, 0 failed")
        os.utime(self.root / "source.cc", (0, 0))
        self.finish(self.start("unit"), "3 passed, 0 failed")
        self.finish(self.start("unit"), "3 passed, 0 failed")
        self.assertEqual((self.root / "source.cc").stat().st_mtime, 0, "it is older than the build's folder")
        (self.root / "source.cc").write_text("2 passed, 1 failed")
        os.utime(self.root / "source.cc", (0, 0))
        self.finish(self.start("unit"), "2 passed, 1 failed")
        self.finish(self.start("unit"), "2 passed, 1 failed")
        self.assertNotIn("touched", self.output)

    def test_failures_skips_silence_and_a_failed_build_are_not_remembered(self):
        counts = {"first": "1 passed, 1 failed", "second": "1 passed, 0 failed, 1 skipped", "manual": ""}
        for name, text in counts.items():
            (self.build / f"{name}.count").write_text(text)
        (self.build / "broken").touch()
        self.assertEqual(self.finish(self.start(), "4 passed, 3 failed, 1 skipped"), EVERY - {"unit"})
        self.assertEqual(self.finish(self.start(CI="true"), "4 passed, 4 failed"), {"first", "second", "manual"})

    def test_a_crash_fails_and_a_pass_is_not_kept_if_an_input_changed_meanwhile(self):
        (self.build / "special").write_text("sh note special; exit 3")
        self.finish(self.start("special"), "2 passed, 1 failed")
        (self.build / "special").write_text("sh note special; echo changed > source.cc; : > source.cc")
        for _ in range(2):
            self.assertEqual(self.finish(self.start("special"), "2 passed, 0 failed"), {"special"})

    def test_a_stopped_run_cleans_up_and_resumes(self):
        (self.build / "special").write_text("trap 'touch build/cleaned; exit 1' INT; touch build/waits; sleep 600")
        process = self.start("--all")
        while "[6/7]" not in (line := process.stdout.readline()):
            self.assertTrue(line)
        await_true(120, (self.build / "waits").exists, lambda: "the last command has not started")
        process.send_signal(signal.SIGTERM)
        self.finish(process, "12 passed, 1 failed")
        self.assertTrue((self.build / "cleaned").exists())
        (self.build / "special").write_text("sh note special")
        self.assertEqual(self.finish(self.start("--all"), "14 passed, 0 failed"), {"special"})

    def test_a_failure_names_the_command_that_repeats_it(self):
        (self.build / "first.count").write_text("0 passed, 1 failed")
        self.finish(self.start("scripts"), "4 passed, 1 failed")
        self.assertIn("\nFailed: tests/one tests/made/first_test.py\n", self.output)

    def test_a_run_under_nohup_survives_a_hangup(self):
        self.addCleanup(signal.signal, signal.SIGHUP, signal.signal(signal.SIGHUP, signal.SIG_IGN))
        (self.build / "special").write_text("kill -HUP $PPID; sleep 3; sh note special")
        self.finish(self.start("special"), "2 passed, 0 failed")

    def test_a_group_runs_only_its_suites(self):
        (self.build / "special").write_text("sh note special")
        self.assertEqual(self.finish(self.start("--group", "soak"), "2 passed, 0 failed"), {"special"})

    def test_a_folder_of_another_generator_is_used_unless_its_configuration_has_failed(self):
        for toolchain, is_kept in ((["--toolchain", "missing"], False), ([], True)):
            shutil.rmtree(self.build)
            subprocess.run(["cmake", "-G", "Unix Makefiles", "-B", "build", *toolchain], cwd=self.root,
                           capture_output=True)
            self.assertEqual(self.finish(self.start()), EVERY)
            self.assertEqual((self.build / "Makefile").exists(), is_kept)

    def test_a_careless_command_leaves_no_process_file_mount_or_namespace(self):
        name = self.root.name
        as_root = f"mount -t tmpfs tmpfs deploy && ip netns add {name}" if os.geteuid() == 0 else "true"
        (self.build / "special").write_text(f"setsid sleep 600 & echo $! > build/pid; mktemp > build/file; {as_root} "
                                            "&& sh note special")
        self.finish(self.start("special"), "2 passed, 0 failed")
        self.assertIn("ended a process that a test has left: sleep 600", self.output)
        command = Path("/proc", (self.build / "pid").read_text().strip(), "cmdline")
        await_true(60, lambda: not command.exists() or not command.read_bytes(), lambda: "the process lives")
        self.assertFalse(Path((self.build / "file").read_text().strip()).exists())
        self.assertFalse(Path("/run/netns", name).exists())
        self.assertNotIn(name, Path("/proc/mounts").read_text())

    def test_a_suite_that_needs_the_processors_runs_in_its_turn_and_beside_no_other(self):
        with open(self.root / "tests/suites.py", "a") as suites:
            suites.write("""
SUITES = [Suite(name, "", [["flock", "--nonblock", lock, "build", "sh", "-c", f"sleep 1; sh note {name}"]], 1,
                preset=None, waits=True, alone=lock == "--exclusive")
          for name, lock in zip("abcd", ["--exclusive", "--shared"] * 2)]""")
        self.finish(self.start(), "8 passed, 0 failed")
        self.assertEqual((self.build / "ran").read_text().split(), list("abcd"))
