"""Protects the command of `ringctl lock`: it gets terminals and signals as under flock, and ends with its lock."""

import contextlib
import os
import pty
import select
import signal
import subprocess
import sys
import unittest
from pathlib import Path

from cluster import BIN, Cluster, await_true, free_port

WAIT_S = 120
RINGCTL = f"{BIN}/ringctl"
# Each line is the id of a process: one in a group of its own, and an orphan in a session of its own.
ESCAPING = """trap '' TERM
timeout 600 sh -c 'trap "" TERM; echo $$; exec sleep 600' &
(setsid sh -c 'echo $$; exec sleep 600' &)
wait"""
AS_NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
# Like ssh-agent, it leaves a daemon that may not be traced (PR_SET_DUMPABLE). That one has a child of its own.
HIDDEN = """import ctypes, os, time
ready, report = os.pipe()
if os.fork() == 0:
    ctypes.CDLL(None).prctl(4, 0)
    if os.fork() == 0: os.write(report, b"%d %d\\n" % (os.getppid(), os.getpid()))
    time.sleep(600)
os.write(1, os.read(ready, 32))"""


def end(descriptor: int) -> None:
    """Kills the process of a pidfd, which only a failed test leaves running."""
    with contextlib.suppress(ProcessLookupError):
        signal.pidfd_send_signal(descriptor, signal.SIGKILL)
    os.close(descriptor)


def status_of(process: int) -> list[str]:
    """Returns the state, the parent and the further fields of a process, or the state Z if it is gone."""
    try:
        return Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()
    except OSError:
        return ["Z"]


class Terminal:
    """An interactive bash on a pseudo-terminal, in which $LOCK runs a command under a lock."""

    def __init__(self, environment: dict[str, str]) -> None:
        self.keyboard, terminal = pty.openpty()
        self.shell = subprocess.Popen(["setsid", "-c", "bash", "--norc", "--noediting", "-ib"], stdin=terminal,
                                      stdout=terminal, stderr=terminal,
                                      env={**environment, "PS1": "ready>", "HISTFILE": "/dev/null"})
        os.close(terminal)
        self.unread = ""
        self.type("stty -echo; echo $((6 * 7))\n", "42\r\nready>")

    def close(self) -> None:
        os.close(self.keyboard)
        self.shell.kill()
        self.shell.wait()

    def type(self, keys: str, expected: str) -> str:
        """Returns the output up to the expected text."""
        os.write(self.keyboard, keys.encode())
        while expected not in self.unread:
            assert select.select([self.keyboard], [], [], WAIT_S)[0], f"{expected!r} is not in {self.unread!r}"
            self.unread += os.read(self.keyboard, 4096).decode()
        before, _, self.unread = self.unread.partition(expected)
        return before


class LockCommandTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, replicas=1, partitions=2))
        cls.environment = {**os.environ, "RING_COORDINATORS": cls.cluster.coordinators, "RING_TIMEOUT_MS": "60000"}

    def ringctl(self, *words, stdin=b"", code=0):
        result = subprocess.run([RINGCTL, *words], env=self.environment, input=stdin, capture_output=True,
                                timeout=WAIT_S)
        self.assertEqual(result.returncode, code, result)
        return result.stdout + result.stderr

    def start(self, *words, **options):
        process = self.enterContext(subprocess.Popen([RINGCTL, "lock", *words], env=self.environment, text=True,
                                                     stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                                     stderr=subprocess.PIPE, **options))
        self.addCleanup(process.kill)
        return process

    def await_end(self, *processes):
        await_true(WAIT_S, lambda: all(status_of(each)[0] == "Z" for each in processes),
                   lambda: f"one of {processes} has survived", every=0.05)

    def terminals(self):
        """Yields a terminal for flock, which is the control, and one for ringctl."""
        for lock in (f"flock {self.cluster.directory}/flock", f"{RINGCTL} lock terminal --term-s 600 --"):
            terminal = Terminal({**self.environment, "LOCK": lock})
            self.addCleanup(terminal.close)
            yield terminal

    def test_the_command_gets_the_token_and_its_arguments_and_gives_the_exit_code(self):
        script = 'cat; printf "%s;" "$@"; echo $RINGLEADER_LOCK_TOKEN; exit 7'
        words = ["[a,b]", "", "--help", "status", "--", "++", "--output", "json", "--term-s="]
        tokens = []
        for options in (["--"], [], ["--term-s", "10"]):
            printed = self.ringctl("lock", "words", *options, "sh", "-c", script, "-", *words, stdin=b"in;", code=7)
            *passed, token = printed.decode().split(";")
            self.assertEqual(passed, ["in", *words])
            tokens.append(int(token))
        self.assertEqual(tokens, sorted(set(tokens)))
        self.assertIn(b"cannot run /missing", self.ringctl("lock", "words", "--", "/missing", code=1))

    def test_a_conflict_can_have_its_own_exit_code(self):
        holder = self.start("busy", "--term-s", "600", "--", "sh", "-c", "echo; exec sleep 600")
        holder.stdout.readline()
        attempt = ["lock", "busy", "--wait-s", "0"]
        self.assertIn(b"holds it", self.ringctl(*attempt, "true", code=1))
        self.ringctl(*attempt, "--conflict-exit-code", "75", "true", code=75)
        holder.terminate()
        self.assertEqual(holder.wait(WAIT_S), 128 + signal.SIGTERM)
        self.ringctl(*attempt, "--conflict-exit-code", "75", "false", code=1)
        self.ringctl(*attempt, "--conflict-exit-code", "75", "--table", "?", "true", code=1)

    def test_a_loss_and_an_error_can_have_their_own_exit_codes(self):
        codes = ["--lost-exit-code", "76", "--error-exit-code", "77"]
        self.ringctl("lock", "coded", *codes, "false", code=1)
        self.ringctl("lock", "coded", *codes, "/missing/program", code=77)
        self.ringctl("--coordinators", f"127.0.0.1:{free_port()}", "--timeout-ms", "300", "lock", "coded", *codes,
                     "true", code=77)
        holder = self.start("coded", *codes, "--term-s", "6", "--", "sh", "-c", "echo; exec sleep 600")
        holder.stdout.readline()
        self.ringctl("lock", "coded", *codes, "--wait-s", "0", "true", code=1)
        self.ringctl("locks", "break", "coded")
        self.assertEqual(holder.wait(WAIT_S), 76)

    def test_user_signals_reach_only_the_command(self):
        holder = self.start("signals", "--", "bash", "-c", """sleep 600 & trap 'echo one' USR1; trap 'echo two' USR2
                            echo; until wait $!; (($? != 138 && $? != 140)); do kill -0 $! || exit 9; done""")
        holder.stdout.readline()
        for number, line in ((signal.SIGUSR1, "one\n"), (signal.SIGUSR2, "two\n")):
            holder.send_signal(number)
            self.assertEqual(holder.stdout.readline(), line)
        holder.terminate()
        self.assertEqual(holder.wait(WAIT_S), 128 + signal.SIGTERM)

    def test_a_signal_to_the_whole_group_arrives_once(self):
        program = """import signal; numbers = {signal.SIGUSR1, signal.SIGUSR2}
signal.pthread_sigmask(signal.SIG_BLOCK, numbers); print(flush=True)
while True: print(signal.sigwait(numbers).name, flush=True)"""
        holder = self.start("group", "--", sys.executable, "-c", program, start_new_session=True)
        holder.stdout.readline()
        os.killpg(holder.pid, signal.SIGUSR1)
        self.assertEqual(holder.stdout.readline(), "SIGUSR1\n")
        holder.send_signal(signal.SIGUSR2)
        self.assertEqual(holder.stdout.readline(), "SIGUSR2\n")

    def test_a_broken_lock_lets_its_command_clean_up(self):
        holder = self.start("broken", "--term-s", "15", "--", "sh", "-c",
                            "trap 'sleep 0.1; echo cleaned; exit' TERM; echo; sleep 600 & wait")
        holder.stdout.readline()
        self.ringctl("locks", "break", "broken")
        self.assertEqual((holder.stdout.read(), holder.wait(WAIT_S)), ("cleaned\n", 1))
        self.assertIn("was broken", holder.stderr.read())

    def test_it_refuses_to_run_without_proc(self):
        script = 'mount -t tmpfs none /proc && exec "$0" lock blind true'
        result = subprocess.run(["unshare", "-rm", "sh", "-c", script, RINGCTL], env=self.environment, text=True,
                                capture_output=True)
        self.assertEqual(result.returncode, 1, result)
        self.assertIn("/proc does not show this process", result.stderr)

    def test_no_descendant_runs_beside_the_next_holder(self):
        for fault in ("outage", "paused", "killed", "killed by name", "guard killed"):
            with self.subTest(fault):
                holder = self.start(fault, "--term-s", "4", "--", "sh", "-c", "echo $PPID\n" + ESCAPING)
                guard, *children = (int(holder.stdout.readline()) for _ in range(3))
                if fault == "outage":
                    self.cluster.pause("node-0")
                    self.await_end(*children)
                    self.cluster.resume("node-0")
                elif fault == "killed by name":
                    for process in (guard, holder.pid):
                        if any(b"ringctl" in Path(f"/proc/{process}/{name}").read_bytes()
                               for name in ("comm", "cmdline")):
                            os.kill(process, signal.SIGKILL)
                else:
                    os.kill(guard if fault == "guard killed" else holder.pid,
                            signal.SIGSTOP if fault == "paused" else signal.SIGKILL)
                self.ringctl("lock", fault, "--", "sh", "-c", '! test -e "/proc/$0" && ! test -e "/proc/$1"',
                             *map(str, children))
                holder.send_signal(signal.SIGCONT)
                if not fault.startswith("killed"):
                    self.assertEqual(holder.wait(WAIT_S), 1)
                    self.assertIn("so its command was ended", holder.stderr.read())

    def test_the_command_ends_with_both_processes(self):
        for name, launcher in (("both", []), ("both, as another user", AS_NOBODY)):
            holder = self.start(name, "--", *launcher, "sh", "-c", "echo $PPID $$; exec sleep 600")
            guard, command = map(int, holder.stdout.readline().split())
            self.addCleanup(end, os.pidfd_open(command))
            for number in (signal.SIGSTOP, signal.SIGKILL):
                for process in (holder.pid, guard):
                    os.kill(process, number)
            self.await_end(command)

    def test_a_descendant_that_proc_hides_ends_with_the_command(self):
        # The program is passed as a descriptor, because that user may be unable to reach the build.
        script = 'mount -t proc -o hidepid=2 proc /proc && exec "$@" 9< "$0"'
        holder = self.enterContext(subprocess.Popen(
            ["unshare", "--mount", "sh", "-c", script, RINGCTL, *AS_NOBODY, "/proc/self/fd/9", "lock", "hidden",
             "/usr/bin/python3", "-c", HIDDEN], env={**self.environment, "HOME": "/nonexistent"}, cwd="/",
            stdout=subprocess.PIPE))
        self.addCleanup(holder.kill)
        hidden = [int(word) for word in holder.stdout.readline().split()]
        for process in hidden:
            with contextlib.suppress(ProcessLookupError):
                self.addCleanup(end, os.pidfd_open(process))
        self.assertEqual((holder.wait(WAIT_S), [status_of(each)[0] for each in hidden]), (0, ["Z", "Z"]))

    def test_the_descendants_end_with_the_command_and_the_callers_own_children_do_not(self):
        script = """sleep 600 > /dev/null & echo $!
                    exec "$0" lock left -- sh -c 'setsid sleep 600 > /dev/null & echo $!'"""
        own, left = map(int, subprocess.check_output(["sh", "-c", script, RINGCTL], env=self.environment).split())
        self.addCleanup(os.kill, own, signal.SIGKILL)
        self.assertEqual([status_of(each)[0] == "Z" for each in (own, left)], [False, True])

    def test_a_command_in_a_pipeline_can_prompt_on_the_terminal(self):
        for terminal in self.terminals():
            terminal.type("""echo data | $LOCK sh -c 'echo password; read a < /dev/tty; echo "$a $(cat)"'\n""",
                          "password")
            terminal.type("secret\n", "secret data\r\nready>")

    def test_a_pager_after_the_command_can_read_the_terminal(self):
        for terminal in self.terminals():
            terminal.type("""$LOCK yes | sh -c 'read a; echo more; read a < /dev/tty; echo "key $a"'\n""", "more")
            terminal.type("q\n", "key q\r\nready>")

    def test_ctrl_c_ends_the_calling_script(self):
        for terminal in self.terminals():
            terminal.type("""bash -c '$LOCK sh -c "echo running; exec sleep 600"; echo continued'\n""", "running")
            self.assertNotIn("continued", terminal.type("\x03", "ready>"))
            terminal.type("$LOCK echo released\n", "released")

    def test_ctrl_z_stops_the_job_and_fg_resumes_it(self):
        for terminal in self.terminals():
            command = int(terminal.type("""$LOCK sh -c 'echo $$ runs; read a; echo "got $a"'\n""", " runs"))
            self.assertIn("Stopped", terminal.type("\x1a", "ready>"))
            await_true(WAIT_S, lambda: status_of(command)[0] == "T", lambda: "the command runs", every=0.05)
            terminal.type("fg\n", "read a")
            terminal.type("input\n", "got input")
