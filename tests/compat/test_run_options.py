# SPDX-License-Identifier: Apache-2.0
"""Options of "docker run": ports, namespaces and volumes of other containers, limits and devices. Each one either
takes effect or is rejected with Docker's error message."""
import fcntl
import json
import os
import re
import socket

import pytest

from helpers.lab import make_lab, needs_docker_28, wait_for

FOREVER = ("busybox:1", "sleep", "100000")
WEB = ("busybox:1", "sh", "-c", "echo hello >/index.html; exec httpd -f -p 80 -h /")


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("options", 1, join=False, images=("busybox",))
    yield lab
    lab.down()


@pytest.fixture(autouse=True)
def nothing_stays(lab):
    yield
    ids = lab.docker("ps", "-aq").stdout.split()
    if ids:
        lab.docker("rm", "-f", *ids)


def inspect(lab, name, what):
    return json.loads(lab.docker("inspect", "--format", "{{json %s}}" % what, name).stdout)


def refused(lab, said, *args, code=125):
    r = lab.docker(*args, check=False)
    assert r.returncode == code and said in r.stderr, f"{args}: {r.returncode} {r.stderr}"
    return r.stderr


def out(lab, *args):
    return lab.docker("run", "--rm", *args).stdout.strip()


# ---- ports ----

def test_allocated_port_is_rejected_before_the_start(lab):
    lab.docker("run", "-d", "--name", "first", "-p", "8080:80", *WEB)
    said = refused(lab, "Bind for 0.0.0.0:8080 failed: port is already allocated",
                   "run", "-d", "--name", "second", "-p", "8080:81", *FOREVER)
    assert re.search(r"driver failed programming external connectivity on endpoint second \([0-9a-f]{64}\): ", said)
    assert "page" not in said
    assert inspect(lab, "second", ".State.Status") == "created"
    assert inspect(lab, "second", ".NetworkSettings.Ports") == {}
    lab.docker("rm", "-f", "first")
    lab.docker("start", "second")


def test_port_used_by_a_host_process_is_rejected(lab):
    lab.run("exec", 1, "--", "sh", "-c",
            "busybox nc -ll -p 8066 -e true </dev/null >/dev/null 2>&1 & echo $! >/tmp/nc.pid")
    try:
        wait_for("somebody listens", lambda: "8066" in lab.run("exec", 1, "--", "ss", "-ltn"))
        refused(lab, "8066 failed: port is already allocated", "run", "-d", "-p", "8066:80", *FOREVER)
    finally:
        lab.run("exec", 1, "--", "sh", "-c", "kill $(cat /tmp/nc.pid); rm /tmp/nc.pid")


@needs_docker_28
def test_published_ports_are_shown_as_in_docker(lab):
    lab.docker("run", "-d", "--name", "one", "-p", "8000-8002:80", *WEB)
    lab.docker("run", "-d", "--name", "two", "-p", "8000-8002:80", "-p", "127.0.0.1:8099:99",
               "-p", "8010-8011:8010-8011", "-p", "[::1]:8077:80", "-p", "53/udp", *FOREVER)
    assert lab.docker("port", "one").stdout == "80/tcp -> 0.0.0.0:8000\n80/tcp -> [::]:8000\n"
    ports = inspect(lab, "two", ".NetworkSettings.Ports")
    random = ports.pop("53/udp")
    assert random[0]["HostPort"] == random[1]["HostPort"] and int(random[0]["HostPort"]) >= 32768
    both = {p: [{"HostIp": "0.0.0.0", "HostPort": p}, {"HostIp": "::", "HostPort": p}]
            for p in ("8001", "8010", "8011")}
    assert ports == {"80/tcp": both["8001"] + [{"HostIp": "::1", "HostPort": "8077"}], "8010/tcp": both["8010"],
                     "8011/tcp": both["8011"], "99/tcp": [{"HostIp": "127.0.0.1", "HostPort": "8099"}]}
    assert lab.docker("ps", "--filter", "name=one", "--format", "{{.Ports}}").stdout.strip() == \
        "0.0.0.0:8000->80/tcp, [::]:8000->80/tcp"
    assert inspect(lab, "two", ".HostConfig.PortBindings")["80/tcp"][0] == {"HostIp": "", "HostPort": "8000-8002"}
    lab.docker("run", "-d", "--name", "three", "-P", "--expose", "70", "--expose", "71/udp", *FOREVER)
    assert set(inspect(lab, "three", ".NetworkSettings.Ports")) == {"70/tcp", "71/udp"}


