# SPDX-License-Identifier: Apache-2.0
"""The shop keeps data for which its Compose file declares no volume: Celery's queue in the VOLUME of Redis's image,
and the uploads of two replicas in a relative mount. The jobs stay queued: no worker runs before the last test."""
import json
import os
import signal

import pytest

from helpers import snapshots
from helpers.applications import TIMEOUT_S, Shop, set_up_cluster
from helpers.empty_machines import Machines
from helpers.lab import make_lab, wait_for
from helpers.steps import step

pytestmark = pytest.mark.slow
LAPTOP = 3
ORDERS = [f"order {n}" for n in range(1, 7)]
REPLICAS = "web.1", "web.2"


@pytest.fixture(scope="module")
def lab():
    made = make_lab("appdata", LAPTOP, join=False, images=())
    yield made
    made.down(TIMEOUT_S)


@pytest.fixture(scope="module")
def shop(lab, tmp_path_factory):
    machines = Machines(lab, LAPTOP, tmp_path_factory.mktemp("share"), TIMEOUT_S)
    set_up_cluster(machines)
    made = Shop(machines)
    edit(made, "    volumes:\n      - queue:/data\n", "")
    edit(made, "  queue:\n", "")
    edit(made, "    deploy:\n", "    volumes:\n      - ./uploads:/app/uploads\n    deploy:\n      replicas: 2\n")
    edit(made, "  worker:\n", "  worker:\n    deploy: {replicas: 0}\n")
    return made


def edit(shop, old, new):
    file = shop.folder / "compose.yaml"
    assert file.read_text().count(old) == 1
    file.write_text(file.read_text().replace(old, new))
    shop.commit()


def redis_task(shop, other_than=None):
    return wait_for("a task of Redis", lambda: [task for task in shop.lab.running("shop_redis")
                                                if not other_than or task["ID"] != other_than["ID"]], 120)[0]


def redis(shop, command):
    return shop.inside("redis", f"REDISCLI_AUTH={shop.env['REDIS_PASSWORD']} redis-cli {command}")


def check_data(shop):
    assert redis(shop, "llen celery") == ["6"]
    shop.lab.wait_running("shop_web", 2, 120)
    for replica in REPLICAS:
        listed, = shop.inside(replica, "curl -fsS localhost:8000/uploads")
        assert json.loads(listed) == ["photo of web.1", "photo of web.2"]


@step()
def test_two_replicas_serve_the_same_uploads(lab, shop):
    shop.deploy()
    shop.eventually(shop.read, [])
    shop.write(*ORDERS)
    assert redis(shop, "save") == ["OK"]
    for replica in REPLICAS:
        shop.inside(replica, f"printf 'photo of {replica}' | curl -fsS -F 'file=@-;filename={replica}' "
                             "localhost:8000/uploads")
    check_data(shop)


@step(test_two_replicas_serve_the_same_uploads)
def test_jobs_survive_a_crash(lab, shop):
    task = redis_task(shop)
    os.kill(task["Status"]["ContainerStatus"]["PID"], signal.SIGKILL)
    redis_task(shop, other_than=task)
    check_data(shop)


@step(test_two_replicas_serve_the_same_uploads)
def test_jobs_survive_a_changed_variable(lab, shop):
    task = redis_task(shop)
    shop.set_passwords("REDIS_PASSWORD")
    shop.deploy()
    assert redis_task(shop)["ID"] != task["ID"]
    check_data(shop)


@step(test_two_replicas_serve_the_same_uploads)
def test_jobs_and_uploads_survive_a_drain_of_each_node(lab, shop):
    for node in shop.nodes:
        shop.sh(f"swarm node update --availability drain --wait node{node}")
        try:
            assert lab.number_of(redis_task(shop)["NodeID"]) != node
            check_data(shop)
        finally:
            shop.sh(f"swarm node update --availability active node{node}")


@step(test_two_replicas_serve_the_same_uploads)
def test_jobs_survive_stack_rm_and_a_new_deploy(lab, shop):
    shop.sh("swarm stack rm --detach=false shop")
    shop.deploy()
    check_data(shop)


@step(test_two_replicas_serve_the_same_uploads)
def test_jobs_survive_a_restore_on_empty_machines_and_are_run(lab, shop):
    share, hosts = shop.machines.share, " ".join(f"ann@{lab.ip(node)}" for node in shop.nodes)
    snapshots.quick_repository(share / "repository")
    (share / "recovery.key").write_text(snapshots.schedule(lab, "/mnt/share/repository"))
    shop.sh("swarm snapshot create")
    assert [backup["State"] for backup in snapshots.backups(lab)] == ["complete"]

    shop.sh(f"swarm node reset --force {hosts}")
    assert [lab.api("GET", "/volumes", node=node)["Volumes"] for node in shop.nodes] == [[], []]
    shop.sh(f"cd /mnt/share/current; swarm snapshot restore --take-over --key-file ../recovery.key {hosts}")
    redis_task(shop)
    check_data(shop)

    edit(shop, "replicas: 0", "replicas: 1")
    shop.deploy()
    shop.check()
    assert redis(shop, "llen celery") == ["0"]
