# SPDX-License-Identifier: Apache-2.0
"""The longer runs of tests/sim/replication."""
import pathlib
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]


@pytest.mark.parametrize("options", ["--faults 3", "--faults 1 --restore"])
def test_no_state_violates_a_guarantee(options):
    subprocess.run([ROOT / "build/tests/check_replication", *options.split()], check=True, timeout=1800)


def test_each_safety_rule_is_needed():
    subprocess.run([ROOT / "tests/sim/replication/mutate"], check=True, timeout=1800)