def test_published_port_works_over_ipv4_and_ipv6(lab):
    lab.docker("run", "-d", "--name", "web", "-p", "8080:80", "-p", "[::1]:8081:80", *WEB)

    def get(url):
        return lab.run("exec", 1, "--", "curl", "-s", "--max-time", 3, url, check=False)
    assert wait_for("IPv4", lambda: get("http://127.0.0.1:8080/")) == "hello"
    for url in ("http://[::1]:8080/", "http://[::1]:8081/"):
        assert get(url) == "hello"
    lab.run("kill", 1, "swarmd")
    assert get("http://[::1]:8080/") == "hello"
    lab.run("start", 1)
    wait_for("swarmd", lambda: lab.docker("port", "web", check=False).stdout.count("8080") == 2)
    lab.docker("restart", "-t", "0", "web")
    assert wait_for("it is back", lambda: get("http://[::1]:8080/")) == "hello"
    lab.docker("stop", "-t", "0", "web")
    assert "8080" not in lab.run("exec", 1, "--", "ss", "-ltn")


def test_every_port_of_a_large_range_works_over_ipv6(lab):
    lab.docker("run", "-d", "--name", "web", "-p", "20000-21500:20000-21500", "busybox:1", "sh", "-c",
               "echo hello >/index.html; exec httpd -f -p 21500 -h /")
    wait_for("the last port", lambda: lab.run("exec", 1, "--", "curl", "-s", "--max-time", 3, "http://[::1]:21500/",
                                              check=False) == "hello")
    assert len(lab.run("exec", 1, "--", "ss", "-H6ltn", "sport >= :20000 and sport <= :21500").splitlines()) == 1501


def test_last_of_many_tmpfs_options_takes_effect(lab):
    options = ",".join([*(f"uid={i}" for i in range(1, 21)), "size=2m"])
    out = lab.docker("run", "--rm", "--tmpfs", f"/t:{options}", "busybox:1", "grep", " /t ", "/proc/mounts").stdout
    assert "size=2048k" in out and "uid=20" in out, out


def test_udp_port_works_over_ipv6(lab):
    """Runs the host's Python in the container, because busybox has no UDP server."""
    server = ("import socket; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(('0.0.0.0', 53))\n"
              "while True: data, who = s.recvfrom(99); s.sendto(b'got ' + data, who)")
    client = ("import socket; s = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM); s.settimeout(1); "
              "s.sendto(b'it', ('::1', 5353)); print(s.recv(99).decode())")
    lab.docker("run", "-d", "--name", "udp", "-p", "5353:53/udp", "-v", "/usr:/usr:ro", "-v", "/usr/lib:/lib:ro",
               "-v", "/usr/lib64:/lib64:ro", "busybox:1", "/usr/bin/python3", "-c", server)
    wait_for("an answer", lambda: lab.run("exec", 1, "--", "/usr/bin/python3", "-c", client, check=False) == "got it")


def test_sctp_is_rejected_if_the_kernel_lacks_it(lab):
    try:
        socket.socket(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_SCTP).close()
    except OSError:
        refused(lab, "sctp: protocol not supported", "run", "-d", "-p", "90/sctp", *FOREVER)
        return
    lab.docker("run", "-d", "--name", "assoc", "-p", "90:90/sctp", *FOREVER)
    assert "90/sctp -> 0.0.0.0:90" in lab.docker("port", "assoc").stdout


# ---- other containers ----

