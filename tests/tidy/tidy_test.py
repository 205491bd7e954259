"""Protects tests/tidy/tidy.py: each rule must find what it is for, and pass what is right."""

import os
import tempfile
import unittest

import tidy


def findings(rule, path, text):
    return [message for _, message in rule(path, text.split("\n"))]


class TidyTest(unittest.TestCase):
    def test_a_replaced_symbol_is_found(self):
        for path, line in (("node/CMakeLists.txt", "target_link_options(a INTERFACE -Wl,--wrap=${symbol})"),
                           ("common/a.cc", 'extern "C" int accept4(int listener, sockaddr* address) {'),
                           ("node/a.cc", 'void* original = dlsym(RTLD_NEXT, "read");'),
                           ("node/a.cc", "namespace leveldb {"), ("node/a.cc", 'void Add() asm("_ZN7leveldb3AddEv");')):
            self.assertTrue(findings(tidy.check_replaced_symbols, path, line), line)
            self.assertFalse(findings(tidy.check_replaced_symbols, "tests/a.cc", line), line)
        self.assertFalse(findings(tidy.check_replaced_symbols, "node/a.h", "namespace leveldb {"))

    def test_layers_point_down_only(self):
        self.assertTrue(findings(tidy.check_layering, "common/a.h", '#include "model/item.h"'))
        self.assertTrue(findings(tidy.check_layering, "replication/a.h", '#include "model/item.h"'))
        self.assertTrue(findings(tidy.check_layering, "client/a.h", '#include "node/partition/partition.h"'))
        self.assertTrue(findings(tidy.check_layering, "node/a.h", '#include "tests/simulation/x.h"'))
        self.assertFalse(findings(tidy.check_layering, "node/a.h", '#include "replication/types.h"'))
        self.assertTrue(findings(tidy.check_layering, "node/partition/a.h", '#include "client/routing/router.h"'))
        self.assertFalse(findings(tidy.check_layering, "node/service/a.h", '#include "client/routing/router.h"'))
        self.assertFalse(findings(tidy.check_layering, "node/a.h", '#include "client/serving/data_server.h"'))
        self.assertTrue(findings(tidy.check_sub_folders, "client/cache/a.h", '#include "client/serving/data_server.h"'))
        self.assertTrue(findings(tidy.check_layering, "ctl/apply/table_request.cc", '#include "gateway/dynamodb/a.h"'))

    def test_a_long_function_is_found_and_a_long_class_is_not(self):
        body = "  x();\n" * 80
        self.assertTrue(findings(tidy.check_lengths, "a.cc", "void F() {\n" + body + "}\n"))
        self.assertFalse(findings(tidy.check_lengths, "a.cc", "class F {\n" + "  int x;\n" * 80 + "};\n"))

    def test_sub_folders_point_down_only(self):
        def refuses(path, header):
            return findings(tidy.check_sub_folders, path, f'#include "{header}"')

        self.assertTrue(refuses("node/index/a.h", "node/partition/partition.h"))
        self.assertFalse(refuses("node/partition/a.h", "node/index/a.h"))
        self.assertTrue(refuses("node/service/a.h", "node/node.h"))
        self.assertFalse(refuses("replication/raft/a.h", "replication/types.h"))
        self.assertTrue(refuses("gateway/redis/a.h", "gateway/dynamodb/gateway.h"))
        self.assertTrue(refuses("node/unlisted/a.h", "common/base/check.h"))

    def test_a_long_function_is_found_whatever_its_signature_looks_like(self):
        body = '  x("}", \'}\');  // }\n' * 80
        for signature in ("void F(int a,\n       int b) {", "template <class T>\nvoid F(T a = {}) {",
                          "F::F(int a)\n    : a_{a} {", "void F(struct stat a) const {"):
            text = f"namespace n {{\n{signature}\n{body}}}\n}}\n"
            self.assertEqual(len(findings(tidy.check_lengths, "a.cc", text)), 1, signature)
        self.assertFalse(findings(tidy.check_lengths, "a.cc", "constexpr int kTable[] = {\n" + "  1,\n" * 80 + "};\n"))

    def test_a_long_line_and_a_long_file_are_found(self):
        self.assertTrue(findings(tidy.check_lengths, "a.cc", "x" * 101))
        with tempfile.NamedTemporaryFile("w", buffering=1) as file:
            file.write("x\n" * 601)
            (advice,) = tidy.advise_on_sizes([os.path.relpath(file.name, tidy.ROOT)])
        self.assertIn("601 lines", advice)

    def test_banned_calls_are_found_outside_their_place_only(self):
        self.assertTrue(findings(tidy.check_banned, "node/a.cc", "db->GetSnapshot();"))
        self.assertTrue(findings(tidy.check_banned, "node/a.cc", "std::mutex m;"))
        self.assertTrue(findings(tidy.check_banned, "replication/a.cc", "std::chrono::steady_clock::now();"))
        self.assertTrue(findings(tidy.check_banned, "coordinator/a.cc", "#include <leveldb/db.h>"))
        self.assertFalse(findings(tidy.check_banned, "common/base/mutex.h", "std::mutex m;"))
        self.assertFalse(findings(tidy.check_banned, "node/a.cc", "// never db->GetSnapshot()"))

    def test_a_writer_that_bypasses_the_replacement_is_found(self):
        for call in ("std::ofstream file(path);", 'std::fopen(path.c_str(), "wb");', "open(path, O_WRONLY);",
                     "std::rename(a, b);", "files.Rename(a, b);", "files.OpenForWrite(path, WriteMode::kTruncate);",
                     "std::filesystem::copy_file(a, b);"):
            self.assertTrue(findings(tidy.check_writers, "ctl/a.cc", call), call)
            self.assertFalse(findings(tidy.check_writers, "replication/log/log.cc", call), call)
        for call in ("std::ifstream file(path);", 'std::fopen(path.c_str(), "rb");', "ReplaceFile(files, path, text);"):
            self.assertFalse(findings(tidy.check_writers, "ctl/a.cc", call), call)

    def test_unfinished_work_and_wrong_guards_are_found(self):
        self.assertTrue(findings(tidy.check_finished, "a.cc", "// TO" + "DO: later"))
        self.assertTrue(findings(tidy.check_guard, "common/a.h", "#ifndef A_H"))
        self.assertFalse(findings(tidy.check_guard, "common/a.h", "#ifndef RINGLEADER_COMMON_A_H_"))
