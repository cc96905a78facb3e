# SPDX-License-Identifier: Apache-2.0
"""docker-py sends only the fields that change in an update. The other fields must keep their values."""
import docker
import pytest

from helpers.lab import make_lab


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("dockerpy", 1, images=())
    yield lab
    lab.down()


@pytest.fixture()
def client(lab):
    client = docker.DockerClient(base_url="unix://" + lab.sock(1))
    yield client
    client.close()


def test_draining_a_manager_keeps_its_role(client):
    node = client.nodes.list()[0]
    for change, want in (({"Availability": "drain"}, "drain"), ({"Role": "manager"}, "drain"),
                         ({"Availability": "active"}, "active")):
        node.update(change)
        node.reload()
        assert node.attrs["Spec"] == {"Labels": {}, "Role": "manager", "Availability": want}


def test_partial_swarm_update_keeps_other_settings(client):
    client.swarm.reload()
    spec = client.swarm.attrs["Spec"]
    token = client.swarm.attrs["JoinTokens"]["Worker"]
    client.swarm.update(snapshot_interval=6000)
    client.swarm.reload()
    spec["Raft"]["SnapshotInterval"] = 6000
    assert client.swarm.attrs["Spec"] == spec
    client.swarm.update(rotate_worker_token=True)
    client.swarm.reload()
    assert client.swarm.attrs["Spec"] == spec and client.swarm.attrs["JoinTokens"]["Worker"] != token


def test_events_are_streamed_individually(client):
    listening = client.events(decode=True, filters={"type": "config"})
    made = client.configs.create(name="told", data=b"x")
    event = next(listening)
    listening.close()
    assert event["Action"] == "create" and event["Actor"] == {"ID": made.id, "Attributes": {"name": "told"}}