def test_network_namespace_is_shared_with_another_container(lab):
    lab.docker("run", "-d", "--name", "donor", *WEB)
    command = "hostname; wget -qO- http://127.0.0.1/; readlink /proc/self/ns/net"
    shared = ("run", "--name", "guest", "--network", "container:donor", "busybox:1", "sh", "-c", command)
    wait_for("it answers", lambda: lab.docker("exec", "donor", "wget", "-qO-", "http://127.0.0.1/", check=False).stdout)
    own = lab.docker("exec", "donor", "sh", "-c", "hostname; cat /index.html; readlink /proc/self/ns/net").stdout
    assert lab.docker(*shared).stdout == own
    assert inspect(lab, "guest", ".HostConfig.NetworkMode") == "container:" + inspect(lab, "donor", ".Id")
    assert inspect(lab, "guest", ".Config.Hostname") == inspect(lab, "donor", ".Config.Hostname")
    lab.docker("restart", "-t", "0", "donor")
    again = lab.docker("exec", "donor", "readlink", "/proc/self/ns/net").stdout
    assert again != own.splitlines()[2] + "\n"
    wait_for("it answers", lambda: lab.docker("exec", "donor", "wget", "-qO-", "http://127.0.0.1/", check=False).stdout)
    assert lab.docker("start", "-a", "guest").stdout.endswith(again)
    lab.docker("stop", "-t", "0", "donor")
    refused(lab, "cannot join network of a non running container: " + inspect(lab, "donor", ".Id"),
            "start", "guest", code=1)


@pytest.mark.parametrize("args,said", [
    (("-p", "80:80"), "port publishing and the container type network mode"),
    (("--expose", "80"), "port exposing and the container type network mode"),
    (("-h", "x"), "hostname and the network mode"),
    (("--dns", "1.1.1.1"), "dns and the network mode"),
    (("--add-host", "a:1.1.1.1"), "custom host-to-IP mapping and the network mode"),
])
def test_options_conflicting_with_container_network_mode_are_rejected(lab, args, said):
    refused(lab, "conflicting options: " + said, "run", "--network", "container:donor", *args, *FOREVER)


def test_pid_ipc_and_uts_namespaces_are_shared(lab):
    lab.docker("run", "-d", "--name", "donor", "--ipc", "shareable", "busybox:1",
               "sh", "-c", "echo 1 >/dev/shm/x; sleep 100000")
    lab.docker("run", "-d", "--name", "closed", *FOREVER)
    assert "sleep 100000" in out(lab, "--pid", "container:donor", "busybox:1", "ps")
    wait_for("its file", lambda: lab.docker("exec", "donor", "ls", "/dev/shm").stdout)
    assert out(lab, "--ipc", "container:donor", "busybox:1", "cat", "/dev/shm/x") == "1"
    assert out(lab, "--ipc", "none", "busybox:1", "sh", "-c", "ls /dev/shm || echo none") == "none"
    refused(lab, "non-shareable IPC (hint: use IpcMode:shareable for the donor container)",
            "run", "--ipc", "container:closed", *FOREVER)
    refused(lab, "No such container: nosuch", "run", "--pid", "container:nosuch", *FOREVER)
    assert out(lab, "--uts", "host", "busybox:1", "hostname") == lab.run("exec", 1, "--", "hostname")
    refused(lab, "hostname and the UTS mode", "run", "--uts", "host", "-h", "x", *FOREVER)


def test_volumes_from_outlive_the_source_container(lab):
    lab.docker("run", "--name", "data", "-v", "/anon", "-v", "named:/named", "-v", "/etc:/hostetc", "busybox:1",
               "sh", "-c", "echo 1 >/anon/x; echo 2 >/named/x")
    lab.docker("run", "-d", "--name", "user", "--volumes-from", "data", *FOREVER)
    lab.docker("create", "--name", "reader", "--volumes-from", "data:ro", "busybox:1", "sh", "-c",
               "cat /anon/x /named/x; touch /anon/y || echo ro")
    mounts = {m["Destination"]: m for m in inspect(lab, "user", ".Mounts")}
    assert set(mounts) == {"/anon", "/named", "/hostetc"} and mounts["/anon"]["Type"] == "volume"
    lab.docker("rm", "data")
    assert lab.docker("exec", "user", "cat", "/anon/x", "/named/x").stdout == "1\n2\n"
    assert lab.docker("start", "-a", "reader").stdout == "1\n2\nro\n"
    lab.docker("restart", "-t", "0", "user")
    assert lab.docker("exec", "user", "cat", "/anon/x").stdout == "1\n"
    refused(lab, "No such container: nosuch", "run", "--volumes-from", "nosuch", *FOREVER)
    refused(lab, "invalid mode: foo", "run", "--volumes-from", "user:foo", *FOREVER)


