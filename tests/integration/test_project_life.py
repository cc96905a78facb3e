# SPDX-License-Identifier: Apache-2.0
"""Random histories of a project lose no rows. tests/life/README.md explains them."""
import os

import pytest

from life.history import STEPS, run_history
from life.lab_cluster import lab_cluster

SEEDS = range(1, 1 + int(os.environ.get("SWARM_LIFE_SEEDS", "1")))


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with lab_cluster(tmp_path_factory.mktemp("nodes")) as cluster:
        yield cluster


@pytest.mark.parametrize("seed", SEEDS)
def test_history_keeps_the_promises(cluster, tmp_path, seed):
    run_history(cluster, tmp_path, seed, STEPS, print)
