#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Compares our translation of nftables commands with that of the nft program.

Each transaction is applied by both, in two network namespaces. The kernel must then hold the same ruleset, both as text
and as instructions. Needs root, nft and iproute2.

usage: test_compare.py NFT_DRIVER [SOURCE_DIRECTORY]
"""
import collections
import difflib
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

STRING = r'"(?:[^"\\\n]|\\.)*"'
SET = "add table ip t\nadd set ip t s { type mark ; }\n"


class Namespace:
    def __init__(self, *options):
        self.driver = subprocess.Popen(["unshare", "--net", *options, DRIVER, "apply"], text=True,
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.apply("") == "ok"  # the namespace exists from here on

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.driver.communicate(timeout=60)
        assert self.driver.returncode == 0

    def apply(self, text):
        print(text, end="\0", file=self.driver.stdin, flush=True)
        return self.driver.stdout.readline().strip()

    def run(self, *command, text=""):
        return subprocess.run(["nsenter", "-t", str(self.driver.pid), "--net", *command], input=text, text=True,
                              capture_output=True, timeout=120)

    def load(self, text):
        with tempfile.NamedTemporaryFile("w") as file:
            print(text, file=file, flush=True)
            return self.run("nft", "-f", file.name)

    def add_devices(self, text):
        for name in set(re.findall(r'device "(.*?)"', text)):
            self.run("ip", "link", "add", name, "type", "bridge")

    def ruleset(self, *options):
        result = self.run("nft", *options, "list", "ruleset")
        assert result.returncode == 0, result.stderr
        return result.stdout

    def contents(self):
        """The instructions of all rules, followed by the listing."""
        text = self.ruleset("--debug=netlink")
        # Elements are compared in the listing, where their order does not depend on a hash.
        text = re.sub(r"\telement .*| expires \w+", "", text)
        text = re.sub(r"(?<=elements = \{)(.*?)(?=\}\n)",
                      lambda m: ", ".join(sorted(e.strip() for e in m[1].split(","))), text, flags=re.S)
        # nft 1.1 uses one instruction for a range.
        text = re.sub(r"cmp gte reg 1 (.*) \]\n.*cmp lte reg 1 ", r"range eq reg 1 \1 ", text)
        # nft 1.1 converts this part of a MAC to host byte order. Such a mark is only a key; see test_reload.c.
        text = re.sub(r"(load 4b @ link header \+ 8 => reg 1 \]\n).*byteorder.*\n(?=.*meta set mark)", r"\1", text)
        return [line for line in text.splitlines() if line.strip()]


def commands_in_source():
    """Yields (file, pattern) for each nft command in a string of the agent. Macros and % conversions match any text."""
    for path in sorted(SOURCE.glob("agent/**/*.[ch]")):
        code = re.sub(rf"({STRING})|/\*.*?\*/|'\\?.'", lambda m: m[1] or "", path.read_text(), flags=re.S)
        for literal in re.findall(rf"{STRING}(?:[\s\\]*(?:{STRING}|[A-Z]\w*))*", code):
            text = "".join(part[1:-1] if part[0] == '"' else "%s" for part in re.findall(rf"{STRING}|\w+", literal))
            for line in text.replace('\\"', '"').split("\\n"):
                if re.match(r"(add|insert|%s) (rule|chain|set|map|element) (%|ip6? |inet |bridge |netdev )", line):
                    yield path.name, ".*".join(map(re.escape, re.split(r"(?:%[\d.*lz]*[sudx])+", line)))


class Compare(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        with tempfile.NamedTemporaryFile("r") as file:
            subprocess.run([DRIVER, "record", file.name], check=True, timeout=240)
            cls.recorded = file.read()

    def assert_same(self, expected, found):
        if expected != found:
            self.fail("\n".join(difflib.unified_diff(expected, found, "nft", "swarm", lineterm="")))

    def compare(self, transactions):
        with Namespace() as ours, Namespace() as reference, Namespace() as restored:
            for namespace in ours, reference, restored:
                namespace.add_devices("".join(transactions))
            largest = ""
            for text in transactions:
                answer, result = ours.apply(text), reference.load(text)
                # A kernel may lack "reject" in one of these families, and swarmd then uses the other.
                if re.match(r"rejected: .* (bridge|netdev) swarm_refuse.* reject ", answer) and result.returncode != 0:
                    continue
                self.assertEqual((answer, result.returncode), ("ok", 0), result.stderr)
                contents = ours.contents()
                self.assert_same(reference.contents(), contents)
                if len(contents) > len(largest):
                    largest, listing = contents, ours.ruleset()
            result = restored.load(listing)
            self.assertEqual(result.returncode, 0, result.stderr)

    def test_generated_rules_match_and_their_listing_can_be_loaded(self):
        namespaces = collections.defaultdict(list)
        for name, text in re.findall(r"^# (\w+)\n([^#]*)", self.recorded, re.M):
            namespaces[name].append(text)
        self.assertGreaterEqual(len(namespaces), 4)
        for transactions in namespaces.values():
            with self.subTest(transactions[0].splitlines()[0]):
                self.compare(transactions)

    def test_scenario_generates_every_command_in_the_source(self):
        if SOURCE is None:
            self.skipTest("needs the source directory")
        commands, lines = list(commands_in_source()), set(self.recorded.splitlines())
        self.assertGreater(len(commands), 200)
        missing = [(file, pattern.replace("\\", "")) for file, pattern in commands
                   if not any(map(re.compile(pattern).match, lines))]
        self.assertEqual(missing, [], "extend generate_all_rules() in driver.c")

    def test_other_supported_syntax_matches(self):
        self.compare(re.sub(r"^#.*\n", "", pathlib.Path(__file__).with_name("syntax.nft").read_text()).split("\n\n"))

    def test_transaction_may_exceed_the_socket_buffer_and_an_attribute(self):
        with Namespace() as ours:
            long_line = "add element ip t s { %s }\n" % ", ".join(map(str, range(10000)))
            many_lines = "".join(f"add element ip t s {{ {i} }}\n" for i in range(10000, 20000))
            self.assertEqual(ours.apply(SET + long_line + many_lines), "ok")
            self.assertEqual(ours.ruleset().count("0x"), 20000)

    def test_send_buffer_grows_in_a_user_namespace(self):
        if subprocess.run(["unshare", "--map-root-user", "true"], timeout=60).returncode != 0:
            self.skipTest("needs user namespaces")
        with Namespace("--map-root-user") as ours:
            self.assertEqual(ours.apply(SET + "".join(f"add element ip t s {{ {i} }}\n" for i in range(6000))), "ok")

    def test_first_of_many_kernel_errors_is_reported_and_nothing_is_applied(self):
        with Namespace() as ours:
            self.assertEqual(ours.apply(SET + "".join(f"delete element ip t s {{ {i} }}\n" for i in range(5000))),
                             "rejected: nftables: No such file or directory in line 3: delete element ip t s { 0 }")
            self.assertEqual(ours.ruleset(), "")
            self.assertEqual(ours.apply(SET), "ok")

    def test_failed_validation_at_commit_is_reported(self):
        with Namespace() as ours:
            self.assertRegex(ours.apply(SET + "add chain ip t c { type filter hook input priority 0 ; }\n"
                                        "add rule ip t c masquerade\nadd chain ip t d"), "^rejected: .*not supported")

    def test_unsupported_text_is_an_error_that_names_the_line(self):
        rules = ["", "log", "accept drop", "accept ; flush ruleset", "tcp dport 65536", "tcp dport 010",
                 "tcp dport 9-1", "tcp dport 1 udp dport 1", "ip6 saddr ::1", "ip saddr example.org",
                 "ip saddr 10.0.0.0/33", "ip saddr @s", "meta mark @absent", "meta mark 1-2", "meta mark { }",
                 "meta mark set ip saddr", "ip daddr set 10.0.0.1", "reject with tcp reset", "@th,1,8 0",
                 'iifname "open', 'iifname ""', 'iifname "*"', 'iifname "sixteen--letters"', 'iifname { "a*", "b" }']
        with Namespace() as ours:
            for line in ["flush ruleset", "add table arp t", "add element ip t s { 1",
                         *(f"add rule ip t c {rule}".strip() for rule in rules)]:
                self.assertRegex(ours.apply(SET + line), f"^error: .* in line 3: {re.escape(line)}$")
            self.assertRegex(ours.apply("add rule ip t c" + " counter" * 9000), "the rule is too long")
            self.assertEqual(ours.ruleset(), "")


if __name__ == "__main__":
    DRIVER, SOURCE = sys.argv[1], pathlib.Path(sys.argv[2]) if len(sys.argv) > 2 else None
    if not shutil.which("nft") or subprocess.run(["unshare", "--net", "--mount", "true"], timeout=60).returncode != 0:
        print("skipped: needs root and nft")
        sys.exit(77)
    unittest.main(argv=sys.argv[:1])