def test_run_rm_keeps_an_anonymous_volume_of_another_container(lab):
    lab.docker("run", "--name", "data", "-v", "/anon", "busybox:1", "sh", "-c", "echo kept >/anon/x")
    left = inspect(lab, "data", ".Mounts")[0]["Name"]
    lab.docker("run", "-d", "--rm", "--name", "visitor", "-v", f"{left}:/left", "-v", "/own", *FOREVER)
    both = {m["Name"] for m in inspect(lab, "visitor", ".Mounts")}
    lab.docker("rm", "data")
    lab.docker("kill", "visitor")
    wait_for("it is gone", lambda: not lab.docker("ps", "-aq").stdout)
    assert both & set(lab.docker("volume", "ls", "-q").stdout.split()) == {left}
    assert out(lab, "-v", f"{left}:/left", "busybox:1", "cat", "/left/x") == "kept"


# ---- limits and devices ----

def test_limits_are_in_the_cgroup(lab):
    disks = [d for d in sorted(os.listdir("/sys/block")) if d[:2] in ("vd", "sd", "nv") and os.path.exists("/dev/" + d)]
    v1 = os.path.exists("/sys/fs/cgroup/memory")
    for disk in disks[:1]:
        with open(f"/sys/block/{disk}/dev") as f:
            number = f.read().strip()
        file = "blkio/blkio.throttle.read_bps_device" if v1 else "io.max"
        said = out(lab, "--device-read-bps", f"/dev/{disk}:1mb", "busybox:1", "cat", "/sys/fs/cgroup/" + file)
        assert said == (f"{number} 1048576" if v1 else f"{number} rbps=1048576 wbps=max riops=max wiops=max")
    if v1:
        assert out(lab, "--memory-swappiness", "50", "busybox:1", "cat",
                   "/sys/fs/cgroup/memory/memory.swappiness") == "50"
        assert "oom_kill_disable 1" in out(lab, "--oom-kill-disable", "-m", "64m", "busybox:1", "cat",
                                           "/sys/fs/cgroup/memory/memory.oom_control")
    assert out(lab, "--oom-score-adj", "500", "busybox:1", "cat", "/proc/self/oom_score_adj") == "500"
    refused(lab, "stat /dev/nosuch: no such file or directory", "run", "--device-read-bps", "/dev/nosuch:1mb",
            *FOREVER, code=127)


def test_cgroup_parent_is_honoured(lab):
    parent = "options-" + str(os.getpid())
    root = "/sys/fs/cgroup/pids" if os.path.exists("/sys/fs/cgroup/pids") else "/sys/fs/cgroup"
    made = lab.docker("run", "-d", "--name", "donor", "--cgroup-parent", f"/{parent}/a", *FOREVER).stdout.strip()
    try:
        with open(f"{root}/{parent}/a/{made}/cgroup.procs") as f:
            assert str(inspect(lab, "donor", ".State.Pid")) in f.read().split()
        lab.docker("pause", "donor")
        lab.docker("unpause", "donor")
        lab.docker("rm", "-f", "donor")
        assert not os.path.exists(f"{root}/{parent}/a/{made}")
    finally:
        lab.docker("rm", "-f", "donor", check=False)
        for top, folders, _ in list(os.walk("/sys/fs/cgroup")):
            if parent in folders:
                os.rmdir(f"{top}/{parent}/a")
                os.rmdir(f"{top}/{parent}")


def test_devices(lab):
    assert "1,   3" in out(lab, "--device", "/dev/null:/dev/x:r", "busybox:1", "ls", "-l", "/dev/x")
    assert "1,   3" in out(lab, "--privileged", "--device", "/dev/null:/dev/x", "busybox:1", "ls", "-l", "/dev/x")
    assert out(lab, "--device-cgroup-rule", "c 1:1 rwm", "busybox:1", "mknod", "/m", "c", "1", "1") == ""
    refused(lab, 'adding custom device "/dev/nosuch": no such file or directory',
            "run", "--device", "/dev/nosuch", *FOREVER, code=127)
    refused(lab, 'adding custom device "/etc": not a device node', "run", "--device", "/etc", *FOREVER)
    refused(lab, 'could not select device driver "" with capabilities: [[gpu]]', "run", "--gpus", "all", *FOREVER)


