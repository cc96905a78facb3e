# SPDX-License-Identifier: Apache-2.0
"""Runs lab tests inside a VM, on the kernel of its system."""
from typing import Iterable, Optional

import files
from machine import Machine
from machines import Machines
from systems import System

SOURCES = ("deploy", ".pytest.ini", "tests/conftest.py", "tests/helpers", "tests/integration", "tests/compat",
           "tests/security", "tests/unit/agent/net/nft")


def boot(machines: Machines, system: System, more: Optional[dict[str, str]] = None) -> Machine:
    """Returns a new VM with the programs and the tests in /opt/swarm. more: as for Machines.template()."""
    source = f"{machines.folder}/source.tar"
    files.run("tar", "-C", files.TOP, "-cf", source, *SOURCES)
    m = machines.new(template=machines.template(system, {"source.tar": source, **(more or {})}))
    m.sh("test -e /sys/fs/cgroup/cgroup.controllers && systemd-sysusers --inline 'u swarm -'")
    m.sh("mkdir /opt/swarm && tar -C /opt/swarm -xf /files/source.tar && dpkg-deb -x /files/swarmd.deb /opt/swarm", 120)
    return m


def run(m: Machine, tests: Iterable[str]) -> str:
    """Returns pytest's output, and raises if a test fails. The names of the tests are relative to tests/."""
    pytest = "PATH=$PATH:/bin SWARM_BIN=/opt/swarm/usr/bin python3 -m pytest -q --tb=short"
    return m.sh(f"uname -r && cd /opt/swarm/tests && {pytest} {' '.join(tests)}", 2400)
