#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What is in the built programs, and what must not be.

  test_programs.py BIN-DIR BUILD-TYPE PROGRAM..."""
import collections
import json
import pathlib
import platform
import re
import subprocess
import sys
import unittest

BIN, BUILD, PROGRAMS = sys.argv[1], sys.argv[2], sys.argv[3:]
FOLDERS = ("agent", "cli", "common", "manager", "proto")


def readelf(program, *options):
    return subprocess.run(["readelf", "-W", *options, f"{BIN}/{program}"], capture_output=True, text=True,
                          check=True).stdout


@unittest.skipIf(BUILD == "Debug", "the compiler checks less without optimization")
class Hardening(unittest.TestCase):
    """What the compiler flags promise: position independence, read-only relocations, stack protector,
    stack not executable, checked libc calls, control-flow marks, zeroed local variables."""

    def each(self, *options):
        for program in PROGRAMS:
            with self.subTest(program=program):
                yield program, readelf(program, *options)

    def test_position_independent(self):
        for _, out in self.each("-h"):
            self.assertRegex(out, r"Type:\s+DYN ")

    def test_relocations_are_read_only_and_bound_at_start(self):
        for _, out in self.each("-l", "-d"):
            self.assertIn("GNU_RELRO", out)
            self.assertTrue("INTERP" not in out  # static: nothing is bound later
                            or re.search(r"\(FLAGS(_1)?\).*\b(BIND_)?NOW\b", out))

    def test_stack_is_not_executable_and_no_segment_is_both_written_and_run(self):
        for _, out in self.each("-l"):
            self.assertRegex(out, r"GNU_STACK\s+\S+\s+\S+\s+\S+\s+\S+\s+\S+\s+RW\s")
            self.assertNotRegex(out, r"LOAD .* RWE ")

    def test_stack_protector(self):
        for _, out in self.each("--syms"):
            self.assertIn("__stack_chk_fail", out)

    def test_checked_libc_calls(self):
        for program, out in self.each("--syms"):
            self.assertRegex(out, r"__\w+_chk\b")

    def test_every_file_has_the_options_that_leave_no_mark_in_a_program(self):
        top = pathlib.Path(__file__).resolve().parents[2]
        entries = [entry for entry in json.loads(pathlib.Path(BIN, "../compile_commands.json").read_text())
                   if entry["file"].startswith(tuple(f"{top}/{folder}/" for folder in FOLDERS))]
        self.assertTrue(entries)
        for entry in entries:  # the last of each option counts
            self.assertEqual(["-D_FORTIFY_SOURCE=3"], re.findall(r"-[DU]_FORTIFY_SOURCE\S*", entry["command"])[-1:],
                             entry["file"])
            self.assertEqual(["zero"], re.findall(r"-ftrivial-auto-var-init=(\S+)", entry["command"])[-1:],
                             entry["file"])

    @unittest.skipUnless(platform.machine() == "x86_64", "marks of x86-64")
    def test_control_flow_marks(self):
        for program in PROGRAMS:
            with self.subTest(program=program):
                # Our own code has the marks. The note that the whole program has them is absent:
                # Debian 12's start files and some of its libraries are built without.
                code = subprocess.run(["objdump", "-d", "--no-show-raw-insn", f"{BIN}/{program}",
                                       "--disassemble=main"], capture_output=True, text=True, check=True).stdout
                self.assertIn("endbr64", code)

    def test_no_search_path_for_libraries(self):
        for _, out in self.each("-d"):
            self.assertNotRegex(out, r"R(UN)?PATH")


class Footprint(unittest.TestCase):
    """What would make each process larger without anybody noticing. tests/bench measures the whole."""

    def test_threads_have_little_of_their_own(self):
        """Thread-local buffers are written to, hence in memory, once for each thread of the pool."""
        for program in PROGRAMS:
            with self.subTest(program=program):
                tls = re.search(r"^\s+TLS\s+\S+\s+\S+\s+\S+\s+\S+\s+(0x\w+)", readelf(program, "-l"), re.M)
                self.assertLessEqual(int(tls[1], 16) if tls else 0, 2048)

    def test_libraries_for_archives_are_in_one_program(self):
        """libarchive brings libxml2, ICU and libstdc++ along."""
        users = [p for p in PROGRAMS if "libarchive" in readelf(p, "-d")]
        self.assertEqual(["swarm-unpack"], users)


class FailedAllocations(unittest.TestCase):
    def test_shim_and_netd_never_exit_on_a_failed_allocation(self):
        """The linker drops unreachable functions, so a single call of sw_malloc() would bring this one in."""
        for program, exits in (("swarm-shim", False), ("swarm-netd", False), ("swarmd", True)):
            with self.subTest(program=program):
                self.assertEqual(exits, "sw_out_of_memory" in readelf(program, "--syms"))


class UnusedFunctions(unittest.TestCase):
    """The compiler reports only static functions that nobody calls. This reads the sources, because the symbols of a
    program also lack every function that was inlined."""

    # Only tests call these. They use the private state of their module.
    FOR_TESTS = {"api_wait_count", "consensus_is_ready", "consensus_member_promote", "consensus_open", "deflater_free",
                 "keymem_used", "problem_reset", "sw_aead_provider", "sw_allocator_set", "sw_rpc_server_port"}

    COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'""", re.S)
    SIGNATURE = re.compile(r"^(?:\[\[nodiscard]] )?(?!static|typedef|_Static)(?:\w[\w *]*[ *])?(\w+)\([^;{}]*\)"
                           r"(?:;|\n\{)", re.M)

    def test_the_product_uses_every_public_function(self):
        top = pathlib.Path(__file__).parents[2]
        declared, uses = set(), collections.Counter()
        for folder in FOLDERS:
            for path in (top / folder).rglob("*.[ch]"):
                code = self.COMMENT_OR_LITERAL.sub("", path.read_text(encoding="utf-8"))
                signatures = self.SIGNATURE.findall(code)
                if path.suffix == ".h":
                    declared.update(signatures)
                uses.update(re.findall(r"\w+", code))
                uses.subtract(signatures)
        unused = {name for name in declared if uses[name] == 0}
        self.assertEqual(self.FOR_TESTS, unused, "delete an unused function, or move it to the tests that need it")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
