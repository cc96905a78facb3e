# SPDX-License-Identifier: Apache-2.0
"""Common uses of docker-py on a single engine: containers, networks, volumes and events."""
import io
import tarfile
import threading
import time

import docker
import pytest

from helpers.lab import make_lab, wait_for

BUSYBOX = "busybox:1"


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("pyengine", 1, join=False)
    yield lab
    lab.down()


@pytest.fixture
def client(lab):
    client = docker.DockerClient(base_url="unix://" + lab.sock(1), timeout=30)
    yield client
    for c in client.containers.list(all=True):
        c.remove(force=True)
    client.close()


def test_run_returns_the_output(client):
    assert client.containers.run(BUSYBOX, "echo hello", remove=True) == b"hello\n"
    assert client.containers.run(BUSYBOX, ["sh", "-c", "echo $A; pwd; id -u"], environment={"A": "b c"},
                                 working_dir="/tmp", user="7", remove=True) == b"b c\n/tmp\n7\n"
    with pytest.raises(docker.errors.ContainerError) as e:
        client.containers.run(BUSYBOX, ["sh", "-c", "echo no >&2; exit 4"], remove=True)
    assert e.value.exit_status == 4 and e.value.stderr == b"no\n"
    with pytest.raises(docker.errors.ImageNotFound):
        client.containers.create("nosuch:1")
    with pytest.raises(docker.errors.NotFound):
        client.containers.get("nosuch")
    assert client.containers.list(all=True) == []


def test_container_lifecycle(client):
    c = client.containers.run(BUSYBOX, ["sh", "-c", "trap 'exit 3' TERM; echo up; while :; do sleep 0.1; done"],
                              detach=True, name="one", labels={"a": "b"}, hostname="h1", mem_limit="64m",
                              restart_policy={"Name": "on-failure", "MaximumRetryCount": 1})
    wait_for("its word", lambda: c.logs() == b"up\n")
    assert [x.name for x in client.containers.list(filters={"label": "a=b"})] == ["one"]
    c.reload()
    assert (c.status, c.labels, c.attrs["HostConfig"]["Memory"]) == ("running", {"a": "b"}, 64 << 20)
    c.pause()
    c.reload()
    assert c.status == "paused"
    c.unpause()
    c.rename("two")
    c.update(mem_limit="128m", memswap_limit="256m")
    c.restart(timeout=1)
    assert client.containers.get("two").attrs["HostConfig"]["Memory"] == 128 << 20
    assert "sh" in " ".join(sum(c.top()["Processes"], []))
    stats = c.stats(stream=False)
    assert stats["memory_stats"]["usage"] > 0 and stats["cpu_stats"]["cpu_usage"]["total_usage"] > 0
    c.stop(timeout=5)
    assert c.wait()["StatusCode"] == 3
    c.start()
    c.kill()
    assert c.wait()["StatusCode"] == 137
    c.remove()
    assert client.containers.list(all=True) == []


def test_exec_archive_and_diff(client):
    c = client.containers.run(BUSYBOX, "sleep 1000", detach=True)
    assert c.exec_run("hostname").output.decode().strip() == c.id[:12]
    code, (out, err) = c.exec_run(["sh", "-c", "echo o; echo e >&2; exit 6"], demux=True)
    assert (code, out, err) == (6, b"o\n", b"e\n")
    assert b"".join(c.exec_run("echo a", stream=True).output) == b"a\n"
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as tar:
        member = tarfile.TarInfo("file")
        member.size = 4
        tar.addfile(member, io.BytesIO(b"text"))
    assert c.put_archive("/tmp", data.getvalue())
    assert c.exec_run("cat /tmp/file").output == b"text"
    chunks, stat = c.get_archive("/tmp/file")
    with tarfile.open(fileobj=io.BytesIO(b"".join(chunks))) as tar:
        assert (stat["name"], stat["size"], tar.extractfile("file").read()) == ("file", 4, b"text")
    assert {"Path": "/tmp/file", "Kind": 1} in c.diff()


def test_logs_are_followed(client):
    c = client.containers.run(BUSYBOX, ["sh", "-c", "for i in 1 2 3; do echo $i; done; echo e >&2"], detach=True)
    assert b"".join(c.logs(stream=True, follow=True, stderr=False)) == b"1\n2\n3\n"
    assert c.logs(tail=1, stderr=False) == b"3\n"
    assert c.logs(stdout=False, timestamps=True).endswith(b"Z e\n")


