#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The licences of the programs' libraries, and what the programs need of the oldest supported systems.

  test_libraries.py BUILD-DIR"""
import json
import pathlib
import platform
import re
import subprocess
import sys
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(sys.argv[1])

# The sonames that both Ubuntu 22.04 and RHEL 9 (without EPEL) have, with the newest symbol version that both define.
BASELINE = {
    "ld-linux-aarch64.so.1": "GLIBC_2.34",
    "ld-linux-x86-64.so.2": "GLIBC_2.34",
    "libarchive.so.13": None,
    "libc.so.6": "GLIBC_2.34",
    "libcrypto.so.3": "OPENSSL_3.0.0",
    "libcurl.so.4": None,
    "liblz4.so.1": None,
    "libm.so.6": "GLIBC_2.34",
    "libmicrohttpd.so.12": None,
    "libnettle.so.8": "NETTLE_8",
    "libnghttp2.so.14": None,
    "libnl-3.so.200": None,
    "libpcre2-8.so.0": None,
    "libresolv.so.2": "GLIBC_2.34",
    "libseccomp.so.2": None,
    "libssl.so.3": "OPENSSL_3.0.0",
    "libyaml-0.so.2": None,
    "libz.so.1": "ZLIB_1.2.9",
    "libzstd.so.1": None,
}
LAST_CURL_OPTION = 308  # CURLOPT_DOH_SSL_VERIFYSTATUS of libcurl 7.76
CURL_OPTIONS_WITH_FALLBACK = {"agent/image/registry/helper/http.c": {"CURLOPT_PREREQFUNCTION", "CURLOPT_PREREQDATA"}}


def list_libraries(*options):
    return subprocess.run([TOP / "deploy/licenses/list", BUILD, *options], capture_output=True, text=True, timeout=240)


def readelf(option, program):
    return subprocess.check_output(["readelf", "-W", option, program], text=True, timeout=60)


def is_at_most(version, newest):
    """False for a version without a number, such as GLIBC_PRIVATE or GLIBC_ABI_DT_RELR."""
    a, b = (re.fullmatch(r"(\D+)([\d.]+)", text or "") for text in (version, newest))
    return bool(a and b) and a[1] == b[1] and [*map(int, a[2].split("."))] <= [*map(int, b[2].split("."))]


class Licences(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.result = list_libraries("--json")
        cls.rows = json.loads(cls.result.stdout or "[]")

    def test_every_library_has_an_allowed_licence(self):
        for row in self.rows:
            print(f"{row['name']} ({row['linkage']}): {row['license']}: {' '.join(row['programs'])}")
        self.assertEqual(0, self.result.returncode, self.result.stderr)

    def test_static_indirect_and_dlopened_libraries_are_found(self):
        found = {(program, row["name"], row["linkage"], row["source_required"])
                 for row in self.rows for program in row["programs"]}
        self.assertEqual(set(), {("swarm-shim", "libc", "static", True), ("swarm-shim", "libgcc", "static", False),
                                 ("swarm-manager", "libraft", "static", True),
                                 ("swarm-logger", "libcurl", "shared", False),
                                 ("swarmd", "libgmp", "indirect", False)} - found)

    def test_unknown_libraries_and_other_licences_are_refused(self):
        text = (TOP / "deploy/licenses/libraries.toml").read_text()
        changes = {"libuv": "MIT AND GPL-2.0-only", "libgmp": "GPL-2.0-or-later", "libz": "BSD-4-Clause", "libyaml": ""}
        for name, licence in changes.items():
            text = re.sub(rf"(?m)^{name} = .*", licence and f'{name} = "{licence}"', text)
        with tempfile.NamedTemporaryFile("w") as table:
            print(text, file=table, flush=True)
            result = list_libraries("--table", table.name)
        self.assertEqual(1, result.returncode)
        self.assertEqual(set(changes), set(re.findall(r"list: (\S+) .* is not allowed", result.stderr)))

    def test_copyright_file_names_the_linked_libraries_with_their_licences(self):
        parts = (TOP / "deploy/packaging/copyright").read_text().split("These are shared libraries")
        for linkage, part in zip(("static", "shared"), parts, strict=True):
            listed = dict(re.findall(r"(?m)^  (lib\S+) +(.*)", part))
            if "X86-64" not in readelf("-h", BUILD / "bin/swarmd"):
                listed.pop("libIPSec_MB", None)
            linked = {row["name"]: row["license"] for row in self.rows
                      if row["linkage"] == linkage and row["programs"] != ["swarm-static"]}
            linked.setdefault("libm", linked["libc"])  # the optimizer may replace all calls of it
            self.assertEqual(listed, linked)


class OldestSystems(unittest.TestCase):
    def programs(self):
        programs = sorted(BUILD.glob("bin/swarm*"))
        self.assertIn(BUILD / "bin/swarmd", programs)
        return programs

    def test_sonames(self):
        needs = [(program.name, soname) for program in self.programs()
                 for soname in re.findall(r"\(NEEDED\).*\[(.*)\]", readelf("-d", program))]
        self.assertIn(("swarm-registry", "libcurl.so.4"), needs)
        self.assertEqual([], [need for need in needs if need[1] not in BASELINE])

    @unittest.skipUnless(platform.freedesktop_os_release().get("VERSION_CODENAME") == "bookworm",
                         "only programs that are built on Debian 12 run on older systems")
    def test_symbol_versions(self):
        needs = [(program.name, entry.split()[0], version) for program in self.programs()
                 for entry in readelf("-V", program).split("File: ")[1:]
                 for version in re.findall(r"Name: (\S+)", entry)]
        self.assertIn(("swarmd", "libc.so.6", "GLIBC_2.34"), needs)
        self.assertEqual([], [need for need in needs if not is_at_most(need[2], BASELINE.get(need[1]))])

    def test_curl_options(self):
        """An option is a number, so the loader cannot notice that an older libcurl lacks it."""
        header = next(pathlib.Path("/usr/include").glob("*/curl/curl.h")).read_text()
        newer = {name for name, number in re.findall(r"\((CURLOPT_\w+),\s+\w+,\s+(\d+)", header)
                 if int(number) > LAST_CURL_OPTION}
        self.assertIn("CURLOPT_PROTOCOLS_STR", newer)
        used = {str(path.relative_to(TOP)): options
                for part in ("agent", "cli", "common", "manager") for path in (TOP / part).rglob("*.c")
                if (options := newer & set(re.findall(r"(CURLOPT_\w+),", path.read_text())))}
        self.assertEqual(CURL_OPTIONS_WITH_FALLBACK, used)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
