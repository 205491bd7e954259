"""Style that a machine can check: layering, lengths, banned calls, formatting, house rules.

Each rule is a function that takes a source file and yields (line number, message). tidy_test.py shows that
each rule finds what it is for. Prints `file:line: message` for each finding, and a closing count of rules.
"""

import os
import re
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

# DESIGN section 2: a folder may include itself and what stands below it.
LAYERS = ["standalone", "ctl", "coordinator", "node", "gateway", "jobs", "client", "replication", "access",
          "dynamodb", "redis", "model", "common", "proto"]
# The top folders that only group layers. The rules name a file as an #include does, without them.
INCLUDE_ROOTS = ("lib/", "tools/")
# Folders that must not include these lower folders either.
FORBIDDEN_EDGES = {
    "coordinator": ["node"],
    "node": ["gateway", "jobs", "dynamodb", "client/cache", "client/include"],
    "node/partition": ["client/routing"],
    "ctl": ["coordinator", "node", "gateway", "client/serving", "replication"],
    "gateway": ["replication"],
    "jobs": ["replication"],
    "client": ["replication", "dynamodb", "redis"],
    "replication": ["access", "dynamodb", "redis", "model"],
    "dynamodb": ["redis"],
}
# The sub-folders of each folder, lowest first. A file may include its own sub-folder and earlier ones. "." stands for
# the files directly in the folder; where a list omits it, these files are shared by all sub-folders.
SUB_FOLDERS = {
    "common": ["base", "probes", "env", "async", "flow", "crypto", "encryption", "net", "http", "options", "aws",
               "object_store", "metrics", "process", "server"],
    "model": [".", "codec", "json", "expression", "partiql"],
    "redis": ["protocol", "collections", "commands", "dump", "items"],
    "dynamodb": ["request", "tables"],
    "replication": [".", "raft", "log", "transport", "lease", "replica", "runtime"],
    "access": ["policy", "identity", "audit", ".", "oidc", "iam"],
    "jobs": ["formats", "snapshot", "runner", "triggers", "regions", "steps", "backup", "transfer", "calls", "."],
    "client": ["include", "protocol", "routing", "cache", "board", "calls", "table", "key_value", "connection",
               "serving"],
    "gateway": ["workers", "calls", "grpc", "key_value", "data", "dynamodb", "redis", "console", "."],
    "gateway/dynamodb": ["operations", "lambda"],
    "gateway/redis": ["io", "storage", "scripts", "execution", "messaging", "background", "server", "."],
    "ctl": ["frame", "cluster", "access", "jobs", "transfer", "apply", "copy", "repair", "tables", "key_value", "redis", "."],
    "node": ["damage", "storage", "lease", "execution", "index", "background", "nearest", "search", "partition",
             "service", "maintenance", "membership", "."],
    "node/partition": ["state", "queue", "write", "background", "transaction", "."],
    "coordinator": ["metadata", "placement", "health", "sickness", "bootstrap", "control", "recovery", "service", "auth", "."],
    "tests/simulation": ["env", "checkers", "run", "raft", "cluster", "gateways", "sick", "regions", "key_value", "."],
}
# The two protocols are independent of each other, and so are the kinds of job.
FORBIDDEN_SUB_FOLDER_EDGES = {("gateway", "redis", "dynamodb"), ("jobs", "regions", "triggers"),
                              *(("jobs", kind, other) for kind in ("steps", "backup", "transfer") for other in ("triggers", "regions"))}
# A call or header, where it is allowed, and why nowhere else.
BANNED = [
    (r"(?i)cluster_?version(_|\(\))? [<>]=? (\d|feature::)", ("tests/",), "ask HasFeature of common/process/features.h"),
    (r"\bGetSnapshot\(\)", (), "LevelDB 1.23 can resurrect deleted data under a snapshot: use iterators"),
    (r"\bRepairDB\b", (), "a damaged replica is rebuilt from its peers, never repaired in place"),
    (r"\bstd::(recursive_|shared_)?mutex\b|\babsl::Mutex\b", ("common/base/mutex.h", "tests/"), "use common/base/mutex.h"),
    (r"\b(steady_clock|system_clock|high_resolution_clock|clock_gettime|gettimeofday)\b",
     ("common/env/clock.cc", "common/env/task_queue.", "common/net/grpc_network", "tests/", "client/bench", "client/board/reader.cc"), "time comes in through common/env/clock.h"),
    (r"\bstd::(random_device|mt19937|rand)\b|\brand\(\)", (), "randomness comes in through common/env/random.h"),
    (r"\b(sleep_for|usleep|nanosleep)\b", ("common/env/clock.cc", "tests/"), "post a timer to an executor instead"),
    (r"\bstd::(thread|async|jthread)\b", ("common/", "tests/"), "threads come from common/env/executor.h"),
    (r"\bfopen\(|\bstd::(o|i)?fstream\b|::open\(", ("common/", "tests/", "client/", "ctl/", "jobs/formats/"), "files come in through common/env/file_system.h"),
    (r"#include <(grpc|grpcpp)/", ("common/net/grpc_network", "tests/"), "gRPC stays behind common/net/network.h"),
    (r"#include <leveldb/|#include \"leveldb/", ("node/", "tests/"), "only node/ knows LevelDB"),
    (r"\bstd::unordered_(map|set)\b", ("tests/",), "iteration order must not reach a message, the log or a hash"),
]
# Calls that create, overwrite or rename a file.
WRITES_FILE = re.compile(
    r"\bstd::(basic_)?(o?fstream|filebuf)\b|\bf(re|d)?open\(.*\"(r\+|rb\+|[wa][b+xe]*)\""
    r"|\bO_(WRONLY|RDWR|CREAT|TRUNC)\b"
    r"|\b(creat|mk[o]?stemps?|rename(at2?)?|(?<=[.>])Rename|OpenForWrite|CreateReplacement|CreateEncryptedFile)\("
    r"|\b(filesystem|fs)::(copy|copy_file|resize_file)\(")
