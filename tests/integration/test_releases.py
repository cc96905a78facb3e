# SPDX-License-Identifier: Apache-2.0
"""The verdict on good, slow and broken releases, with real containers. tests/life/README.md explains them."""
import json
import os

import pytest

from helpers.lab import wait_for
from life.lab_cluster import lab_cluster
from life.releases import run_releases

SEEDS = range(1, 1 + int(os.environ.get("SWARM_RELEASE_SEEDS", "1")))


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with lab_cluster(tmp_path_factory.mktemp("nodes")) as cluster:
        yield cluster


def deploy(cluster, folder, name, **services):
    quick = {"update_config": {"monitor": "1s"}, "restart_policy": {"delay": "100ms"}}
    (folder / "compose.yaml").write_text(json.dumps({"volumes": {"data": {}}, "services": {
        service: {"image": "db:3", "stop_grace_period": "0s", "deploy": quick, "command": ["sh", "-c", script], **keys}
        for service, (script, keys) in services.items()}}))
    return cluster.shell(f"swarm deploy {name}", folder)


def test_newer_image_stays_only_if_it_has_written(cluster, tmp_path):
    def release(image, script, web):
        return deploy(cluster, tmp_path, "shop", db=(script, {"image": image, "volumes": ["data:/srv/data"]}),
                      web=(f"sleep {web}", {}))

    assert release("db:1", "[ -e /srv/data/format ] || echo 1 >/srv/data/format; sleep 1000", 1001)[0] == 0
    status, said = release("db:2", "chown 0 /srv/data/format; exit 1", 1002)
    assert status == 1 and said.endswith("Revision 2 was withdrawn. Stack shop runs revision 1 again.\n")
    status, said = release("db:2", "grep 2 /srv/data/format || echo 2 >/srv/data/format; exit 1", 1003)
    assert status == 1 and said.splitlines()[-3:] == [
        "Revision 3 was withdrawn. Stack shop runs revision 4, which is revision 1 with the exceptions below.",
        "Service shop_db was not taken back: it has written data under the newer image db:2, which may have "
        "converted it.",
        "  If the older image can read that data, run: swarm rollback --to 1 --downgrade shop_db shop"]
    assert cluster.get("/services/shop_web")["Spec"]["TaskTemplate"]["ContainerSpec"]["Args"][-1] == "sleep 1001"
    assert "withdrawal to 1" in cluster.shell("swarm stack history shop", tmp_path)[1]
    assert cluster.shell(said.splitlines()[-1].partition("run: ")[2], tmp_path)[0] == 0
    cluster.shell("swarm stack rm --volumes --force shop", tmp_path)


def test_stopped_service_fails_the_command_but_not_the_revision(cluster, tmp_path):
    """Like step 3 of deploy/docs/postgresql.md."""
    def state():
        return cluster.get("/stacks/side")["State"]

    web = "sleep 1000", {"depends_on": ["db"]}
    assert deploy(cluster, tmp_path, "side", web=web, db=("sleep 1001", {}), newdb=("sleep 1000", {}))[0] == 0
    assert cluster.shell("swarm service stop side_web side_db side_newdb", tmp_path)[0] == 0
    status, said = deploy(cluster, tmp_path, "side", web=web, db=("sleep 1002", {}))
    assert status == 1 and "Stack side runs revision 2. What that has changed works, but service side_" in said
    assert "revision 2 works, but another service does not" in cluster.shell("swarm status", tmp_path)[1]
    assert [r["Result"] for r in cluster.get("/stacks/side")["Revisions"]] == ["worked", "worked"]
    for name in "side_db", "side_web":
        assert state() == "failed" and cluster.shell(f"swarm service start {name}", tmp_path)[0] == 0
    wait_for("the result", lambda: state() == "done")
    assert "side_newdb" not in cluster.shell("swarm service ls", tmp_path)[1]
    cluster.shell("swarm stack rm side", tmp_path)


@pytest.mark.slow
def test_unhealthy_task_is_given_time_while_it_writes(cluster, tmp_path):
    def release(script):
        health = {"test": "test -e /tmp/up", "interval": "1s", "retries": 2}
        return deploy(cluster, tmp_path, "slow", web=(script, {"volumes": ["data:/data"], "healthcheck": health}))

    assert release("touch /data/rows /tmp/up; sleep 1000")[0] == 0
    status, said = release("[ -e /data/new ] || for i in `seq 45`; do date >/data/rows; sleep 1; done; "
                           "touch /data/new /tmp/up; sleep 1000")
    assert status == 0 and "it is writing to its data" in said
    status, said = release("date >/data/rows; sleep 1000")
    assert status == 1 and said.endswith(
        "Revision 3 was withdrawn. Stack slow runs revision 2 again.\n"
        "What service slow_web has written to its data under the withdrawn revision was not undone.\n")


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_random_releases_get_the_right_verdict(cluster, tmp_path, seed):
    run_releases(cluster, tmp_path, seed, print, steps=6)
