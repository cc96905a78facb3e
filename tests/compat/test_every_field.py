# SPDX-License-Identifier: Apache-2.0
"""Sends every field of a container, an exec and a volume, looks for its effect and reads it back with inspect, also
after a restart of swarmd. Each field of fixtures/fields-1.51.txt must be in one of the tables below."""
import glob
import json
import os
import re
import shutil
import socket

import pytest

from helpers.lab import ApiError, make_lab, wait_for
from helpers.own_names import own, own_folder

HERE = os.path.dirname(os.path.abspath(__file__))

V = "/v1.51"
MIB = 1 << 20
SECOND = 10 ** 9
DISK = next((f"/dev/{d}" for d in sorted(os.listdir("/sys/block"))
             if d[:2] in ("vd", "sd", "nv") and os.path.exists("/dev/" + d)), None)
PARENT = own("fields-cgroup")
SLEEP = {"Image": "busybox:1", "Cmd": ["sleep", "100000"]}
MAIN = ("trap 'exit 42' USR1; { id; pwd; env; stty size; } >/facts/new; mv /facts/new /facts/main; "
        "echo started; sleep 100000 & wait")


def bodies(host):
    """Options that conflict are in different containers. host is a directory of the node."""
    limits = {"BlkioWeight": 300, "BlkioWeightDevice": [{"Path": DISK, "Weight": 200}],
              "BlkioDeviceReadBps": [{"Path": DISK, "Rate": 901 * MIB}],
              "BlkioDeviceWriteBps": [{"Path": DISK, "Rate": 902 * MIB}],
              "BlkioDeviceReadIOps": [{"Path": DISK, "Rate": 90003}],
              "BlkioDeviceWriteIOps": [{"Path": DISK, "Rate": 90004}]} if DISK else {}
    mounts = [
        {"Type": "bind", "Source": host + "/new", "Target": "/created", "Consistency": "cached",
         "BindOptions": {"CreateMountpoint": True}},
        {"Type": "bind", "Source": host + "/tree", "Target": "/flat", "BindOptions": {"NonRecursive": True}},
        {"Type": "bind", "Source": host + "/tree", "Target": "/slave", "BindOptions": {"Propagation": "rslave"}},
        {"Type": "bind", "Source": host + "/tree", "Target": "/ro-top", "ReadOnly": True,
         "BindOptions": {"ReadOnlyNonRecursive": True}},
        {"Type": "bind", "Source": host + "/tree", "Target": "/ro-all", "ReadOnly": True,
         "BindOptions": {"ReadOnlyForceRecursive": True}},
        {"Type": "tmpfs", "Target": "/scratch",
         "TmpfsOptions": {"SizeBytes": 3 * MIB, "Mode": 0o750, "Options": [["exec"]]}},
        {"Type": "volume", "Source": "empty", "Target": "/etc",
         "VolumeOptions": {"NoCopy": True, "Labels": {"a": "b"}}},
        {"Type": "volume", "Source": "memory", "Target": "/memory", "VolumeOptions": {"DriverConfig": {
            "Name": "local", "Options": {"type": "tmpfs", "device": "tmpfs", "o": "size=5m"}}}},
        {"Type": "volume", "Source": "bound", "Target": "/part", "VolumeOptions": {"Subpath": "sub"}},
        {"Type": "image", "Source": "busybox:1", "Target": "/image", "ImageOptions": {"Subpath": "etc"}}]
    return {
        "main": {
            "Image": "busybox:1", "Entrypoint": ["sh", "-c"], "Cmd": [MAIN], "Env": ["A=1"], "User": "7:8",
            "WorkingDir": "/tmp", "Hostname": "h1", "Domainname": "d1.example", "Labels": {"l": "1"}, "Tty": True,
            "AttachStdin": True, "AttachStdout": True, "AttachStderr": True, "StopSignal": "SIGUSR1",
            "ExposedPorts": {"80/tcp": {}, "81/tcp": {}}, "MacAddress": "02:42:ac:11:00:05", "Volumes": {"/anon": {}},
            "HostConfig": {
                "Annotations": {"n": "1"}, "Binds": [host + "/files:/files:ro"], "CapAdd": ["CAP_NET_ADMIN"],
                "CapDrop": ["CAP_NET_RAW"], "CgroupnsMode": "private", "ConsoleSize": [31, 97], "CpuPeriod": 50000,
                "ContainerIDFile": "/run/id", "CpuQuota": 90000, "CpuShares": 2, "CpusetCpus": "0", "CpusetMems": "0",
                "DeviceCgroupRules": ["c 60:1 r"], "Dns": ["192.168.150.9"], "DnsOptions": ["ndots:3"],
                "Devices": [{"PathOnHost": "/dev/full", "PathInContainer": "/dev/mine", "CgroupPermissions": "r"}],
                "DeviceRequests": [{"Driver": "cdi", "DeviceIDs": ["example.com/gpu=1"]},
                                   {"Count": 1, "Capabilities": [["gpu"]]}],
                "DnsSearch": ["s.example"], "ExtraHosts": ["h9:10.0.0.9"], "GroupAdd": ["9"], "Init": True,
                "LogConfig": {"Type": "local", "Config": {"max-size": "1m"}}, "Isolation": "default",
                "MaskedPaths": ["/www"], "Memory": 64 * MIB, "MemoryReservation": 32 * MIB,
                "MemorySwap": 96 * MIB, "MemorySwappiness": 33, "OomKillDisable": True, "OomScoreAdj": 77,
                "PidsLimit": 55, "PortBindings": {"80/tcp": [{"HostIp": "127.0.0.1", "HostPort": "8099"}]},
                "PublishAllPorts": True, "ReadonlyPaths": ["/anon"], "ReadonlyRootfs": True, "Runtime": "runc",
                "SecurityOpt": ["no-new-privileges"], "ShmSize": 7 * MIB, "Sysctls": {"net.core.somaxconn": "99"},
                "Tmpfs": {"/facts": "size=1m"}, "Ulimits": [{"Name": "nofile", "Soft": 500, "Hard": 600}],
                "VolumeDriver": "local", **limits}},
        "mounts": {**SLEEP, "NetworkDisabled": True, "StopTimeout": 0,
                   "HostConfig": {"Mounts": mounts, "NanoCpus": SECOND // 2}},
        "host": {**SLEEP, "HostConfig": {"NetworkMode": "host", "PidMode": "host", "IpcMode": "host", "UTSMode": "host",
                                         "UsernsMode": "host", "Privileged": True, "CgroupParent": "/" + PARENT}},
        "linked": {**SLEEP, "NetworkingConfig": {"EndpointsConfig": {"bridge": {"MacAddress": "02:42:ac:11:00:06"}}},
                   "Healthcheck": {"Test": ["CMD", "true"], "Interval": 3600 * SECOND, "Timeout": 20 * SECOND,
                                   "Retries": 2, "StartPeriod": 3600 * SECOND, "StartInterval": SECOND // 20},
                   "HostConfig": {"Links": ["main:db"], "VolumesFrom": ["main:ro"]}},
    }


def mount(target):
    return f"grep ' {target} ' /proc/self/mountinfo"


def cgroup(v1, v2):
    return f"cat /sys/fs/cgroup/{v1} /sys/fs/cgroup/{v2} 2>/dev/null"


def on_host(namespace):
    return lambda lab: re.escape(lab.run("exec", 1, "--", "readlink", f"/proc/self/ns/{namespace}"))


# container, fields, a shell command that runs in it as root, a pattern that the output must match.
# H. stands for HostConfig. and M. for HostConfig.Mounts.
INSIDE = [
    ("main", "Image Entrypoint Cmd Env", "cat /facts/main", r"^A=1$"),
    ("main", "User H.GroupAdd", "cat /facts/main", r"^uid=7 gid=8 groups=(8,)?9$"),
    ("main", "WorkingDir", "cat /facts/main", r"^/tmp$"),
    ("main", "Tty H.ConsoleSize", "cat /facts/main", r"^31 97$"),
    ("main", "Hostname Domainname", "hostname; cat /proc/sys/kernel/domainname", r"^h1\nd1.example$"),
    ("main", "MacAddress", "cat /sys/class/net/eth0/address", "02:42:ac:11:00:05"),
    ("main", "Volumes H.ReadonlyPaths", mount("/anon") + " | cut -d' ' -f4,6", r"/_data rw.*\n.*/_data ro"),
    ("main", "H.Binds", "cat /files/sub/file; touch /files/x", r"inner\n.*Read-only"),
    ("main", "H.CapAdd H.CapDrop", "grep CapBnd /proc/1/status", "00000000a80415fb"),
    ("main", "H.CgroupnsMode", "grep -E '^(0:|.*:pids):' /proc/self/cgroup", r":/$"),
    ("main", "H.CpuPeriod H.CpuQuota", cgroup("cpu/cpu.cfs_quota_us", "cpu/cpu.cfs_period_us") +
     "; cat /sys/fs/cgroup/cpu.max", r"90000\s50000"),
    ("main", "H.CpuShares", cgroup("cpu/cpu.shares", "cpu.weight"), r"^[12]$"),
    ("main", "H.CpusetCpus H.CpusetMems", "grep _allowed_list /proc/1/status", r"Cpus.*\t0\nMems.*\t0$"),
    ("main", "H.DeviceCgroupRules", "mknod /dev/n c 60 1; cat /dev/n; echo >/dev/n", r"No such dev.*\n.*not permitted"),
    ("main", "H.Devices.PathOnHost H.Devices.PathInContainer H.Devices.CgroupPermissions",
     "stat -c %t:%T /dev/mine", "^1:7$"),
    ("main", "H.DeviceRequests.Driver H.DeviceRequests.DeviceIDs", "stat -c %t:%T /dev/gpu1", "^1:5$"),
    ("main", "H.DeviceRequests.Count H.DeviceRequests.Capabilities", "echo /dev/gpu*", "^/dev/gpu0 /dev/gpu1$"),
    ("main", "H.Dns", "cat /etc/resolv.conf", "192.168.150.9"),
    ("main", "H.DnsOptions", "cat /etc/resolv.conf", "^options.* ndots:3"),
    ("main", "H.DnsSearch", "cat /etc/resolv.conf", "^search s.example$"),
    ("main", "H.ExtraHosts", "cat /etc/hosts", r"^10.0.0.9\s+h9$"),
    ("main", "H.Init", "cat /proc/1/comm", "init"),
    ("main", "H.MaskedPaths", mount("/www") + "; " + mount("/proc/keys") + " || echo none", " ro.*\nnone"),
    ("main", "H.Memory", cgroup("memory/memory.limit_in_bytes", "memory.max"), f"^{64 * MIB}$"),
    # Recent kernels accept the soft limit of cgroup v1, ignore it and always report the maximum.
    ("main", "H.MemoryReservation", cgroup("memory/memory.soft_limit_in_bytes", "memory.low"),
     f"^({32 * MIB}|9223372036854771712)$"),
    ("main", "H.MemorySwap", cgroup("memory/memory.memsw.limit_in_bytes", "memory.swap.max"),
     f"^({96 * MIB}|{32 * MIB})$"),
    ("main", "H.MemorySwappiness", "cat /sys/fs/cgroup/memory/memory.swappiness", "^33$"),
    ("main", "H.OomKillDisable", "cat /sys/fs/cgroup/memory/memory.oom_control", "oom_kill_disable 1"),
    ("main", "H.OomScoreAdj", "cat /proc/1/oom_score_adj", "^77$"),
    ("main", "H.PidsLimit", cgroup("pids/pids.max", "pids.max"), "^55$"),
    ("main", "H.BlkioWeight", cgroup("blkio/blkio.*weight", "io.*weight"), "300$"),
    ("main", "H.BlkioWeightDevice.Path H.BlkioWeightDevice.Weight", cgroup("blkio/*weight_device", "io.*weight"),
     r"\d+:\d+ 200$"),
    *[("main", f"H.BlkioDevice{field}.Path H.BlkioDevice{field}.Rate",
       cgroup(f"blkio/blkio.throttle.{file}_device", "io.max"), rf"^\d+:\d+ (.*{key}=)?{rate}\b")
      for field, file, key, rate in (("ReadBps", "read_bps", "rbps", 901 * MIB),
                                     ("WriteBps", "write_bps", "wbps", 902 * MIB),
                                     ("ReadIOps", "read_iops", "riops", 90003),
                                     ("WriteIOps", "write_iops", "wiops", 90004))],
    ("main", "H.ReadonlyRootfs", "touch /x", "Read-only"),
    ("main", "H.SecurityOpt", "grep NoNewPrivs /proc/self/status", "1$"),
    ("main", "H.ShmSize", mount("/dev/shm"), "size=7168k"),
    ("main", "H.Sysctls", "cat /proc/sys/net/core/somaxconn", "^99$"),
    ("main", "H.Tmpfs", mount("/facts"), "noexec.* tmpfs .*size=1024k"),
    ("main", "H.Ulimits.Name H.Ulimits.Soft H.Ulimits.Hard", "grep 'open files' /proc/1/limits", "500 +600"),
    ("mounts", "NetworkDisabled", "ls -d /sys/class/net/eth*", "No such file"),
    ("mounts", "H.NanoCpus", cgroup("cpu/cpu.cfs_quota_us", "cpu.max"), r"^50000\b"),
    ("mounts", "M.Type M.Source M.Target M.BindOptions.CreateMountpoint", mount("/created"), "/new /created "),
    ("mounts", "M.BindOptions.NonRecursive", mount(r"/\(flat\|slave\)/below") + " | cut -d' ' -f5", r"\A/slave/below$"),
    ("mounts", "M.BindOptions.Propagation", mount("/slave"), " master:"),
    ("mounts", "M.ReadOnly M.BindOptions.ReadOnlyNonRecursive", "touch /ro-top/x; touch /ro-top/below/x && echo ok",
     "Read-only.*\nok"),
    ("mounts", "M.BindOptions.ReadOnlyForceRecursive", "touch /ro-all/below/x", "Read-only"),
    ("mounts", "M.TmpfsOptions.SizeBytes M.TmpfsOptions.Mode M.TmpfsOptions.Options", mount("/scratch"),
     "^(?!.*noexec).*size=3072k,mode=750"),
    ("mounts", "M.VolumeOptions.NoCopy", "cat /etc/passwd", "No such file"),
    ("mounts", "M.VolumeOptions.DriverConfig.Name M.VolumeOptions.DriverConfig.Options", mount("/memory"),
     " tmpfs .*size=5120k"),
    ("mounts", "M.VolumeOptions.Subpath", "cat /part/file", "^inner$"),
    ("mounts", "M.ImageOptions.Subpath", "cat /image/passwd; touch /image/x", "^root:.*\n.*Read-only"),
    ("host", "H.NetworkMode", "readlink /proc/self/ns/net", on_host("net")),
    ("host", "H.PidMode", "readlink /proc/self/ns/pid", on_host("pid")),
    ("host", "H.IpcMode", "readlink /proc/self/ns/ipc", on_host("ipc")),
    ("host", "H.UTSMode", "readlink /proc/self/ns/uts", on_host("uts")),
    ("host", "H.UsernsMode", "readlink /proc/self/ns/user", on_host("user")),
    ("host", "H.Privileged", mount("/sys"), " /sys rw"),
    ("linked", "NetworkingConfig.EndpointsConfig", "cat /sys/class/net/eth0/address", "02:42:ac:11:00:06"),
    ("linked", "H.Links", "cat /etc/hosts", r"\sdb\b"),
    ("linked", "H.VolumesFrom", mount("/files") + "; " + mount("/anon"), "/files ro.*\n.*/anon ro"),
]

# Fields whose effect is seen from outside, in test_effects_outside() or test_effects_at_exit().
OUTSIDE = """Labels H.Annotations ExposedPorts H.PublishAllPorts H.PortBindings{}.HostIp H.PortBindings{}.HostPort
    H.LogConfig.Type H.LogConfig.Config H.CgroupParent H.VolumeDriver M.VolumeOptions.Labels Healthcheck.Test
    Healthcheck.Interval Healthcheck.Timeout Healthcheck.Retries Healthcheck.StartPeriod Healthcheck.StartInterval
    StopSignal StopTimeout OpenStdin StdinOnce H.AutoRemove H.RestartPolicy.Name H.RestartPolicy.MaximumRetryCount"""

# Fields that have no effect in a daemon for Linux. They are only read back.
SHOWN_ONLY = {
    "AttachStdin AttachStdout AttachStderr H.ContainerIDFile": "the client acts on them",
    "M.Consistency": "for file sharing on macOS",
    "H.Isolation H.Runtime": "there is only one, and any other value is refused",
}

REFUSED = {
    "ArgsEscaped": True, "OnBuild": ["RUN x"], "Shell": ["/bin/sh"], "H.Cgroup": "x", "H.CpuCount": 5,
    "H.CpuPercent": 5, "H.CpuRealtimePeriod": 5, "H.CpuRealtimeRuntime": 5, "H.IOMaximumBandwidth": 5,
    "H.IOMaximumIOps": 5, "H.KernelMemoryTCP": 5, "H.StorageOpt": {"size": "1G"},
    "H.DeviceRequests.Options": {"a": "b"},
}

EXEC = {"Cmd": ["sh", "-c", "read line; echo $line $E $(id -u) $PWD $(stty size) $(grep CapEff /proc/self/status)"],
        "Env": ["E=2"], "User": "0:5", "WorkingDir": "/bin", "Privileged": True, "Tty": True, "ConsoleSize": [11, 22],
        "AttachStdin": True, "AttachStdout": True, "AttachStderr": True, "DetachKeys": "ctrl-x"}
EXEC_START = {"Detach": False, "Tty": True, "ConsoleSize": [33, 44]}


def volume(host):
    return {"Name": "bound", "Driver": "local", "Labels": {"v": "1"},
            "DriverOpts": {"type": "none", "o": "bind", "device": host + "/files"}}


def expand(fields):
    return [re.sub(r"^H\.", "HostConfig.", re.sub(r"^M\.", "H.Mounts.", f)) for f in fields.split()]


def is_sent(body, field):
    name, _, rest = field.partition(".")
    if isinstance(body, list):
        return any(is_sent(item, field) for item in body)
    value = body.get(name.removesuffix("{}"))
    if value is None or not rest:
        return value is not None
    return is_sent(list(value.values()), rest) if name.endswith("{}") else is_sent(value, rest)


def schema(kind):
    with open(os.path.join(HERE, "fixtures/fields-1.51.txt")) as f:
        return {line.split()[1] for line in f if line.startswith(kind + " ")}


def test_every_field_of_the_schema_is_in_a_table():
    sent = bodies("/host")
    for name, fields, _, _ in INSIDE:
        for field in expand(fields):
            assert is_sent(sent[name], field) or (not DISK and "Blkio" in field), field
    done = expand(" ".join([*(row[1] for row in INSIDE), OUTSIDE, *SHOWN_ONLY]))
    assert sorted(done + expand(" ".join(REFUSED))) == sorted(schema("container"))
    assert set(EXEC) == schema("exec") and set(EXEC_START) == schema("exec-start")
    assert set(volume("/host")) == {f for f in schema("volume") if not f.startswith("ClusterVolumeSpec.")}


def create(lab, name, body):
    """Returns the fields that this kernel lacks, which are discarded with a warning."""
    warnings = " ".join(lab.api("POST", f"{V}/containers/create?name={name}", body)["Warnings"])
    lab.api("POST", f"{V}/containers/{name}/start")
    return {field for field, text in (("BlkioWeight", "I/O weight or"), ("BlkioWeightDevice", "weight_device"),
                                      ("MemorySwappiness", "swappiness"), ("OomKillDisable", "OomKillDisable"))
            if text in warnings}


@pytest.fixture(scope="module")
def lab():
    host = own_folder("fields")
    for folder in ("cdi", "files/sub", "tree"):
        os.makedirs(f"{host}/{folder}")
    with open(host + "/files/sub/file", "w") as f:
        f.write("inner\n")
    with open(host + "/cdi/example.json", "w") as f:
        json.dump({"cdiVersion": "0.6.0", "kind": "example.com/gpu", "devices": [
            {"name": n, "containerEdits": {"deviceNodes": [{"path": "/dev/gpu" + n, "hostPath": "/dev/zero"}]}}
            for n in "012"]}, f)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SWARMD_CDI_SPEC_DIR", host + "/cdi")
        lab = make_lab("fields", 1, join=False)
    try:
        lab.run("exec", 1, "--", "sh", "-c", f"cd {host} && mount -t tmpfs tree tree && mount --make-shared tree && "
                                             "mkdir tree/below && mount -t tmpfs below tree/below")
        lab.host, lab.lacks = host, set()
        lab.api("POST", V + "/volumes/create", volume(host))
        for name, body in bodies(host).items():
            lab.lacks |= create(lab, name, body)
        yield lab
    finally:
        lab.docker("rm", "-f", "host", check=False)
        lab.down()
        shutil.rmtree(host)
        for folder in glob.glob(f"/sys/fs/cgroup/{PARENT}") + glob.glob(f"/sys/fs/cgroup/*/{PARENT}"):
            if os.path.isdir(folder):
                os.rmdir(folder)


@pytest.fixture(scope="module", params=["new", "adopted", "started again"])
def stage(request, lab):
    """The containers as created, as a new swarmd finds them, and as it starts them from their records."""
    if request.param != "new":
        lab.run("kill", 1, "swarmd")
        lab.run("start", 1)
        wait_for("adoption", lambda: {c["Names"][0][1:] for c in lab.api("GET", "/containers/json")} >= set(bodies("")))
    if request.param == "started again":
        for name in bodies(""):
            lab.api("POST", f"{V}/containers/{name}/restart?t=0")
    wait_for("the main process", lambda: lab.docker("exec", "main", "cat", "/facts/main", check=False).returncode == 0)


def inspect(lab, name):
    return lab.api("GET", f"{V}/containers/{name}/json")


def test_effects_inside(lab, stage):
    wrong = []
    for name in bodies(""):
        rows = [row for row in INSIDE if row[0] == name and (DISK or "Blkio" not in row[1])
                and row[1].split()[0].removeprefix("H.").split(".")[0] not in lab.lacks]
        script = "exec 2>&1; " + "".join(f"({command}); echo @@; " for _, _, command, _ in rows)
        outputs = lab.docker("exec", "-u", "0:0", name, "sh", "-c", script).stdout.split("@@\n")
        assert len(outputs) == len(rows) + 1
        for (_, fields, _, pattern), output in zip(rows, outputs):
            if not re.search(pattern(lab) if callable(pattern) else pattern, output, re.M):
                wrong.append(f"{fields}: {output!r}")
    assert not wrong, "\n".join(wrong)


def test_effects_outside(lab, stage):
    listed = lab.api("GET", V + '/containers/json?filters={"label":["l=1"]}')
    assert [c["HostConfig"]["Annotations"] for c in listed] == [{"n": "1"}]
    main = inspect(lab, "main")
    ports = main["NetworkSettings"]["Ports"]
    assert ports["80/tcp"] == [{"HostIp": "127.0.0.1", "HostPort": "8099"}] and ports["81/tcp"][0]["HostPort"]
    assert "started" in lab.docker("logs", "main").stdout
    assert {m["Driver"] for m in main["Mounts"] if m["Type"] == "volume"} == {"local"}
    assert lab.api("GET", V + "/volumes/empty")["Labels"] == {"a": "b"}
    mounts = {m["Destination"]: m for m in inspect(lab, "mounts")["Mounts"]}
    assert (mounts["/slave"]["Propagation"], mounts["/flat"]["Propagation"]) == ("rslave", "rprivate")
    assert (mounts["/image"]["Name"], mounts["/image"]["RW"]) == ("busybox:1", False)
    with open(f"/proc/{inspect(lab, 'host')['State']['Pid']}/cgroup") as f:
        assert f":/{PARENT}/" in f.read()
    # Only StartInterval, within StartPeriod, can have run the probe so early.
    wait_for("a probe", lambda: inspect(lab, "linked")["State"].get("Health", {}).get("Status") == "healthy")


def test_inspect_shows_what_was_sent(lab, stage):
    for name, body in bodies(lab.host).items():
        shown = inspect(lab, name)
        sent = {k: v for k, v in body.pop("HostConfig").items() if k not in lab.lacks}
        if "Links" in sent:
            sent["Links"] = ["/main:/linked/db"]
        assert {k: shown["HostConfig"].get(k) for k in sent} == sent
        for network, settings in body.pop("NetworkingConfig", {}).get("EndpointsConfig", {}).items():
            assert settings.items() <= shown["NetworkSettings"]["Networks"][network].items()
        shown["Config"]["Env"] = [v for v in shown["Config"]["Env"] if not v.startswith("PATH=")]
        assert {k: shown["Config"].get(k) for k in body} == body
    sent = volume(lab.host)
    sent["Options"] = sent.pop("DriverOpts")
    assert sent.items() <= lab.api("GET", V + "/volumes/bound").items()


def run_exec(lab, start, keys):
    """Starts EXEC, types keys and returns its ID and the output up to the end of the connection."""
    made = lab.api("POST", V + "/containers/main/exec", EXEC)["Id"]
    body = json.dumps(start)
    with socket.socket(socket.AF_UNIX) as s, s.makefile("rb") as output:
        s.settimeout(30)
        s.connect(lab.sock(1))
        s.sendall(f"POST {V}/exec/{made}/start HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n"
                  f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        assert b" 101 " in output.readline()
        while output.readline().strip():
            pass
        s.sendall(keys)
        return made, output.read().decode()


def test_exec(lab, stage):
    made, output = run_exec(lab, EXEC_START, b"typed\n")
    found = re.search(r"^typed 2 0 /bin 33 44 CapEff: (\w+)\r$", output, re.M)
    assert found and int(found[1], 16) & 1 << 21, output  # CAP_SYS_ADMIN
    shown = lab.api("GET", f"{V}/exec/{made}/json")
    assert shown["ProcessConfig"] == {"entrypoint": "sh", "arguments": EXEC["Cmd"][1:], "user": "0:5", "tty": True,
                                      "privileged": True}
    assert shown["OpenStdin"] and shown["OpenStdout"] and shown["OpenStderr"] and shown["DetachKeys"] == "GA=="
    assert " 11 22 " in run_exec(lab, {"Tty": True}, b"\n")[1]
    assert "CapEff" not in run_exec(lab, EXEC_START, b"\x18")[1]  # the detach key ends the connection
    made = lab.api("POST", V + "/containers/main/exec", {"Cmd": ["sleep", "100000"]})["Id"]
    lab.api("POST", f"{V}/exec/{made}/start", {"Detach": True})
    assert lab.api("GET", f"{V}/exec/{made}/json")["Running"]


def test_effects_at_exit(lab):
    def stopped_with(name, body):
        create(lab, name, body)
        wait_for("the trap", lambda: "ready" in lab.docker("logs", name).stdout)
        lab.api("POST", f"{V}/containers/{name}/stop")
        return inspect(lab, name)["State"]["ExitCode"]

    trap = {"Image": "busybox:1", "Cmd": ["sh", "-c", "trap 'exit 42' USR1; echo ready; sleep 100000 & wait"]}
    assert stopped_with("signal", {**trap, "StopSignal": "SIGUSR1", "StopTimeout": 2 ** 62}) == 42
    assert stopped_with("timeout", {**trap, "StopSignal": "SIGCONT", "StopTimeout": 0}) == 137
    policy = {"Name": "on-failure", "MaximumRetryCount": 1}
    create(lab, "retried", {"Image": "busybox:1", "Cmd": ["false"], "HostConfig": {"RestartPolicy": policy}})
    wait_for("one retry", lambda: (c := inspect(lab, "retried"))["RestartCount"] == 1 and not c["State"]["Running"])
    assert inspect(lab, "retried")["HostConfig"]["RestartPolicy"] == policy
    create(lab, "unhealthy", {**SLEEP, "Healthcheck": {"Test": ["CMD", "sleep", "100"], "Interval": SECOND // 50,
                                                       "Timeout": SECOND // 50, "Retries": 1}})
    wait_for("a timeout", lambda: inspect(lab, "unhealthy")["State"].get("Health", {}).get("Status") == "unhealthy")
    lab.docker("rm", "-f", "unhealthy")
    body = {"Image": "busybox:1", "Cmd": ["cat"], "OpenStdin": True, "StdinOnce": True}
    create(lab, "once", {**body, "HostConfig": {"AutoRemove": True}})
    assert body.items() <= inspect(lab, "once")["Config"].items()
    assert lab.docker("attach", "once", stdin="typed\n").stdout == "typed\n"
    wait_for("the removal", lambda: lab.docker("inspect", "once", check=False).returncode != 0)


@pytest.mark.parametrize("field", REFUSED)
def test_refused_container_field_is_named(lab, field):
    *parents, name = expand(field)[0].split(".")
    body = {name: REFUSED[field]}
    for parent in reversed(parents):
        body = {parent: [body] if parent == "DeviceRequests" else body}
    with pytest.raises(ApiError) as e:
        lab.api("POST", V + "/containers/create", {**SLEEP, **body})
    assert e.value.status == 501 and name.lower() in e.value.message.lower().replace("-", "")


def test_cluster_volume_is_refused_by_name(lab):
    with pytest.raises(ApiError, match="501: .*ClusterVolumeSpec"):
        lab.api("POST", V + "/volumes/create", {"Name": "cluster", "ClusterVolumeSpec": {"Group": "g"}})