# The files that may make such calls, and why they need not use common/env/file_replacement.h.
OWN_WRITERS = {
    "common/env/file_": "the replacement itself, and its interface",
    "common/env/posix_file_system.cc": "the system calls",
    "common/encryption/encrypted_file": "the same calls, with encryption",
    "common/encryption/open_directory.cc": "encrypts a tree in place, with one sync for each folder",
    "access/audit/file_series.cc": "appends to a log",
    "ctl/repair/save_file.cc": "appends to a log",
    "node/membership/kept_metadata.cc": "appends to a log",
    "replication/log/log.cc": "appends to a log",
    "replication/log/log_witness.cc": "overwrites one checksummed sector",
    "replication/lease/promise_record.cc": "overwrites one checksummed sector",
    "replication/replica/snapshot_receiver.cc": "fills a new directory, which counts once the log names it",
    "replication/replica/replica_open.cc": "renames directories",
    "replication/runtime/replica_host.cc": "renames directories",
    "node/storage/leveldb_env.cc": "LevelDB syncs and renames its own files",
    "node/storage/store.cc": "probes for space",
    "node/storage/store_capture.cc": "fills a new directory",
    "node/partition/state/range_hasher.cc": "keeps a cursor whose loss only repeats work",
    "jobs/formats/scratch_file.cc": "has no name, and ends with its process",
    "standalone/temporary_directory.cc": "names a lock",
    "gateway/redis/scripts/script_pool.cc": "opens /dev/null",
}
# The ways to put our code in the place of a library's, in sources and in CMake's files.
REPLACES_SYMBOL = re.compile(r'--(wrap|defsym)\b|\b__(wrap|real)_\w+|\bRTLD_NEXT\b|\bextern "C"|\b_*asm_*\s*\(\s*"\w+"'
                             r"|\bnamespace (leveldb|grpc|grpc_core|google|absl)\b[\w:]* \{$")
# The files that may use them, and why. A library is otherwise used through its public interface.
OWN_SYMBOLS = {
    "client/board/": "exports its own functions to interpreters",
    "gateway/redis/scripts/interpreter.cc": "declares the entry points of Lua's C modules",
    "gateway/redis/scripts/string_hash.cc": "keeps scripts from flooding Lua 5.1's table of strings",
}
# The only functions that are replaced at link time. node/storage.md gives the gains of LevelDB's two.
REPLACED_FUNCTIONS = re.compile(r"--wrap=(luaS_newlstr|_ZN7leveldb7Version11UpdateStatsERKNS0_8GetStatsE)\b"
                                r"|\b__wrap__ZN7leveldb7Version11UpdateStatsERKNS0_8GetStatsE\b"
                                r"|^namespace leveldb::crc32c \{$")
UNFINISHED = re.compile(r"\b(TODO|FIXME|XXX|HACK)\b|\b[Ff]or now\b")
LINE_LENGTH_MAX = 100
FUNCTION_LENGTH_MAX = 70
FILE_LENGTH_MAX = 600
FOLDER_SOURCES_MAX = 40
# Functions of release 0fd7fb2 that exceed the limit, by file and name. Shorten them; never add one.
LONG_FUNCTIONS = {
    ("coordinator/placement/balancer_moves.cc", "Balancer::Advance"),
    ("tests/simulation/cluster/cluster_run.cc", "DrawCluster"),
}
COMMENT_OR_LITERAL = re.compile(r'//[^\n]*|/\*.*?\*/|R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"'
                                r"|'(?:\\\w+|\\.|[^'\\\n])'", re.S)
