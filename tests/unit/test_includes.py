#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rules of the tree that no compiler checks: who may include whom, leftover markers, a README in each folder.

  test_includes.py SOURCE-DIR BUILD-DIR [C-COMPILER]"""
import collections
import functools
import itertools
import os
import re
import subprocess
import sys
import unittest

TOP = os.path.abspath(sys.argv[1] if len(sys.argv) > 1 else ".")
BUILD = os.path.abspath(sys.argv[2] if len(sys.argv) > 2 else "build")
CC = sys.argv[3] if len(sys.argv) > 3 else "gcc"

CODE = ("common", "proto", "manager", "agent", "cli")  # what is installed
MAX_FILES = 48  # *.c and *.h in one folder

# Layers below: what a folder may include besides itself.
LAYERS = {
    "common/base": [],
    "common/rules": ["common/base"],
    "common/project": ["common/base", "common/rules/service", "proto"],
    "common/template": ["common/base", "proto"],
    "common/metrics": ["common/base"],
    "common/tar": ["common/base"],
    "common/pax": ["common/base"],
    "common/yaml": ["common/base"],
    "common/dockerfile": ["common/base"],
    "common/backup": ["common/base", "common/json", "common/rules", "common/rules/calendar", "proto"],
    "common/log": ["common/base"],
    "common/conf": ["common/base"],
    "common/confine": ["common/base"],
    "common/io": ["common/base", "common/log"],
    "common/http": ["common/base", "common/log", "common/io", "common/rules/node"],
    "proto": ["common/base"],
    "common/crypto": ["common/base", "common/log", "common/io", "proto"],
    "common/rpc": ["common/base", "common/log", "common/io", "common/crypto", "proto"],
    "common/tunnel": ["common/base", "common/io", "common/http", "common/rpc", "proto"],
    "common/grpc": ["common/base", "common/log", "common/io", "common/json"],
    "common/json": ["common/base", "common/rules", "proto"],
}
# The subjects of the two daemons, highest first. Each may include only those that follow it.
SUBJECTS = {
    "agent": ["main.c", "daemon", "api", "build", "cluster", "https", "storage", "container", "image", "volume", "net",
              "sandbox", "base"],
    "manager": ["main.c", "daemon", "api", "stack", "status", "migrate", "dispatcher", "backup", "https", "trust",
                "leader", "state", "storage", "service", "volume", "view"],
}
PURE = """
    agent/cluster/task agent/container/spec agent/daemon/dockerd agent/https/proxy/model
    agent/net/model agent/net/netd/dns agent/net/netd/packet agent/net/netd/path agent/net/nft
    cli/base cli/composefile cli/deploy/plan cli/doctor cli/schema cli/spec cli/stackfile cli/status cli/yaml
    common/dockerfile
    common/backup common/json common/metrics common/project common/rules common/tar common/template common/yaml
    manager/backup/cluster_restore manager/backup/data_places manager/backup/scheduled/policy
    manager/backup/volume_restore manager/https/certs
    manager/https/policy manager/migrate manager/service manager/status/alerts/policy manager/status/problems
    manager/stack manager/storage manager/view manager/volume""".split()
NOT_PURE = re.compile(r"uv\.h|uv/|sqlite3\.h|raft\.h|raft/|curl/|microhttpd\.h|time\.h|sys/time\.h|"
                      r"sys/socket\.h|sys/timerfd\.h|sys/epoll\.h|poll\.h|pthread\.h|netdb\.h|unistd\.h|"
                      r"fcntl\.h|sys/stat\.h")
IMPURE = {  # file -> header it may include nevertheless, and why
    "agent/net/netd/packet/keymem.c": "pthread.h",  # locked pages for keys, shared by the workers
}
ONLY = {"nghttp2/nghttp2.h": "common/grpc", "raft.h": "manager/state/consensus", "sodium.h": "common/crypto",
        "nettle/sha2.h": "common/crypto", "pcre2.h": "common/rules",
        "sqlite3.h": ("manager/state/store", "agent/container", "agent/cluster/worker", "agent/daemon/upgrade")}

INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]', re.M)
MARKERS = ["TO" + "DO", "FIX" + "ME", "X" * 3, "HA" + "CK"]
WORDS = re.compile(r"\b(" + "|".join(MARKERS) + r")\b")


def is_generated(parent, name):
    """Build trees lie at the top only; agent/build is source."""
    return name.startswith((".", "__pycache__")) or name.startswith("build") and os.path.samefile(parent, TOP)


@functools.cache
def all_files(root):
    found = []
    for folder, dirs, names in os.walk(os.path.join(TOP, root)):
        dirs[:] = sorted(d for d in dirs if not is_generated(folder, d))
        relative = os.path.relpath(folder, TOP)
        found += [os.path.normpath(os.path.join(relative, name)) for name in sorted(names)]
    return found


def files(*roots, ends=(".c", ".h")):
    return [path for root in roots or (".",) for path in all_files(root) if path.endswith(ends)]


@functools.cache
def text(path):
    with open(os.path.join(TOP, path), encoding="utf-8") as f:
        return f.read()


@functools.cache
def includes(path):
    """(line, quoted, name) of each."""
    content = text(path)
    return [(content.count("\n", 0, m.start()) + 1, m[1] == '"', m[2]) for m in INCLUDE.finditer(content)]


def within(folder, parent):
    return folder == parent or folder.startswith(parent + "/")


def cmake_targets():
    """Folder -> (targets of its CMakeLists.txt, names they use)."""
    made, uses = {}, {}
    call = re.compile(r"\b(swarm_library|swarm_program|add_library|target_link_libraries|swarm_test|"
                      r"add_executable)\s*\(([^)]*)\)")
    for path in files(*CODE, ends=("CMakeLists.txt",)):
        folder = os.path.dirname(path)
        content = re.sub(r"#[^\n]*", "", text(path))
        for kind, words in call.findall(content):
            words = words.split()
            name = words[0]
            if kind != "target_link_libraries":
                made.setdefault(folder, set()).add(name)
            uses.setdefault(name, set()).update(words[1:])
    return made, uses


@functools.cache
def module_of(path):
    """The nearest folder above a file that has a CMakeLists.txt. A subfolder without one belongs to its parent."""
    folder = os.path.dirname(path)
    while folder and not os.path.exists(os.path.join(TOP, folder, "CMakeLists.txt")):
        folder = os.path.dirname(folder)
    return folder


def reachable(names, uses):
    seen, todo = set(), list(names)
    while todo:
        name = todo.pop()
        if name not in seen:
            seen.add(name)
            todo.extend(uses.get(name, ()))
    return seen


class Tree(unittest.TestCase):
    maxDiff = None

    def none(self, found):
        self.assertEqual([], found, "\n" + "\n".join(found))

    def test_the_three_parts_never_include_each_other(self):
        parts = ("manager", "agent", "cli")
        bad = []
        for path in files(*CODE):
            own = path.split("/")[0]
            for line, _, name in includes(path):
                other = name.split("/")[0]
                if other in parts and other != own:
                    bad.append(f"{path}:{line}: {own} includes {name}")
        self.none(bad)

    def test_common_layers_point_one_way(self):
        bad = []
        for folder, allowed in LAYERS.items():
            for path in files(folder):
                for line, quoted, name in includes(path):
                    target = os.path.dirname(name)
                    if name.startswith("swarm/v1/"):
                        target = "proto"
                    elif not quoted or target == folder:
                        continue
                    if not within(target, folder) and target not in allowed:
                        bad.append(f"{path}:{line}: {folder} may not include {name}")
        self.none(bad)

    def test_subjects_include_only_lower_subjects(self):
        bad = []
        for root, order in SUBJECTS.items():
            self.assertEqual(set(order), {path.split("/")[1] for path in files(root)})
            for path in files(root):
                higher = order[:order.index(path.split("/")[1])]
                bad += [f"{path}:{line}: {name} is in a higher subject" for line, quoted, name in includes(path)
                        if quoted and within(name, root) and name.split("/")[1] in higher]
        self.none(bad)

    def test_readmes_list_the_subjects_in_their_order(self):
        for root, order in SUBJECTS.items():
            self.assertEqual(order[1:], re.findall(r"^\| \[`(\w+)`\]", text(f"{root}/README.md"), re.M))

    def test_modules_do_not_include_each_other(self):
        """Except that a nested module may use the types and constants of its parent, if that includes it."""
        used = collections.defaultdict(set)
        for path in files(*SUBJECTS):
            used[module_of(path)] |= {module_of(name) for _, quoted, name in includes(path)
                                      if quoted and name.split("/")[0] in SUBJECTS} - {module_of(path)}
        used = {module: {other for other in others if not (within(module, other) and module in used[other])}
                for module, others in list(used.items())}
        self.none([f"{module} depends on itself" for module in used if module in reachable(used[module], used)])

    def test_unit_tests_mirror_the_source(self):
        folders = {os.path.dirname(path) for path in files("tests/unit", ends=(".c",))}
        self.none([f"{folder} has no counterpart" for folder in sorted(folders)
                   if not os.path.isdir(os.path.join(TOP, os.path.relpath(folder, "tests/unit")))])

    def test_pure_folders_know_no_clock_socket_or_file(self):
        bad = []
        for folder in PURE:
            self.assertTrue(os.path.isdir(os.path.join(TOP, folder)), folder)
            for path in files(folder):
                for line, quoted, name in includes(path):
                    if IMPURE.get(path) == name:
                        continue
                    if (not quoted and NOT_PURE.fullmatch(name)) or within(os.path.dirname(name), "common/io") \
                            or within(os.path.dirname(name), "common/rpc") \
                            or within(os.path.dirname(name), "common/http"):
                        bad.append(f"{path}:{line}: {folder} is pure, {name} is not")
        self.none(bad)

    def test_each_wrapped_library_has_one_includer(self):
        bad = []
        for path in files(*CODE):
            for line, quoted, name in includes(path):
                owner = ONLY.get(name)
                if owner and not quoted:
                    owners = (owner,) if isinstance(owner, str) else owner
                    if module_of(path) not in owners:
                        bad.append(f"{path}:{line}: only {owner} includes <{name}>")
        self.none(bad)

    def test_integers_have_one_parser(self):
        call = re.compile(r"\b(strtou?ll?|strto[iu]max|ato(i|ll?))\((?!3?\))")
        self.none([f"{path}: use common/base/parse.h" for path in files(*CODE)
                   if path != "common/base/parse.c" and call.search(text(path))])

    def test_programs_are_run_by_one_function(self):
        allowed = ("common/io/run.c", "agent/image/child.c", "agent/sandbox/host.c")  # the last two do not wait
        self.none([f"{path}: use common/io/run.h or common/io/helper.h" for path in files(*CODE)
                   if path not in allowed and "#include <spawn.h>" in text(path)])

    def test_results_that_report_an_error_are_nodiscard(self):
        """For the functions in headers. tests/lint finds the other results that are dropped."""
        declaration = re.compile(r"^((?:\[\[.*?\]\]\s+|__attribute__\(.*?\)\)\s+|static |inline )*)"
                                 r"(?:int|long|pid_t|ssize_t)\s(\w+)\(([^;{]*)", re.M)
        self.none([f"{path}: {name}() needs [[nodiscard]]" for path in files(*CODE, ends=(".h",))
                   if path != "common/base/err.h"  # those only fill in an error
                   for before, name, parameters in declaration.findall(text(path))
                   if re.search(r"(?<!const )struct sw_err\s+\*", parameters) and "[[nodiscard]]" not in before])

    def test_json_members_have_one_reader(self):
        reader = re.compile(r'\{\n.* (\w+) = (json_string_value\(json_object_get|docker_json_str)\(\w+, [\w"]+\)+;\s+'
                            r'return \1 [!=]= NULL \? (\1 : ""|"" : \1);')
        self.none([f"{path}: use common/json/member.h" for path in files(*CODE)
                   if "json_" in text(path) and reader.search(text(path))])

    def test_each_included_folder_is_used_by_the_target(self):
        made, uses = cmake_targets()
        known = {folder: reachable(targets, uses) for folder, targets in made.items()}
        bad = []
        for path in files(*CODE):
            folder = module_of(path)
            if folder not in made:
                continue
            for line, quoted, name in includes(path):
                target = "proto" if name.startswith("swarm/v1/") else module_of(name)
                if target == folder or (not quoted and target != "proto") or target not in made:
                    continue
                if folder == "agent/sandbox/shim":
                    continue  # links single files, see its CMakeLists.txt
                if target not in CODE and within(folder, target):
                    continue  # a nested target may use the types and constants of its parent
                if not made[target] & known[folder] and not within(target, folder):
                    bad.append(f"{path}:{line}: includes {name}, but {folder}/CMakeLists.txt uses none of "
                               f"{', '.join(sorted(made[target]))}")
        self.none(bad)

    def test_quoted_includes_start_at_the_top(self):
        bad = []
        for path in files(*CODE, "tests"):
            for line, quoted, name in includes(path):
                if quoted and not os.path.exists(os.path.join(TOP, name)) and not name.startswith("swarm/v1/"):
                    beside = os.path.join(TOP, os.path.dirname(path), name)
                    if os.path.exists(beside):
                        bad.append(f"{path}:{line}: \"{name}\" is not written from the top of the tree")
        self.none([b for b in bad if not b.startswith("tests/")])

    def test_no_folder_has_too_many_source_files(self):
        counts = collections.Counter(os.path.dirname(path) for path in files(*CODE))
        self.none([f"{folder}: {n} source files; divide it into subfolders by topic"
                   for folder, n in counts.items() if n > MAX_FILES])

    def test_python_tests_share_code_only_through_the_helpers(self):
        wrong = re.compile(r"^\s*(?:(?:from|import) (?:test_|slow_|conftest)|sys\.path\.).*", re.M)
        self.none([f"{path}: {line}" for path in files("tests/compat", "tests/helpers", "tests/integration",
                                                       "tests/security", ends=(".py",))
                   for line in wrong.findall(text(path))])

    def test_nothing_is_left_for_later(self):
        bad = []
        for path in files(ends=(".c", ".h", ".py", ".proto", ".cmake", ".md", ".txt", ".js", ".css", ".html")):
            if any(marker in text(path) for marker in MARKERS):  # much faster than the regular expression
                bad += [f"{path}:{i}: {line.strip()}" for i, line in enumerate(text(path).splitlines(), 1)
                        if WORDS.search(line)]
        self.none(bad)

    def test_every_folder_has_a_page(self):
        bad = []
        for root in (*CODE, "tests", "deploy"):
            for folder, dirs, names in os.walk(os.path.join(TOP, root)):
                dirs[:] = [d for d in dirs if not is_generated(folder, d)]
                rel = os.path.relpath(folder, TOP)
                # parts of a folder whose page speaks for them
                if root == "tests" and rel.count("/") > 1 or rel in (
                        "proto/swarm", "proto/swarm/v1", "manager/status/visualizer/page", "deploy/examples/web"):
                    continue
                if not names and not dirs:
                    continue  # git keeps no empty folders
                if root in CODE and "CMakeLists.txt" not in names:
                    continue  # part of its parent's target, whose README covers it
                if "README.md" not in names:
                    bad.append(f"{rel}: no README.md")
        self.none(bad)

    def test_every_file_names_its_licence(self):
        bad = [p for p in files(*CODE, "tests") if "SPDX-License-Identifier: Apache-2.0" not in text(p)[:200]]
        self.none(bad)

    def test_every_header_has_its_guard(self):
        bad = []
        for path in files(*CODE, ends=(".h",)):
            guard = "SWARM_" + re.sub(r"[/.]", "_", path).upper()
            if not re.search(rf"#ifndef {guard}\n#define {guard}\n", text(path)):
                bad.append(f"{path}: guard is not {guard}")
        self.none(bad)

    def test_every_header_compiles_alone(self):
        flags = subprocess.run(["pkg-config", "--cflags", "libuv", "raft", "libnghttp2", "libsodium", "libprotobuf-c",
                                "sqlite3", "libseccomp", "libmicrohttpd", "libcurl", "openssl", "jansson", "yaml-0.1",
                                "libarchive", "libnl-3.0"],
                               capture_output=True, text=True, check=True).stdout.split()
        # raft.h's and others' own headers are none of ours: system includes
        command = [CC, "-std=gnu23", "-D_GNU_SOURCE", "-fsyntax-only", "-w", f"-I{TOP}",
                   f"-isystem{BUILD}/proto", *flags]
        # The build has already shown this for a header that some source file includes before anything else.
        first = {name for path in files(*CODE, ends=(".c",)) for _, _, name in itertools.islice(includes(path), 1)}
        headers = [path for path in files(*CODE, ends=(".h",)) if path not in first]
        r = subprocess.run([*command, *headers], cwd=TOP, capture_output=True, text=True)
        self.assertEqual(0, r.returncode, "\n" + r.stderr[:4000])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
