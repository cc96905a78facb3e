# SPDX-License-Identifier: Apache-2.0
"""A pytest plugin that appends a line of JSON to the file $PROMISE_RESULTS for each result.

pytest's JUnit report has no node IDs, and is lost if pytest is killed."""
import json
import os
from typing import Any


def record(report: Any) -> None:
    if "PYTEST_XDIST_WORKER" in os.environ:  # the controller receives the same report
        return
    text = report.longrepr[2] if isinstance(report.longrepr, tuple) else report.longreprtext
    test = report.nodeid + (" (teardown)" if report.when == "teardown" else "")
    with open(os.environ["PROMISE_RESULTS"], "a", encoding="utf-8") as f:
        print(json.dumps([test, report.outcome, text, getattr(report, "duration", 0)]), file=f)


def pytest_collectreport(report: Any) -> None:
    if not report.passed:
        record(report)


def pytest_runtest_logreport(report: Any) -> None:
    if report.when == "call" or not report.passed:
        record(report)