NOT_A_FUNCTION = re.compile(r"\b(namespace|class|struct|enum|union|extern)\b")


def include_name(path: str) -> str:
    return path.partition("/")[2] if path.startswith(INCLUDE_ROOTS) else path


def layer_of(path):
    top = path.split("/")[0]
    return top if top in LAYERS else None


def is_forbidden(path: str, header: str) -> bool:
    return any(path.startswith(f"{user}/") and header.startswith(f"{used}/")
               for user, folders in FORBIDDEN_EDGES.items() for used in folders)


def check_layering(path, lines):
    """A file includes only its own layer and those below it."""
    layer = layer_of(path)
    if layer is None:
        return
    for number, line in enumerate(lines, 1):
        match = re.match(r'#include "(([a-z]+)/[^"]*)', line)
        other = match and match.group(2)
        if other == "tests":
            yield number, "production code includes test code"
        if other not in LAYERS or other == layer:
            continue
        if LAYERS.index(other) < LAYERS.index(layer) or is_forbidden(path, match.group(1)):
            yield number, f"{layer}/ must not know {other}/"


def sub_folder_of(path: str, folder: str) -> str:
    first, slash, _ = path.removeprefix(f"{folder}/").partition("/")
    return first if slash else "."


def check_sub_folders(path: str, lines: list[str]) -> Iterator[tuple[int, str]]:
    """Within a folder, a file includes only its own sub-folder and lower ones."""
    for folder in SUB_FOLDERS:
        if path.startswith(f"{folder}/"):
            yield from check_order_within(folder, path, lines)


def check_order_within(folder: str, path: str, lines: list[str]) -> Iterator[tuple[int, str]]:
    order, own = SUB_FOLDERS[folder], sub_folder_of(path, folder)
    if own == "." and own not in order:
        return
    if own not in order:
        yield 1, f"{folder}/{own}/ needs a place in SUB_FOLDERS of tests/tidy/tidy.py"
        return
    for number, line in enumerate(lines, 1):
        match = re.match(rf'#include "({folder}/[^"]*)', line)
        other = sub_folder_of(match.group(1), folder) if match else own
        if other in order[order.index(own) + 1:] or (folder, own, other) in FORBIDDEN_SUB_FOLDER_EDGES:
            yield number, f"{folder}/{own}/ must not include {folder}/{other}/"


def functions_of(lines: list[str]) -> Iterator[tuple[str, int, int]]:
    """Yields the name of each function, and the lines of its opening and closing braces."""
    code = COMMENT_OR_LITERAL.sub(lambda match: "\n" * match.group().count("\n"), "\n".join(lines))
    opened: list[tuple[str, int, bool]] = []  # head, line, and whether it is a namespace or class
    head, number = "", 1
    for piece in re.split(r"([{};])", code):
        number += piece.count("\n")
        if piece == "{":
            outside_brackets = re.sub(r"<.*>|\(.*\)", "", head, flags=re.S)
            opened.append((head, number, bool(NOT_A_FUNCTION.search(outside_brackets))))
        elif piece == "}" and opened:
            signature, start, is_scope = opened.pop()
            is_data = signature.rstrip().endswith(("=", "(", ",")) or (signature.strip() and ")" not in signature)
            if not is_scope and not is_data and all(scope for _, _, scope in opened):
                name = re.search(r"TEST\w*\(\s*\w+,\s*(\w+)|([\w:~]+)\(", signature)
                yield (name.group(1) or name.group(2) if name else ""), start, number
        head = "" if piece in ("{", "}", ";") else piece


def check_lengths(path, lines):
    """Lines and functions stay readable."""
    for number, line in enumerate(lines, 1):
        # A test's expected text stays in one piece: clang-format leaves literals alone.
        whole_text = path.startswith("tests/") and '"' in line
        if len(line) > LINE_LENGTH_MAX and "://" not in line and not whole_text:
            yield number, f"{len(line)} columns; at most {LINE_LENGTH_MAX}"
    for name, start, end in functions_of(lines):
        if end - start > FUNCTION_LENGTH_MAX and (path, name) not in LONG_FUNCTIONS:
            yield start, f"{name} is a function of {end - start} lines; at most {FUNCTION_LENGTH_MAX}"


def check_banned(path, lines):
    """Calls that an invariant of the project rules out."""
    for number, line in enumerate(lines, 1):
        code = line.split("//")[0]
        for pattern, allowed, reason in BANNED:
            if re.search(pattern, code) and not path.startswith(tuple(allowed)):
                yield number, f"{re.search(pattern, code).group(0)}: {reason}"


