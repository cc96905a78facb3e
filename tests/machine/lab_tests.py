# SPDX-License-Identifier: Apache-2.0
"""Runs lab tests inside a VM, on the kernel of its system."""
from typing import Iterable

import files
from machines import Machines
from systems import System


def run(machines: Machines, system: System, tests: Iterable[str]) -> str:
    """Returns pytest's output, and raises if a test fails. The names of the tests are relative to tests/."""
    source = f"{machines.folder}/source.tar"
    files.run("tar", "-C", files.TOP, "-cf", source, "deploy", "tests/integration", "tests/compat", "tests/security")
    m = machines.new(template=machines.template(system, {"source.tar": source}))
    m.sh("test -e /sys/fs/cgroup/cgroup.controllers && systemd-sysusers --inline 'u swarm -'")
    m.sh("mkdir /opt/swarm && tar -C /opt/swarm -xf /files/source.tar && dpkg-deb -x /files/swarmd.deb /opt/swarm", 120)
    pytest = "PATH=$PATH:/bin SWARM_BIN=/opt/swarm/usr/bin python3 -m pytest -q --tb=short"
    output = m.sh(f"uname -r && cd /opt/swarm/tests && {pytest} {' '.join(tests)}", 2400)
    machines.end(m)
    return output
