# SPDX-License-Identifier: Apache-2.0
"""Runs the tests of network isolation and the comparison with the nft program on the kernels of Debian 12 and 13.
Needs the unit tests' nft_driver in the build directory."""
import files
import lab_tests
from systems import DEBIAN_12_LAB, DEBIAN_13_LAB


def case(machines):
    build = machines.packages.programs or f"{files.TOP}/build"
    for system in DEBIAN_12_LAB, DEBIAN_13_LAB:
        m = lab_tests.boot(machines, system, {"nft_driver": f"{build}/tests/nft_driver"})
        lab_tests.run(m, ["security/test_net.py"])
        m.sh("/opt/swarm/tests/unit/agent/net/nft/test_compare.py /files/nft_driver", 1800)
        machines.end(m)