def test_ports_and_volumes_of_a_container(client, lab):
    volume = client.volumes.create("data", labels={"a": "b"})
    try:
        c = client.containers.run(BUSYBOX, "httpd -f -p 80 -h /data", detach=True, ports={"80/tcp": 8087},
                                  volumes={"data": {"bind": "/data", "mode": "rw"}}, tmpfs={"/scratch": "size=1m"})
        assert c.exec_run(["sh", "-c", "echo kept >/data/file"]).exit_code == 0
        wait_for("the page", lambda: lab.get(1, 8087, "/file") == "kept\n")
        c.reload()
        assert c.ports["80/tcp"][0]["HostPort"] == "8087"
        with pytest.raises(docker.errors.APIError, match="volume is in use"):
            volume.remove()
        c.remove(force=True)
        assert client.containers.run(BUSYBOX, "cat /data/file", volumes=["data:/data:ro"], remove=True) == b"kept\n"
        assert [v.name for v in client.volumes.list(filters={"label": "a=b"})] == ["data"]
        assert client.volumes.get("data").attrs["Driver"] == "local"
    finally:
        volume.remove()
    client.volumes.create("unused")
    client.volumes.prune(filters={"all": True})
    assert client.volumes.list() == []


def test_user_defined_network(client):
    network = client.networks.create("inner", driver="bridge", labels={"a": "b"}, ipam=docker.types.IPAMConfig(
        pool_configs=[docker.types.IPAMPool(subnet="10.66.0.0/24", gateway="10.66.0.1")]))
    try:
        client.containers.run(BUSYBOX, "sleep 1000", name="one", network="inner", detach=True)
        two = client.containers.run(BUSYBOX, "sleep 1000", name="two", network="inner", detach=True)
        assert "Address: 10.66.0." in two.exec_run("nslookup one").output.decode()
        network.reload()
        assert {c.name for c in network.containers} == {"one", "two"}
        with pytest.raises(docker.errors.APIError, match="has active endpoints"):
            network.remove()
        assert [n.name for n in client.networks.list(names=["inner"])] == ["inner"]
    finally:
        for c in client.containers.list():
            c.remove(force=True)
        network.remove()
    with pytest.raises(docker.errors.NotFound):
        client.networks.get("inner")


def test_network_connect_and_disconnect(client):
    network = client.networks.create("inner", driver="bridge", labels={"a": "b"}, ipam=docker.types.IPAMConfig(
        pool_configs=[docker.types.IPAMPool(subnet="10.66.0.0/24", gateway="10.66.0.1")]))
    try:
        one = client.containers.run(BUSYBOX, "sleep 1000", name="one", network="inner", detach=True)
        two = client.containers.run(BUSYBOX, "sleep 1000", name="two", detach=True)
        network.connect(two, aliases=["second"], ipv4_address="10.66.0.77")
        assert "10.66.0.77" in one.exec_run("nslookup second").output.decode()
        network.reload()
        assert {c.name for c in network.containers} == {"one", "two"}
        with pytest.raises(docker.errors.APIError, match="has active endpoints"):
            network.remove()
        network.disconnect(two)
        two.reload()
        assert set(two.attrs["NetworkSettings"]["Networks"]) == {"bridge"}
        assert [n.name for n in client.networks.list(names=["inner"])] == ["inner"]
        one.remove(force=True)
    finally:
        network.remove()
    with pytest.raises(docker.errors.NotFound):
        client.networks.get("inner")


def test_container_events_are_reported(client):
    began = int(time.time())
    seen = []
    events = client.events(decode=True, filters={"type": "container"})
    reader = threading.Thread(target=lambda: seen.extend(e["Action"] for e in events), daemon=True)
    reader.start()
    client.containers.run(BUSYBOX, "true", name="short", remove=True)
    wait_for("its end", lambda: "destroy" in seen)
    events.close()
    reader.join(10)
    assert [a for a in seen if a != "attach"] == ["create", "start", "die", "destroy"]
    past = client.events(decode=True, since=began, until=int(time.time()) + 1, filters={"event": "die"})
    assert [e["Actor"]["Attributes"]["exitCode"] for e in past if e["Actor"]["Attributes"]["name"] == "short"] == ["0"]
    assert {"Containers", "Images", "Volumes"} <= set(client.df())
