# SPDX-License-Identifier: Apache-2.0
"""tests/run itself, in a folder where all it starts is a script of this test."""
import os
import re
import shutil
import signal
import subprocess

import pytest

from helpers.lab import wait_for
from helpers.own_names import TOP, left


class Folder:
    def __init__(self, path):
        self.path = path
        for name in ("tests", "deploy"):
            (path / name).mkdir()
        for name in ("tests/run", "tests/layers", "tests/summary"):
            shutil.copy(os.path.join(TOP, name), path / name)
        self.script("deploy/packages", "exit 0")
        self.free_space(100000)

    def free_space(self, mb):
        self.script("df", f"echo; echo disk 0 0 {mb * 1024}")

    def script(self, name, text):
        (self.path / name).write_text("#!/bin/bash\n" + text + "\n")
        (self.path / name).chmod(0o755)

    def start(self, *args, before=()):
        return subprocess.Popen([*before, self.path / "tests/run", *args], stdin=subprocess.DEVNULL,
                                env=dict(os.environ, LABS="1", PATH=f"{self.path}:{os.environ['PATH']}"),
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def run(self, *args, before=()):
        p = self.start(*args, before=before)
        return p.communicate(timeout=60)[0], p.returncode


@pytest.fixture
def folder(tmp_path):
    return Folder(tmp_path)


def test_it_counts_what_the_layers_report(folder):
    folder.script("tests/threads", "echo '<testsuite><testcase/><testcase><skipped/></testcase></testsuite>' >$1")
    out, code = folder.run("threads")
    assert out.endswith("\n1 passed, 0 failed, 1 skipped\n") and code == 0


def test_skip_is_shown_with_its_reason(folder):
    folder.script("tests/threads", """echo '<testsuite><testcase name="a"><skipped message="no IPv6"/></testcase>'>$1
echo '</testsuite>' >>$1""")
    assert "\nskipped threads: a: no IPv6\n" in folder.run("threads")[0]


def test_summary_names_the_ten_slowest_modules(folder):
    cases = "".join(f'<testcase classname="tests.m{i}" time="{i}"/>' * 2 for i in range(12))
    folder.script("tests/threads", f"echo '<testsuite>{cases}</testsuite>' >$1")
    lines = folder.run("threads")[0].splitlines()
    assert "tests.m" not in lines[-12]
    assert lines[-11:-1] == [f"{2 * i:5} s  threads: tests.m{i}" for i in range(11, 1, -1)]


def test_summary_shows_each_share_of_the_time_and_does_not_fail_for_it(folder):
    (folder.path / "times").write_text("build 10\nlab 150\nbuild 20\nthreads 20\ntotal 200\n")
    (folder.path / "lab.xml").write_text("<testsuite><testcase/></testsuite>")
    out = subprocess.check_output([folder.path / "tests/summary", folder.path], text=True, timeout=60)
    assert re.sub(r"caches: \d+", "caches: N", out).splitlines() == [
        "   30 s   15 %  build (aim in a default run with empty caches: N %)",
        "  150 s   75 %  lab (aim in a default run with empty caches: N %)",
        "   20 s   10 %  threads",
        "1 passed, 0 failed, 0 skipped"]


@pytest.mark.parametrize("failing, steps", [
    ("build-asan", ["all", "build-asan"]),
    ("build", ["all", "build-asan", "tests_in_release", "build"])])
def test_unit_tests_fail_before_the_programs_are_built(folder, failing, steps):
    folder.script("cmake", "exit 0")
    # The target "programs" is built in the background, and must not delay the result.
    folder.script("ninja", 'to=${*: -1}; [ $to != programs ] || exec sleep 90; echo "${to/build-asan/all}" >>steps')
    folder.script("ctest", f'echo "$2" >>steps; [ "$2" != {failing} ]')
    out, code = folder.run()
    assert "the other layers do not run" in out and code == 1
    assert (folder.path / "steps").read_text().split() == steps


def test_machines_and_churn_start_after_the_labs_and_fuzzers_after_their_build(folder):
    for name in ("machine", "churn", "fuzz"):
        (folder.path / "tests" / name).mkdir()
        folder.script(f"tests/{name}/run", f"[ -e build-tests/{'fuzzers' if name == 'fuzz' else 'lab'}.xml ]")
    for name in ("cmake", "ninja", "ctest", "tests/lint"):
        folder.script(name, "echo done")
    folder.script("docker", "echo version 28")
    for name in ("integration", "compat", "security"):
        (folder.path / "tests" / name).mkdir()
    (folder.path / "tests/integration/test_it.py").write_text("def test_it(): pass")
    out, code = folder.run()
    assert out.endswith("\n9 passed, 0 failed, 0 skipped\n") and code == 0, out


UNIT_PROJECT = f"""cmake_minimum_required(VERSION 3.18)
project(units C)
enable_testing()
find_package(PkgConfig)
pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)
include({TOP}/.cmake/SwarmTargets.cmake)
add_library(swarm_base INTERFACE)
add_subdirectory({TOP}/tests/lib lib EXCLUDE_FROM_ALL)
"""
UNIT_CASES = """#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <cmocka.h>
void passes(void **state) { printf("%5000s\\n", "more than CTest keeps by default"); }
void skips(void **state) { skip(); /* no such device */ }
void returns(void **state) { puts("skipped: needs iptables"); }
void fails(void **state) { fail(); }
void exits(void **state) { exit(0); }
void hangs(void **state) { sleep(30); }
#define T cmocka_unit_test
#define RUN(...) cmocka_run_group_tests(((const struct CMUnitTest[]){ __VA_ARGS__ }), NULL, NULL)
"""
UNIT_MAINS = {
    "mixed": "return RUN(T(passes), T(skips), T(returns));",
    "early": 'puts("skipped: needs root"); return 0;',
    "code77": 'puts("skipped: needs whiteouts"); return 77;',
    "plain": "return 0;",
    "failing": "return RUN(T(fails), T(passes));",
    "leaking": "RUN(T(passes)); return 23;",  # as LeakSanitizer ends a program
    "crashing": 'puts("skipped: needs root"); fflush(stdout); abort();',
    "exiting": "return RUN(T(exits), T(passes));",
    "hanging": "return RUN(T(hangs));",
}


def test_unit_tests_are_counted_by_case(folder):
    project = UNIT_PROJECT
    for name, main in UNIT_MAINS.items():
        (folder.path / f"{name}.c").write_text(f"{UNIT_CASES}int main(void) {{ {main} }}\n")
        project += f"swarm_test({name} SOURCES {name}.c)\n"
    (folder.path / "CMakeLists.txt").write_text(project + "set_tests_properties(hanging PROPERTIES TIMEOUT 2)\n")
    folder.script("tests/threads", "touch started")
    out, code = folder.run("unit", "threads")
    assert not (folder.path / "started").exists()
    assert "==== summary" in out, out
    *lines, total = out.split("==== summary")[1].splitlines()[1:]
    assert {line.split(" (")[0] for line in lines if line.startswith("skipped")} == {
        "skipped unit: mixed skips: no such device", "skipped unit: mixed returns: needs iptables",
        "skipped unit: early: needs root", "skipped unit: code77: needs whiteouts"}
    assert {line.split(": ")[1] for line in lines if line.startswith("FAILED")} == {
        "failing fails", "leaking", "crashing", "exiting exits", "hanging hangs"}
    assert (total, code) == ("4 passed, 5 failed, 4 skipped", 1)


def test_layer_that_fails_without_a_report_is_named(folder):
    folder.script("tests/threads", "echo cannot start; exit 1")
    out, code = folder.run("threads")
    assert "cannot start" in out and "\nFAILED threads" in out
    assert out.endswith("\n0 passed, 1 failed, 0 skipped\n") and code == 1


def test_a_report_cut_short_is_a_failure(folder):
    folder.script("tests/threads", "echo '<testsuite><testcase/><testca' >$1")
    out, code = folder.run("threads")
    assert "threads.xml is no complete report" in out
    assert out.endswith("\n0 passed, 1 failed, 0 skipped\n") and code == 1


def test_needed_disk_space_depends_on_the_layers(folder):
    folder.free_space(6000)
    folder.script("tests/threads", "exit 0")
    assert folder.run()[0].startswith("tests/run: only 6000 MB are free here, builds and labs need about 8000\n")
    assert folder.run("threads")[1] == 0


def test_what_is_missing_is_named(folder):
    out, code = folder.run("nonsense")
    assert out.startswith("usage: tests/run [quick | all | LAYER...]\nlayers: clang sanitize ") and code == 2
    folder.script("deploy/packages", "echo no network; exit 1")
    out, code = folder.run("threads")
    assert "no network\ntests/run: packages could not be installed" in out and code == 1
    for parent in (folder.path, *(p for p in folder.path.parents if "pytest-of" in str(p))):
        parent.chmod(0o755)
    out, code = folder.run("threads", before=("setpriv", "--reuid", "65534", "--clear-groups"))
    assert out == "tests/run: needs root: it installs packages and makes namespaces\n0 passed, 1 failed, 0 skipped\n"


@pytest.mark.parametrize("how", [signal.SIGINT, signal.SIGTERM])
def test_interrupted_it_waits_until_what_runs_has_cleaned_up(folder, how):
    folder.script("tests/threads", "trap 'sleep 0.3; touch cleaned; exit 1' TERM\n"
                                   "touch started\nwhile :; do sleep 0.05; done")
    p = folder.start("threads", before=("env", "--default-signal"))  # a background job ignores SIGINT
    wait_for("the layer", (folder.path / "started").exists)
    assert "another tests/run is running" in folder.run("threads")[0]
    p.send_signal(how)
    out = p.communicate(timeout=30)[0]
    assert p.returncode == 130 and "interrupted" in out and "summary" not in out
    assert (folder.path / "cleaned").exists()


def test_pytest_told_to_end_takes_its_labs_down(tmp_path):
    (tmp_path / "test_it.py").write_text("""import time, helpers.lab, pytest
@pytest.fixture
def lab():
    lab = helpers.lab.make_lab("told", 1, join=False, images=())
    yield lab
    lab.down()
def test_it(lab):
    with open("name", "w") as f:
        f.write(lab.name)
    time.sleep(60)
""")
    p = subprocess.Popen(["timeout", "50", "/usr/bin/python3", "-m", "pytest", "-p", "no:cacheprovider", "test_it.py"],
                         cwd=tmp_path, env=dict(os.environ, PYTHONPATH=os.path.join(TOP, "tests")),
                         stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
    name = wait_for("the lab", lambda: (tmp_path / "name").exists() and (tmp_path / "name").read_text())
    assert left(name)
    p.terminate()  # timeout hands it on, twice
    p.wait(30)
    assert left(name) == []
