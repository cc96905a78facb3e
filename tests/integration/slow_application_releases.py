# SPDX-License-Identifier: Apache-2.0
"""Three ordinary Compose projects get release after release under steady requests through HTTPS, and lose nothing."""
import pytest
import yaml

from helpers.application_releases import at_once, check_rows, run_releases
from helpers.applications import TIMEOUT_S, Blog, Notes, Shop, set_up_cluster
from helpers.empty_machines import Machines
from helpers.lab import make_lab

pytestmark = pytest.mark.slow
LAPTOP = 3


@pytest.fixture(scope="module")
def lab():
    made = make_lab("releases", LAPTOP, join=False, images=())
    yield made
    made.down(TIMEOUT_S)


@pytest.fixture(scope="module")
def runs(lab, tmp_path_factory):
    machines = Machines(lab, LAPTOP, tmp_path_factory.mktemp("share"), TIMEOUT_S)
    set_up_cluster(machines)
    return at_once(run_releases, [Blog(machines), Notes(machines), Shop(machines)])


@pytest.mark.parametrize("name", ["blog", "notes", "shop"])
def test_deploys_broken_releases_and_rollbacks_lose_no_request_job_or_row(lab, runs, name):
    visitors = runs[name].result()
    print(f"{visitors.requests} requests; the longest waits in seconds: {dict(visitors.longest_s)}")
    assert visitors.failures == []
    check_rows(visitors.app)
    services = yaml.safe_load((visitors.app.folder / "compose.yaml").read_text())["services"].values()
    assert [{key: list(s["deploy"][key]) for key in s["deploy"]} for s in services if "deploy" in s] == [
        {"labels": ["swarm.route"]}]
