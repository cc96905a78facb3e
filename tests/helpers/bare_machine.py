# SPDX-License-Identifier: Apache-2.0
"""A fixture that runs swarmd on a machine that lacks something."""
import os
import signal
import subprocess
import time

import pytest

from helpers.cli import BIN
from helpers.own_names import own


def end_inside(root):
    """What swarmd started in there outlives it by design."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/cmdline", "rb") as f:
                if str(root).encode() in f.read():
                    os.kill(int(pid), signal.SIGKILL)
        except OSError:
            pass


@pytest.fixture
def machine(tmp_path):
    """start(before="", wrap=[]): output of swarmd in namespaces of its own, after the commands."""
    tmp_path.chmod(0o755)

    def start(before="", wrap=(), options="", program=os.path.join(BIN, "swarmd"), until=None):
        command = (f"set -e\nip link set lo up\n{before}\nexec timeout 20 {' '.join(wrap)} {program} "
                   f"--state-dir {tmp_path}/s --run-dir {tmp_path}/r --cgroup-parent swarm-{own('preflight')} "
                   f"{options}")
        log = tmp_path / "log"
        with open(log, "wb") as f:
            p = subprocess.Popen(["unshare", "--net", "--mount", "--pid", "--fork",
                                  "--kill-child", "sh", "-c", command],
                                 stdin=subprocess.DEVNULL, stdout=f, stderr=f)
        end = time.monotonic() + 20
        while p.poll() is None and time.monotonic() < end:
            if until and until in log.read_text():
                p.kill()
            time.sleep(0.02)
        p.wait(timeout=30)
        return log.read_text()

    yield start
    end_inside(tmp_path)
