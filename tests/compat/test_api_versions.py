# SPDX-License-Identifier: Apache-2.0
"""What Engine API 1.45 to 1.51 added to containers, services and info, what older versions get instead, and cases at
the edges of the container routes."""
import base64
import fcntl
import io
import json
import os
import shutil
import signal
import tarfile
import urllib.parse

import pytest

from helpers.busybox_images import make_images
from helpers.lab import ApiError, UnixHTTP, make_lab, wait_for
from helpers.own_names import own_folder

V = "/v1.51"
FOREVER = ("busybox:1", "sleep", "100000")
CDI = """---
cdiVersion: 0.7.0
kind: nvidia.com/gpu
devices:
- name: "0"
  containerEdits:
    deviceNodes:
    - {path: /dev/nvidia0, hostPath: /dev/zero, fileMode: 0640, gid: 44, permissions: rw}
- name: all
  containerEdits:
    deviceNodes:
    - {path: /dev/nvidia0, hostPath: /dev/zero}
    - {path: /dev/nvidia1, hostPath: /dev/zero}
- name: broken
  containerEdits:
    hooks:
    - {hookName: createContainer, path: /bin/sh, args: [sh, -c, 'echo no driver >&2; exit 3']}
containerEdits:
  env: [NVIDIA_VISIBLE_DEVICES=void]
  additionalGids: [44]
  mounts:
  - {hostPath: HOST/libcuda.so.1, containerPath: /usr/lib/libcuda.so.1, options: [ro, nosuid, nodev, bind]}
  hooks:
  - hookName: createContainer
    path: /usr/bin/python3
    args: [python3, HOST/hook.py, libcuda.so]
"""
# Finds the root file system as nvidia-cdi-hook does.
HOOK = """import json, os, sys
with open(json.load(sys.stdin)["bundle"] + "/config.json") as f:
    link = json.load(f)["root"]["path"] + "/usr/lib/" + sys.argv[1]
if not os.path.islink(link):  # a hook runs for each start
    os.symlink("libcuda.so.1", link)
"""


@pytest.fixture(scope="module")
def lab():
    host = own_folder("versions")
    for name, text in {"nvidia.yaml": CDI.replace("HOST", host), "hook.py": HOOK, "libcuda.so.1": "driver\n",
                       "invalid.json": "{"}.items():
        with open(f"{host}/{name}", "w") as f:
            f.write(text)
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("SWARMD_CDI_SPEC_DIR", host)
            lab = make_lab("versions", 1)
        yield lab
        lab.down()
    finally:
        shutil.rmtree(host)


def create(lab, command, version=V, **host):
    body = {"Image": "busybox:1", "Cmd": ["sh", "-c", command], "HostConfig": host}
    return lab.api("POST", version + "/containers/create", body)["Id"]


def run(lab, command, **host):
    r = lab.docker("start", "-a", create(lab, "exec 2>&1; " + command, **host), check=False)
    return r.stdout + r.stderr


def raw(lab, method, path, body=None):
    c = UnixHTTP(lab.sock(1), 30)
    try:
        c.request(method, path, body)
        r = c.getresponse()
        return r.status, r.headers, r.read()
    finally:
        c.close()


def subpath(volume, path, **more):
    return [{"Type": "volume", "Source": volume, "Target": "/v", "VolumeOptions": {"Subpath": path}, **more}]


def test_info_follows_the_version(lab):
    old, new, plain = (json.loads(raw(lab, "GET", v + "/info")[2]) for v in ("/v1.44", V, ""))
    assert set(new) - set(old) == {"DiscoveredDevices", "FirewallBackend"}
    assert set(old) - set(new) == {"BridgeNfIptables", "BridgeNfIp6tables"}
    assert set(plain) == set(old) | set(new)
    assert ["Expected" in i["RuncCommit"] for i in (old, new, plain)] == [True, False, True]
    assert [d["ID"] for d in new["DiscoveredDevices"]] == ["nvidia.com/gpu=" + n for n in ("0", "all", "broken")]
    assert any("invalid.json: invalid JSON" in w for w in new["Warnings"])