def check_writers(path: str, lines: list[str]) -> Iterator[tuple[int, str]]:
    """A file that somebody relies on later is replaced in the one safe way."""
    if layer_of(path) is None or path.startswith(tuple(OWN_WRITERS)):
        return
    for number, line in enumerate(lines, 1):
        if match := WRITES_FILE.search(line.split("//")[0]):
            yield number, (f"{match.group(0)}: write files with ReplaceFile or FileReplacement, "
                           "or give the reason in OWN_WRITERS of tests/tidy/tidy.py")


def check_replaced_symbols(path: str, lines: list[str]) -> Iterator[tuple[int, str]]:
    """The product replaces no function of a library, and defines nothing in a library's namespace."""
    if path.startswith(("tests/", *OWN_SYMBOLS)):
        return
    for number, line in enumerate(lines, 1):
        code = REPLACED_FUNCTIONS.sub("", line.split("//")[0])
        match = REPLACES_SYMBOL.search(code)
        # A header may declare a library's class, so that it need not include the library.
        if match and not (path.endswith(".h") and match.group(0).startswith("namespace")):
            yield number, f"{match.group(0)}: use the library's public interface, and replace none of its symbols"


def check_finished(path, lines):
    """Nothing is left for later in the code."""
    for number, line in enumerate(lines, 1):
        if UNFINISHED.search(line):
            yield number, "reads like unfinished work"


def check_guard(path, lines):
    """A header's guard is its path."""
    if not path.endswith(".h"):
        return
    guard = "RINGLEADER_" + re.sub(r"[^A-Z0-9]", "_", path.upper()) + "_"
    if not any(line == f"#ifndef {guard}" for line in lines):
        yield 1, f"the include guard should be {guard}"


RULES = [check_layering, check_sub_folders, check_lengths, check_banned, check_writers, check_replaced_symbols,
         check_finished, check_guard]


def check_format(paths):
    """clang-format has nothing to change."""
    result = subprocess.run(["clang-format", "--dry-run", *paths], cwd=ROOT, capture_output=True, text=True)
    for match in re.finditer(r"^(\S+?):(\d+):\d+: warning: (.*)$", result.stderr, re.M):
        yield match.group(1), int(match.group(2)), "clang-format would change this line"


def check_pages():
    """Each folder of the house has its page."""
    for folder in (root + layer for root in ("", *INCLUDE_ROOTS) for layer in LAYERS):
        if os.path.isdir(f"{ROOT}/{folder}") and os.listdir(f"{ROOT}/{folder}"):
            if not os.path.exists(f"{ROOT}/{folder}/README.md"):
                yield folder, 1, "has no README.md: what it does, data flow, formats, failure cases"


def advise_on_sizes(paths: list[str]) -> Iterator[str]:
    """Names long files and full folders. They fail nothing, because a cap makes people split by size and not by job."""
    for path in paths:
        with open(f"{ROOT}/{path}", encoding="utf-8") as file:
            if (lines := sum(1 for _ in file)) > FILE_LENGTH_MAX:
                yield f"{path} has {lines} lines; split it if it has two jobs"
    for folder, count in Counter(os.path.dirname(path) for path in paths).items():
        if count > FOLDER_SOURCES_MAX:
            yield f"{folder} has {count} source files; consider sub-folders"


def source_files(patterns=("*.cc", "*.h")):
    listed = subprocess.run(["git", "ls-files", "-co", "--exclude-standard", *patterns], cwd=ROOT,
                            capture_output=True, text=True, check=True).stdout.split()
    return [path for path in listed if os.path.exists(f"{ROOT}/{path}")]


def main():
    paths = source_files()
    findings_by_rule = {rule: [] for rule in RULES}
    build_files = source_files(("*CMakeLists.txt", "*.cmake"))
    for path in paths + build_files:
        with open(f"{ROOT}/{path}", encoding="utf-8") as file:
            lines = file.read().split("\n")
        for rule in [check_replaced_symbols] if path in build_files else RULES:
            findings_by_rule[rule] += [(path, number, message) for number, message in rule(include_name(path), lines)]
    # Other versions break some lines differently, and Debian 13 lacks this one.
    checks_format = " version 14." in subprocess.check_output(["clang-format", "--version"], text=True)
    if checks_format:
        findings_by_rule[check_format] = list(check_format(paths))
    else:
        print("the formatting is not checked, because that needs clang-format 14")
    findings_by_rule[check_pages] = list(check_pages())
    for advice in advise_on_sizes(paths):
        print(f"advice: {advice}")
    for findings in findings_by_rule.values():
        for path, number, message in findings:
            print(f"{path}:{number}: {message}")
    failed = sum(1 for findings in findings_by_rule.values() if findings)
    print(f"{len(findings_by_rule) - failed} passed, {failed} failed" + ("" if checks_format else ", 1 skipped"))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
