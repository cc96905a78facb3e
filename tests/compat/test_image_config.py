# SPDX-License-Identifier: Apache-2.0
"""Image configuration that applies to containers (volumes, labels, health checks), and mount options."""
import time

import pytest

from helpers.image_archives import archive
from helpers.lab import make_lab, wait_for

CONFIG = {"Cmd": ["sh"], "Volumes": {"/log": {}}, "Labels": {"who": "image", "and": "more"},
          "Healthcheck": {"Test": ["CMD-SHELL", "echo no answer; test -e /log/ok"], "Interval": 200000000,
                          "Retries": 2}}


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = make_lab("says", 1)
    try:
        path = tmp_path_factory.mktemp("says") / "says.tar"
        with open("/bin/busybox", "rb") as f:
            files = {"bin/busybox": f.read(), "log/of-image": b"one\n"}
        links = {"bin/" + p: b"->busybox" for p in ("sh", "sleep", "cat", "echo", "test", "touch")}
        archive(path, "says:1", CONFIG, {**files, **links})
        lab.docker("load", "-i", str(path))
        yield lab
    finally:
        lab.down()


def test_an_image_without_layers_is_loaded(lab, tmp_path):
    archive(tmp_path / "none.tar", "nothing:1", {}, {})
    assert "Loaded image: nothing:1" in lab.docker("load", "-i", str(tmp_path / "none.tar")).stdout
    assert lab.api("GET", "/images/nothing:1/json")["RootFS"]["Layers"] == []


def inspect(lab, service):
    tasks = lab.tasks(service)
    cid = tasks and tasks[0]["Status"].get("ContainerStatus", {}).get("ContainerID")
    return cid and lab.api("GET", f"/containers/{cid}/json")


def test_failed_health_check_is_shown_in_inspect(lab):
    lab.api("POST", "/services/create", {"Name": "sick", "TaskTemplate": {
        "RestartPolicy": {"Condition": "none"}, "ContainerSpec": {
            "Image": "says:1", "Command": ["sh", "-c", "trap '' TERM; while :; do sleep 1; done"],
            "Mounts": [{"Type": "tmpfs", "Target": "/log"}],  # a task with data would be left running
            "StopGracePeriod": 4000000000}}})
    wait_for("a word in ps", lambda: "(unhealthy)" in lab.docker("ps", "--format", "{{.Status}}").stdout)
    wait_for("its end", lambda: [t for t in lab.tasks("sick") if t["Status"]["State"] == "failed"], 60)
    c = inspect(lab, "sick")
    health = c["State"]["Health"]
    assert health["Status"] == "unhealthy" and health["FailingStreak"] == 2
    assert [(p["ExitCode"], p["Output"]) for p in health["Log"]] == [(1, "no answer\n")] * 2
    assert c["Config"]["Healthcheck"]["Retries"] == 2 and c["Config"]["Healthcheck"]["Interval"] == 200000000
    assert c["Config"]["Healthcheck"]["Test"][0] == "CMD-SHELL"


def test_container_inherits_volumes_and_labels_from_the_image(lab):
    lab.create("well", "says:1", ("sh", "-c", "cat /log/of-image; touch /log/ok; sleep 100000"))
    lab.wait_running("well", 1)
    c = inspect(lab, "well")
    assert [(m["Type"], m["Destination"]) for m in c["Mounts"]] == [("volume", "/log")]
    assert c["Config"]["Volumes"] == {"/log": {}}
    assert c["Config"]["Labels"]["who"] == "image" and c["Config"]["Labels"]["and"] == "more"
    assert "healthy" in lab.docker("ps", "--filter", "label=who=image", "--format", "{{.Status}}").stdout
    assert lab.docker("service", "logs", "--raw", "well").stdout == "one\n"


