"""Protects the values and numbers of ringctl's command line, which must be read as they were typed."""

import json
import time
import unittest

from cluster import Cluster


class CommandLineTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(nodes=1, replicas=1, partitions=1))

    def test_values_are_stored_as_typed(self):
        for words in (["++"], ["[a,b]"], ["0100"], ["-5"], ["-"], ["%%"], ["--", "--ttl-s="], ["--", "++"],
                      ["--coordinators", self.cluster.coordinators, "db:5432"]):
            self.cluster.ringctl("kv", "put", "typed", "++", *words, stdin="unread")
            self.assertEqual(self.cluster.ringctl("kv", "get", "typed", "++").stdout, words[-1])

    def test_a_file_name_in_brackets_is_one_name(self):
        self.cluster.ringctl("table", "create", "things", "--key", "id")
        self.assertIn("[a,b]", self.cluster.ringctl("import", "things", "[a,b]", check=False).stderr)

    def test_a_leading_zero_does_not_make_a_number_octal(self):
        before = time.time()
        self.cluster.ringctl("kv", "put", "numbers", "k", "v", "--ttl-s", "010000")
        item = json.loads(self.cluster.ringctl("export", "numbers", "--dynamodb-json").stdout)
        self.assertGreaterEqual(float(item["expires"]["N"]) + 1, before + 10000)
        self.cluster.ringctl("--timeout-ms", "09999", "kv", "get", "numbers", "k")

    def test_a_word_that_is_not_a_number_is_refused(self):
        for words in (["--ttl-s", ""], ["--ttl-s=", "5"], ["--ttl-s", "1e3"], ["--if-version", "-1"],
                      ["--if-version", ""], ["--if-version", str(2**64)]):
            result = self.cluster.ringctl("kv", "put", "refused", "k", *words, stdin="", check=False)
            self.assertEqual(result.returncode, 2, result)
            self.assertRegex(result.stderr, f"{words[0].rstrip('=')}: '.*' is not a whole number")
