# SPDX-License-Identifier: Apache-2.0
"""RabbitMQ stores its queues under its host name, and the Redis of this project has neither a volume nor a VOLUME."""
import functools
import os
import shutil
import signal

import pytest

from helpers import application_images, cli, snapshots
from helpers.applications import PROJECTS, TIMEOUT_S
from helpers.lab import make_lab, wait_for
from helpers.steps import step

pytestmark = pytest.mark.slow
ORDERS = ["order1", "order2", "order3"]
SERVERS = {"rabbitmq": "queues_broker", "redis": "queues_redis"}


@pytest.fixture(scope="module")
def lab():
    made = make_lab("queues", 2, managers=1, images=())
    try:
        cli.swarm(made, "load", "-i", application_images.archive(), timeout=TIMEOUT_S)
        yield made
    finally:
        made.down(TIMEOUT_S)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return shutil.copytree(PROJECTS / "queues", tmp_path_factory.mktemp("project") / "queues")


@pytest.fixture(scope="module")
def swarm(lab, folder):
    return functools.partial(cli.swarm, lab, cwd=folder, timeout=TIMEOUT_S)


def messages(swarm, server, *new):
    """Waits until the server answers."""
    def ask(*texts):
        done = swarm("service", "exec", "-T", "queues_app", "python", "/app/messages.py", server, *texts, check=False)
        return done.returncode == 0 and [done.stdout.split()]

    found, = wait_for(f"an answer from {server}", ask, TIMEOUT_S, every=1)
    return ask(*new)[0] if new else found


def task_of(lab, service, other_than=None):
    return wait_for(f"a task of {service}", lambda: [task for task in lab.running(service)
                                                     if not other_than or task["ID"] != other_than["ID"]], 120)[0]


@step()
def test_both_servers_take_messages(lab, swarm):
    swarm("deploy")
    for server in SERVERS:
        assert messages(swarm, server, *ORDERS) == ORDERS


@step(test_both_servers_take_messages)
def test_messages_survive_a_crash(lab, swarm):
    tasks = {service: task_of(lab, service) for service in SERVERS.values()}
    for task in tasks.values():
        os.kill(task["Status"]["ContainerStatus"]["PID"], signal.SIGKILL)
    for server, service in SERVERS.items():
        task_of(lab, service, other_than=tasks[service])
        assert messages(swarm, server) == ORDERS


@step(test_both_servers_take_messages)
def test_messages_survive_a_restart(lab, swarm):
    for server, service in SERVERS.items():
        task = task_of(lab, service)
        swarm("service", "restart", service)
        task_of(lab, service, other_than=task)
        assert messages(swarm, server) == ORDERS


@step(test_both_servers_take_messages)
def test_messages_survive_stack_stop(lab, swarm):
    swarm("stack", "stop", "queues")
    swarm("stack", "start", "queues")
    for server in SERVERS:
        assert messages(swarm, server) == ORDERS


@step(test_messages_survive_a_crash, test_messages_survive_a_restart, test_messages_survive_stack_stop)
def test_rabbitmq_has_its_messages_after_a_deploy(lab, swarm, folder):
    task, file = task_of(lab, "queues_broker"), folder / "compose.yaml"
    file.write_text(file.read_text().replace("  broker:\n", "  broker:\n    environment: [TZ=Europe/Rome]\n", 1))
    swarm("deploy")
    task_of(lab, "queues_broker", other_than=task)
    assert messages(swarm, "rabbitmq") == ORDERS


@step(test_rabbitmq_has_its_messages_after_a_deploy)
def test_rabbitmq_has_its_messages_after_a_drain(lab, swarm):
    node = task_of(lab, "queues_broker")["NodeID"]
    swarm("node", "update", "--availability", "drain", "--wait", node)
    swarm("node", "update", "--availability", "active", node)
    assert task_of(lab, "queues_broker")["NodeID"] != node
    assert messages(swarm, "rabbitmq") == ORDERS


@step(test_rabbitmq_has_its_messages_after_a_drain)
def test_rabbitmq_has_its_messages_after_a_restore(lab, swarm, tmp_path_factory):
    repository = tmp_path_factory.mktemp("backups") / "repository"
    snapshots.quick_repository(repository)
    snapshots.schedule(lab, repository)
    snapshots.create(lab)
    assert messages(swarm, "rabbitmq", "later") == [*ORDERS, "later"]
    swarm("volume", "restore", "queues_broker")
    assert messages(swarm, "rabbitmq") == ORDERS