def test_cdi_file_that_cannot_be_opened_in_time_does_not_block_the_daemon(lab):
    waiting, leaving = UnixHTTP(lab.sock(1), 30), UnixHTTP(lab.sock(1), 30)
    with open(lab.api("GET", "/info")["CDISpecDirs"][0] + "/nvidia.yaml") as f:
        # A write lease makes open(2) wait in other processes. The signal to its holder is one that is ignored.
        fcntl.fcntl(f, fcntl.F_SETSIG, signal.SIGURG)
        fcntl.fcntl(f, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        leaving.request("GET", "/info")
        wait_for("swarmd to open the file", lambda: fcntl.fcntl(f, fcntl.F_GETLEASE) != fcntl.F_WRLCK)
        leaving.close()
        waiting.request("GET", "/info")
        assert raw(lab, "GET", "/_ping")[2] == b"OK"
        info = json.load(waiting.getresponse())
        waiting.close()
        assert any("CDI files" in w and "a file system is not responding" in w for w in info["Warnings"])
        # Later requests start no further thread, so they do not time out.
        immediate = "WARNING: CDI: read the CDI files: a file system is not responding"
        wait_for("the warning without a timeout", lambda: immediate in lab.api("GET", "/info")["Warnings"], 15)
    assert len(wait_for("the devices", lambda: lab.api("GET", V + "/info").get("DiscoveredDevices"))) == 3


def test_older_version_refuses_new_mounts_and_lists_no_annotations(lab):
    with pytest.raises(ApiError, match="400: VolumeOptions.Subpath needs API v1.45"):
        create(lab, "true", "/v1.44", Mounts=subpath("data", "a"))
    with pytest.raises(ApiError, match="400: .*needs API v1.48"):
        create(lab, "true", "/v1.47", Mounts=[{"Type": "image", "Source": "busybox:1", "Target": "/i"}])
    query = '/containers/json?all=1&filters={"id":["%s"]}' % create(lab, "true", Annotations={"a": "b"})
    assert [lab.api("GET", v + query)[0]["HostConfig"].get("Annotations") for v in ("/v1.45", "/v1.46")] == \
        [None, {"a": "b"}]


def test_subpath_is_resolved_inside_the_volume_at_each_start(lab):
    early = create(lab, "cat /v/f", Mounts=subpath("data", "site"))
    assert "no such file or directory" in lab.docker("start", create(lab, "true", Mounts=subpath("data", "site")),
                                                     check=False).stderr
    run(lab, "cd /v; mkdir site; echo inner >site/f; ln -s site link; ln -s / absolute; ln -s .. up", Binds=["data:/v"])
    assert lab.docker("start", "-a", early).stdout == "inner\n"
    assert "inner" in lab.docker("cp", early + ":/v/f", "-").stdout
    assert run(lab, "cat /v/f", Mounts=subpath("data", "link")) == "inner\n"
    output = run(lab, "cat /v; touch /v", Mounts=subpath("data", "site/f", ReadOnly=True))
    assert "inner\ntouch: /v: Read-only" in output
    for path, message in (("absolute", "escapes"), ("up", "escapes"), ("../x", "relative"), ("/x", "relative")):
        with pytest.raises(ApiError, match="400: .*" + message):
            create(lab, "true", Mounts=subpath("data", path))
    with pytest.raises(ApiError, match="400: .*anonymous"):
        create(lab, "true", Mounts=subpath("", "site"))


def test_cp_creates_the_missing_subpath_that_it_writes_to(lab):
    box = create(lab, "ls /etc/first /etc/passwd /outside /later", Mounts=subpath("missing", "a/b", Target="/etc"))
    lab.docker("cp", __file__, box + ":/outside")
    assert run(lab, "ls -A /v", Binds=["missing:/v"]) == ""
    lab.docker("cp", __file__, box + ":/etc/first")
    lab.docker("cp", __file__, box + ":/later")
    lab.docker("start", "-a", box)
    assert run(lab, "stat -c %a /v/a; rm /v/a/b/first; rm -r /v/a", Binds=["missing:/v"]) == "755\n"
    lab.docker("cp", __file__, box + ":/etc/second")
    assert run(lab, "ls /v/a/b/second", Binds=["missing:/v"]) == "/v/a/b/second\n"


def test_cp_creates_a_subpath_with_a_user_namespace_and_a_read_only_root(lab):
    box = lab.api("POST", V + "/containers/create", {
        "Image": "busybox:1", "Cmd": ["sh", "-c", "touch /etc/new && stat -c %u /etc && ls /etc/copied"],
        "Labels": {"swarm.userns": "remap"},
        "HostConfig": {"ReadonlyRootfs": True, "Mounts": subpath("remapped", "a/b", Target="/etc")}})["Id"]
    lab.docker("cp", __file__, box + ":/etc/copied")
    assert "read-only" in lab.docker("cp", __file__, box + ":/outside", check=False).stderr
    assert lab.docker("start", "-a", box).stdout == "0\n/etc/copied\n"


def test_cp_uses_a_subpath_that_is_newer_than_the_container(lab, tmp_path):
    (tmp_path / "v").mkdir()
    (tmp_path / "v/f").write_text("copied\n")
    box = create(lab, "cat /v/f", Mounts=subpath("newer", "part"))
    run(lab, "mkdir /v/part; touch /v/part/other", Binds=["newer:/v"])
    lab.docker("cp", str(tmp_path / "v"), box + ":/")
    assert "copied" in lab.docker("cp", box + ":/v/f", "-").stdout
    assert lab.docker("start", "-a", box).stdout == "copied\n"


def test_tmpfs_volume_is_shared_until_its_last_container_ends(lab):
    lab.docker("volume", "create", "-o", "type=tmpfs", "-o", "device=tmpfs", "memory")
    lab.docker("run", "-d", "--name", "first", "-v", "memory:/a", "-v", "memory:/b:ro", *FOREVER)
    assert lab.docker("exec", "first", "sh", "-c", "mkdir /a/d; echo 1 >/a/d/f; cat /b/d/f").stdout == "1\n"
    lab.docker("run", "-d", "--name", "second", "-v", "memory:/a:ro", *FOREVER)
    lab.docker("rm", "-f", "first")
    assert run(lab, "echo 2 >>/v/f; cat /v/f", Mounts=subpath("memory", "d")) == "1\n2\n"
    lab.docker("rm", "-f", "second")
    wait_for("an empty volume", lambda: run(lab, "ls /a", Binds=["memory:/a"]) == "")


def test_image_mount_keeps_its_image(lab):
    make_images(lab, {"version": "one"}, {"content:1": []})
    made = create(lab, "cat /i/version", Mounts=[{"Type": "image", "Source": "content:1", "Target": "/i"}])
    assert made[:12] in lab.docker("rmi", "content:1", check=False).stderr
    lab.docker("tag", "busybox:1", "content:1")
    lab.docker("image", "prune", "-f")
    assert [lab.docker("start", "-a", made).stdout for _ in range(2)] == ["one", "one"]
    with pytest.raises(ApiError, match="404: No such image"):
        create(lab, "true", Mounts=[{"Type": "image", "Source": "missing:1", "Target": "/i"}])


def test_cdi_device_applies_all_its_edits(lab):
    def device(name):
        return [{"Driver": "cdi", "DeviceIDs": ["nvidia.com/gpu=" + name]}]

    assert run(lab, "stat -c '%a %g' /dev/nvidia*; id -G; echo $NVIDIA_VISIBLE_DEVICES; cat /usr/lib/libcuda.so; "
                    "grep -o 'so.1 ro,nosuid,nodev' /proc/self/mountinfo", DeviceRequests=device("0")) == \
        "640 44\n0 44\nvoid\ndriver\nso.1 ro,nosuid,nodev\n"
    assert lab.docker("run", "--rm", "--gpus", "all", "busybox:1", "sh", "-c", "echo /dev/nvidia*").stdout == \
        "/dev/nvidia0 /dev/nvidia1\n"
    with pytest.raises(ApiError, match="unresolvable CDI devices nvidia.com/gpu=7"):
        create(lab, "true", DeviceRequests=device("7"))
    with pytest.raises(ApiError, match="hook /bin/sh failed with status 3: no driver"):
        create(lab, "true", DeviceRequests=device("broken"))


def test_new_mounts_work_in_a_user_namespace(lab):
    run(lab, "mkdir /v/site; echo inner >/v/site/f", Binds=["remapped:/v"])
    tmpfs = {"DriverConfig": {"Options": {"type": "tmpfs", "device": "tmpfs"}}}
    mounts = subpath("remapped", "site") + [
        {"Type": "image", "Source": "busybox:1", "Target": "/i"},
        {"Type": "volume", "Source": "remapped-tmpfs", "Target": "/t", "VolumeOptions": tmpfs}]
    made = lab.api("POST", V + "/containers/create", {
        "Image": "busybox:1", "Labels": {"swarm.userns": "remap"}, "HostConfig": {"Mounts": mounts},
        "Cmd": ["sh", "-c", "touch /v/new /t/new; stat -c %u /v/f /v/new /i/bin /t/new"]})["Id"]
    assert lab.docker("start", "-a", made).stdout == "0\n" * 4


def test_task_applies_and_shows_its_options(lab):
    run(lab, "mkdir /v/site; echo inner >/v/site/f", Binds=["served:/v"])
    mounts = subpath("served", "site") + [{"Type": "tmpfs", "Target": "/t", "TmpfsOptions": {"Options": [["exec"]]}}]
    same = {"Init": True, "Sysctls": {"net.core.somaxconn": "99"}, "Mounts": mounts,
            "Ulimits": [{"Name": "nofile", "Soft": 500, "Hard": 600}]}
    lab.api("POST", V + "/services/create", {"Name": "web", "TaskTemplate": {"ContainerSpec": {
        "Image": "busybox:1", "Command": ["sleep", "100000"], "Groups": ["9"], "Hosts": ["10.0.0.9 db cache"],
        "DNSConfig": {"Nameservers": ["192.168.150.9"], "Search": ["s.example"], "Options": ["ndots:3"]},
        "Privileges": {"SELinuxContext": {"Disable": True}}, **same}}})
    task = lab.wait_running("web", 1)[0]["Status"]["ContainerStatus"]["ContainerID"]
    assert lab.docker("exec", task, "sh", "-c", "cp /bin/busybox /t/cat; /t/cat /v/f").stdout == "inner\n"
    expected = {**same, "GroupAdd": ["9"], "ExtraHosts": ["db:10.0.0.9", "cache:10.0.0.9"], "Dns": ["192.168.150.9"],
                "DnsSearch": ["s.example"], "DnsOptions": ["ndots:3"], "SecurityOpt": ["label=disable"]}
    shown = lab.api("GET", f"{V}/containers/{task}/json")["HostConfig"]
    assert {k: shown.get(k) for k in expected} == expected


def test_empty_entrypoint_clears_that_of_the_image(lab):
    make_images(lab, {}, {"entry:1": ['ENTRYPOINT ["echo", "entry"]', 'CMD ["echo", "default"]']})
    for body, output in (({}, "default\n"), ({"Cmd": ["echo", "own"]}, "own\n")):
        made = lab.api("POST", "/containers/create", {"Image": "entry:1", "Entrypoint": [], **body})["Id"]
        assert lab.docker("start", "-a", made).stdout == output
        config = lab.api("GET", f"/containers/{made}/json")["Config"]
        assert (config["Entrypoint"], config["Cmd"]) == ([], ["echo", output.strip()])


def test_update_with_zero_removes_the_pids_limit(lab):
    lab.docker("run", "-d", "--name", "limited", "--pids-limit", "50", *FOREVER)
    for version, limit in (("/v1.39", "50\n"), (V, "max\n")):
        lab.api("POST", version + "/containers/limited/update", {"PidsLimit": 0})
        assert lab.docker("exec", "limited", "sh", "-c", "cd /sys/fs/cgroup; cd pids; cat pids.max").stdout == limit
    assert not lab.api("GET", "/containers/limited/json")["HostConfig"]["PidsLimit"]


def test_copy_and_diff_edge_cases(lab):
    made = create(lab, r"echo x >/tmp/$(printf 'men\374.txt')")
    lab.docker("start", "-a", made)
    path = f"/containers/{made}/archive?path="
    assert {"Path": "/tmp/men\ufffd.txt", "Kind": 1} in lab.api("GET", f"/containers/{made}/changes")
    status, headers, archive = raw(lab, "GET", path + "/tmp/men%FC.txt")
    assert status == 200
    assert json.loads(base64.b64decode(headers["X-Docker-Container-Path-Stat"]))["name"] == "men\ufffd.txt"
    assert raw(lab, "PUT", path + "/www", archive)[0] == 200
    with tarfile.open(fileobj=io.BytesIO(raw(lab, "GET", path + "/www/./")[2])) as tar:
        assert [os.fsencode(n) for n in tar.getnames()] == [b".", b"./men\xfc.txt"]
    assert b"not a directory" in raw(lab, "GET", path + "/etc/passwd/")[2]
    assert [raw(lab, "PUT", path + "/tmp", empty)[0] for empty in (b"", bytes(1024))] == [200, 200]


def test_list_filters(lab):
    def names(**filters):
        return [c["Names"][0] for c in
                lab.api("GET", "/containers/json?all=1&filters=" + urllib.parse.quote(json.dumps(filters)))]

    lab.docker("create", "--name", "Shop-12", *FOREVER)
    assert names(name=[r"(?i)^shop-\d+$"]) == ["/Shop-12"] and not names(name=[r"^shop-\d+$"])
    assert names(name=["^Shop-[0-9]{2}$"]) == ["/Shop-12"]
    with pytest.raises(ApiError, match="400: a regular expression has more than 256 bytes"):
        names(name=["a" * 257])
    for key in ("status", "health", "exited"):
        with pytest.raises(ApiError, match=f"400: invalid filter '{key}=bogus'"):
            names(**{key: ["bogus"]})


def test_prune_reports_the_reclaimed_space(lab):
    lab.docker("run", "--label", "pruned", "busybox:1", "sh", "-c", "head -c 100000 /dev/zero >/file")
    assert 100000 <= lab.api("POST", '/containers/prune?filters={"label":["pruned"]}')["SpaceReclaimed"] < 110000


def test_request_with_too_many_values_is_refused(lab):
    with pytest.raises(ApiError, match="400: .*more than 400000 JSON values"):
        create(lab, "true", Mounts=[{}] * 200000)


def test_container_can_have_more_than_1024_mounts(lab):
    assert create(lab, "true", Binds=[f"data:/{i}" for i in range(1025)])