def test_volume_driver_options_are_applied(lab, tmp_path):
    (tmp_path / "file").write_text("of the host")
    options = {"/a": {"type": "tmpfs", "device": "tmpfs", "o": "size=1m,noexec"},
               "/b": {"type": "none", "device": str(tmp_path), "o": "bind,ro"}}
    mounts = [{"Type": "volume", "Source": "v" + t[1:], "Target": t,
               "VolumeOptions": {"DriverConfig": {"Name": "local", "Options": o}}} for t, o in options.items()]
    lab.api("POST", "/services/create", {"Name": "volumes", "TaskTemplate": {"ContainerSpec": {
        "Image": "busybox:1", "Mounts": mounts,
        "Command": ["sh", "-c", "cat /b/file; grep ' /[ab] ' /proc/mounts; sleep 100000"]}}})
    lab.wait_running("volumes", 1)

    def said():
        return lab.docker("service", "logs", "--raw", "volumes").stdout

    lines = wait_for("both", lambda: [x for x in [said()] if " /b " in x])[0]
    assert lines.startswith("of the host")
    assert "tmpfs /a tmpfs rw,noexec,relatime,size=1024k" in lines and " /b " in lines and " ro," in lines


def test_recursive_read_only_bind_options(lab, tmp_path):
    """Submounts of a read-only bind mount are read-only too, unless ReadOnlyNonRecursive is set."""
    (tmp_path / "sub").mkdir()
    lab.run("exec", 1, "--", "mount", "-t", "tmpfs", "sub", tmp_path / "sub")
    try:
        mounts = [{"Type": "bind", "Source": str(tmp_path), "Target": t, "ReadOnly": True, "BindOptions": o}
                  for t, o in (("/all", {"ReadOnlyForceRecursive": True}), ("/top", {"ReadOnlyNonRecursive": True}))]
        lab.api("POST", "/services/create", {"Name": "binds", "TaskTemplate": {"ContainerSpec": {
            "Image": "busybox:1", "Command": ["sh", "-c", "cat /proc/mounts; sleep 100000"], "Mounts": mounts}}})
        lab.wait_running("binds", 1)
        lines = wait_for("its mounts", lambda: lab.docker("service", "logs", "--raw", "binds").stdout)
        have = {x.split()[1]: x.split()[3].split(",")[0] for x in lines.splitlines()}
        assert {t: have[t] for t in ("/all", "/all/sub", "/top", "/top/sub")} == {
            "/all": "ro", "/all/sub": "ro", "/top": "ro", "/top/sub": "rw"}
    finally:
        lab.api("DELETE", "/services/binds")
        lab.run("exec", 1, "--", "umount", "-l", tmp_path / "sub")


def test_unhealthy_standalone_container_becomes_healthy_again(lab):
    def wait_health(status):
        wait_for(status, lambda: lab.api("GET", "/containers/recovers/json")["State"].get("Health", {}).get("Status")
                 == status, 10)

    def health_events():
        return lab.docker("events", "--since", "1", "--until", f"{time.time():.9f}", "--filter", "container=recovers",
                          "--filter", "event=health_status", "--format", "{{.Action}}").stdout.splitlines()

    def fail_and_recover():
        wait_health("unhealthy")
        wait_for("more probes than the two retries",
                 lambda: lab.api("GET", "/containers/recovers/json")["State"]["Health"]["FailingStreak"] > 3, 10)
        lab.docker("exec", "recovers", "sh", "-c", "echo yes >/ok")
        wait_health("healthy")

    lab.docker("run", "-d", "--name", "recovers", "--health-cmd", "test -s /ok", "says:1", "sleep", "100000")
    fail_and_recover()
    assert health_events() == ["health_status: unhealthy", "health_status: healthy"]

    lab.docker("exec", "recovers", "sh", "-c", ": >/ok")
    wait_health("unhealthy")
    lab.run("kill", 1, "swarmd")
    lab.run("start", 1)
    fail_and_recover()
    assert health_events()[-2:] == ["health_status: unhealthy", "health_status: healthy"]
    lab.docker("rm", "-f", "recovers")
