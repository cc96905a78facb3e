# SPDX-License-Identifier: Apache-2.0
"""Runs the tests of network isolation and the comparison with the nft program on the kernels of Debian 12 and 13.
Needs nft_driver and UNIT_TESTS in the build directory."""
import files
import lab_tests
from systems import DEBIAN_12_LAB, DEBIAN_13_LAB

# These depend on the kernel's version, on SCTP or on the version of nft.
UNIT_TESTS = ("test_net_ingress_route", "test_net_listeners", "test_net_mesh_redirect", "test_net_reload")


def case(machines):
    build = machines.packages.programs or f"{files.TOP}/build"
    for system in DEBIAN_12_LAB, DEBIAN_13_LAB:
        m = lab_tests.boot(machines, system, {name: f"{build}/tests/{name}" for name in ("nft_driver", *UNIT_TESTS)})
        lab_tests.run(m, ["integration/test_mesh_ipv6.py", "-k source_port"])  # early demux differs before Linux 6.7
        lab_tests.run(m, ["security/test_net.py"])
        m.sh("/opt/swarm/tests/unit/agent/net/nft/test_compare.py /files/nft_driver", 1800)
        for name in UNIT_TESTS:
            m.sh(f"/files/{name}", 600)
        machines.end(m)
