# SPDX-License-Identifier: Apache-2.0
"""A node on a machine that has only cgroup v2 and no IPv6, in QEMU (vm/): one boot, one verdict a part."""
import os
import re
import shutil

import pytest

from helpers import vm
from helpers.cli import BIN

pytestmark = pytest.mark.slow

SECONDS = 600  # it needs about 120 beside other labs, and twice that on a very busy machine
UNIT = ("test_sandbox_cgroup", "test_container_limits", "sandbox_probe")
PARTS = ("unit_test_sandbox_cgroup", "unit_test_container_limits",
         "node_starts", "image_comes", "limits_hold", "published_port_answers", "overlays_work_without_ipv6", "scales",
         "restart_touches_no_task", "devices_are_refused", "out_of_memory_is_told", "fork_limit_holds", "nothing_stays")


@pytest.fixture(scope="module")
def console(tmp_path_factory):
    if os.uname().machine != "x86_64":
        pytest.skip("the kernel that is booted here is amd64's")
    tests = os.path.join(os.path.dirname(BIN), "tests")
    if not os.path.exists(os.path.join(tests, UNIT[0])):
        pytest.skip(f"no unit tests in {tests}: SWARM_BIN is not a build directory's")
    for _ in range(2):  # an emulated processor stands still now and then: not the programs' fault
        tmp = str(tmp_path_factory.mktemp("vm"))
        try:
            seen = vm.boot(tmp, BIN, [os.path.join(tests, t) for t in UNIT],
                           os.path.join(os.path.dirname(vm.__file__), "guest.sh"), SECONDS)
        finally:
            shutil.rmtree(tmp, ignore_errors=True)
        if "timer wakeup didn't happen" not in seen:
            break
    return seen


@pytest.mark.parametrize("part", PARTS)
def test_on_pure_cgroup_v2(console, part):
    if re.search(rf"^@@ pass {part}\s*$", console, re.M):
        return
    begin = console.find(f"@@ begin {part} ")
    if begin < 0:
        pytest.fail("the part did not run; the end of the console:\n" + console[-2000:])
    end = console.find("@@ begin ", begin + 1)
    pytest.fail(console[begin:end if end > 0 else None][-6000:])
