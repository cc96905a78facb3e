# SPDX-License-Identifier: Apache-2.0
"""Applies to all pytest tests."""
import os

import pytest

pytest.register_assert_rewrite("helpers")


@pytest.fixture(scope="session", autouse=True)
def needs_root():
    if os.geteuid() != 0:
        pytest.exit("the lab needs root", returncode=1)
