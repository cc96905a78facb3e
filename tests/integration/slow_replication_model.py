# SPDX-License-Identifier: Apache-2.0
"""The longer runs of tests/sim/replication."""
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]


def check(options):
    subprocess.run([ROOT / "build/tests/check_replication", *options.split()], check=True, timeout=1800)


def test_two_faults_violate_no_guarantee():
    check("--faults 2")


def test_restore_with_a_fault_violates_no_guarantee():
    check("--faults 1 --restore")


def test_set_back_with_a_fault_violates_no_guarantee():
    check("--faults 1 --set-backs 1 --paired")


def test_rollback_with_memory_violates_no_guarantee():
    check("--faults 0 --set-backs 1 --memory")
    check("--faults 0 --set-backs 1 --memory --new-leader")
    check("--faults 3 --set-backs 2 --memory --walks 3000")


def test_repair_with_a_fault_violates_no_guarantee():
    check("--faults 1 --corruptions 1 --comparisons 1 --paired")


def test_old_data_with_a_fault_violates_no_guarantee():
    check("--faults 1 --old-data --paired")


def test_random_walks_violate_no_guarantee():
    check("--faults 6 --replacements 3 --walks 20000")
    check("--faults 4 --set-backs 3 --walks 20000")
    check("--faults 4 --replacements 2 --set-backs 2 --restore --walks 20000")
    for option in ("--set-backs 2", "--restore"):
        check(f"--faults 4 --replacements 2 --corruptions 1 --comparisons 3 --old-data {option} --walks 20000")


def test_each_safety_rule_is_needed():
    subprocess.run([ROOT / "tests/sim/replication/mutate"], check=True, timeout=1800)
