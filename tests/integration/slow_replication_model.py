# SPDX-License-Identifier: Apache-2.0
"""The longer runs of tests/sim/replication."""
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]


def test_restore_with_a_fault_violates_no_guarantee():
    subprocess.run([ROOT / "build/tests/check_replication", "--faults", "1", "--restore"], check=True, timeout=1800)


def test_each_safety_rule_is_needed():
    subprocess.run([ROOT / "tests/sim/replication/mutate"], check=True, timeout=1800)
