# SPDX-License-Identifier: Apache-2.0
"""Runs the lab tests that depend on the cgroup version on Debian 13, which has only cgroup v2. The machine that runs
tests/run may have version 1."""
import lab_tests
from systems import DEBIAN_13_LAB

# Not test_limits_are_in_the_cgroup: Debian 13's docker client drops --device-read-bps (docker/cli#5321).
# The case disk_limits tests that option.
TESTS = ("integration/test_services.py::test_limits_reach_the_control_group",
         "integration/test_restart.py::test_afterwards_nothing_is_left",
         "integration/test_predefined_networks.py::test_task_on_the_host_network",
         "integration/test_node_problems.py::test_node_that_cannot_create_cgroups_reports_its_runtime",
         "integration/test_preflight.py::test_a_complete_machine_gets_no_word",
         "integration/test_preflight.py::test_without_control_groups",
         "integration/test_stop_all.py::test_tasks_resume_after_stop_all",
         "compat/test_run_options.py::test_cgroup_parent_is_honoured",
         "compat/test_run_options.py::test_devices",
         "compat/test_run_options.py::test_discarded_options_produce_warnings",
         "compat/test_build.py::test_build_options_apply_to_run_steps")


def case(machines):
    output = lab_tests.run(lab_tests.boot(machines, DEBIAN_13_LAB), TESTS)
    assert f"{len(TESTS)} passed" in output, output
