# SPDX-License-Identifier: Apache-2.0
"""Applies to all pytest tests."""
import gc
import os

import pytest

pytest.register_assert_rewrite("helpers")

# These modules take the longest. They start first, so that no worker is left alone with one at the end.
LONGEST = {"manual", "docker_cli", "services", "remedies", "restart", "net", "netd", "page", "compose", "buildkit",
           "lost_quorum", "disk_full", "buildkit_grpc", "cli_containers", "volume_move", "wait", "replay_swarm",
           "user_networks", "image_names"}


@pytest.hookimpl(hookwrapper=True)
def pytest_collection():
    """Each worker imports all modules. Their objects stay until the end, so the garbage collector can skip them."""
    gc.disable()
    yield
    gc.freeze()
    gc.enable()


def pytest_collection_modifyitems(items):
    items.sort(key=lambda item: item.path.stem.removeprefix("test_") not in LONGEST)


@pytest.fixture(scope="session", autouse=True)
def needs_root():
    if os.geteuid() != 0:
        pytest.exit("the lab needs root", returncode=1)