@pytest.mark.parametrize("args,said", [
    (("--cpus", "9999"), "Range of CPUs is from 0.01 to "),
    (("--cpuset-cpus", "9999"), "Requested CPUs are not available - requested 9999, available: 0"),
    (("--cpu-period", "10"), "CPU cfs period can not be less than 1ms"),
    (("--memory-reservation", "128m", "-m", "64m"), "can not be less than memory reservation limit"),
    (("--oom-score-adj", "2000"), "Invalid value 2000, range for oom score adj is [-1000, 1000]"),
    (("--runtime", "nosuch"), "unknown or invalid runtime name: nosuch"),
    (("--isolation", "hyperv"), "invalid isolation: \"hyperv\" - linux only supports 'default'"),
    (("--storage-opt", "size=1G"), "--storage-opt is supported only for overlay over xfs"),
    (("--security-opt", "foo=bar"), 'invalid --security-opt 2: "foo=bar"'),
    (("-w", "x"), "the working directory 'x' is invalid, it needs to be an absolute path"),
    (("--cap-add", "FOO"), 'invalid CapAdd: unknown capability: "CAP_FOO"'),
    (("--health-cmd", "x", "--health-interval", "1ns"), "Interval in Healthcheck cannot be less than 1ms"),
])
def test_invalid_options_are_rejected_with_dockers_messages(lab, args, said):
    refused(lab, said, "run", *args, *FOREVER)


def test_discarded_options_produce_warnings(lab):
    made = lab.docker("create", "--blkio-weight", "100", "--network", "host", "-p", "80:80", *FOREVER).stderr
    assert "WARNING: Published ports are discarded when using host network mode" in made
    weight = inspect(lab, lab.docker("ps", "-aq").stdout.strip(), ".HostConfig.BlkioWeight")
    assert "Block I/O weight or the cgroup is not mounted. Weight discarded." in made or weight == 100


def test_hosts_file_has_the_short_hostname_and_the_fqdn(lab):
    show = ("busybox:1", "sh", "-c", "hostname; tail -n1 /etc/hosts | cut -f2")
    assert out(lab, "-h", "web.example", *show) == "web.example\nweb.example web"
    assert out(lab, "-h", "web", "--domainname", "example", *show) == "web\nweb.example web"


def test_add_host_resolves_host_gateway(lab):
    line = out(lab, "--add-host", "me:host-gateway", "busybox:1", "grep", "me$", "/etc/hosts")
    assert line.split()[0] == inspect(lab, lab.docker("run", "-d", *FOREVER).stdout.strip(),
                                      ".NetworkSettings.Networks.bridge.Gateway")


def test_seccomp_profile_flags_are_accepted_or_refused_by_name(lab, tmp_path):
    def run(flag):
        (tmp_path / "profile.json").write_text(json.dumps({"defaultAction": "SCMP_ACT_ALLOW", "flags": [flag]}))
        return lab.docker("run", "--rm", "--security-opt", f"seccomp={tmp_path}/profile.json", "busybox:1",
                          "grep", "Seccomp:", "/proc/self/status", check=False)

    assert run("SECCOMP_FILTER_FLAG_LOG").stdout.split() == ["Seccomp:", "2"]
    assert "unknown flag SECCOMP_FILTER_FLAG_NONE" in run("SECCOMP_FILTER_FLAG_NONE").stderr


def test_container_starts_while_another_has_locked_their_volume(lab):
    lab.docker("run", "--rm", "-v", "locked:/bin", "busybox:1", "true")
    path = lab.api("GET", "/volumes/locked")["Mountpoint"]
    directory = os.open(f"/proc/{lab.pid('swarmd', 1)}/root{path}", os.O_RDONLY)
    try:
        fcntl.flock(directory, fcntl.LOCK_EX)
        lab.docker("run", "--rm", "-v", "locked:/bin", "busybox:1", "true", timeout=20)
    finally:
        os.close(directory)
    lab.docker("volume", "rm", "locked")


def test_exec_merges_many_variables_in_order(lab):
    many = [f"V{i}=first" for i in range(20000)]
    lab.api("POST", "/containers/create?name=many", {"Image": "busybox:1", "Cmd": list(FOREVER[1:]), "Env": many})
    lab.docker("start", "many")
    seen = lab.docker("exec", "-e", "V1=second", "-e", "V20000=new", "many", "env").stdout.split()
    assert [v for v in seen if v[0] == "V"] == ["V0=first", "V1=second", *many[2:], "V20000=new"]
