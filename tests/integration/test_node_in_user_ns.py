# SPDX-License-Identifier: Apache-2.0
"""Node 1 runs in a user namespace, as in an unprivileged LXC container. Node 2 is an ordinary host."""
import hashlib
import io
import json
import tarfile

import pytest

from helpers.cli import swarm
from helpers.lab import Lab, wait_for

UNMAPPED = 200000
# Answers with the client's address.
SERVER = ("mkdir /www/cgi-bin; cd /www; printf '#!/bin/sh\\necho; echo $REMOTE_ADDR' >cgi-bin/peer; "
          "chmod +x cgi-bin/peer; exec httpd -f")


@pytest.fixture(scope="module")
def lab():
    lab = Lab("userns-node")
    lab.env["LAB_USER_NS"] = "1"
    try:
        lab.up(2, join=False)
        lab.images("busybox")
        yield lab
    finally:
        lab.down()


def archive(entries):
    """entries: the content or the attributes of each file, by its name."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, value in entries.items():
            info, data = tarfile.TarInfo(name), value if isinstance(value, bytes) else b""
            for key, attribute in value.items() if isinstance(value, dict) else [("size", len(data))]:
                setattr(info, key, attribute)
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


def load(lab, name, *layers):
    """Loads busybox with further layers."""
    container = swarm(lab, "create", "busybox:1").stdout.strip()
    layers = [lab.api("GET", f"/containers/{container}/export"), *map(archive, layers)]
    files = {hashlib.sha256(layer).hexdigest(): layer for layer in layers}
    config = {"os": "linux", "architecture": lab.api("GET", "/version")["Arch"],
              "rootfs": {"type": "layers", "diff_ids": ["sha256:" + digest for digest in files]}}
    manifest = [{"Config": "config", "RepoTags": [name], "Layers": list(files)}]
    swarm(lab, "load", stdin=archive({**files, "config": json.dumps(config).encode(),
                                      "manifest.json": json.dumps(manifest).encode()}))


def test_layers_with_whiteouts_devices_and_unmapped_owners(lab):
    load(lab, "special:1", {"t/gone": b"", "t/opaque/old": b"", "t/merged/old": b""}, {
        "t/.wh.gone": b"", "t/opaque/.wh..wh..opq": b"", "t/opaque/new": b"",
        "t/merged": {"type": tarfile.DIRTYPE, "pax_headers": {"SCHILY.xattr.user.overlay.opaque": "y"}},
        "t/device": {"type": tarfile.CHRTYPE, "devmajor": 1, "devminor": 3},
        "t/link": {"type": tarfile.LNKTYPE, "linkname": "t/device"},
        "t/user": {"uid": UNMAPPED, "gid": 7, "mode": 0o6750}, "t/group": {"uid": 7, "gid": UNMAPPED, "mode": 0o6774}})
    found = swarm(lab, "run", "--rm", "special:1", "sh", "-c",
                  "find t ! -type d | sort | xargs stat -c '%n %u:%g %a'").stdout.strip()
    assert found.splitlines() == ["t/group 7:0 4744", "t/merged/old 0:0 644", "t/opaque/new 0:0 644", "t/user 0:7 2750"]
    assert "devices_skipped=1 owners_replaced_by_root=2" in lab.log(1)


def test_built_and_committed_deletions_apply_on_both_nodes(lab, tmp_path):
    (tmp_path / "Dockerfile").write_text("FROM busybox:1\nRUN mkdir -p t/a t/b && touch t/a/old t/b/old t/c t/d\n"
                                         "RUN rm -r t/a t/c && mkdir t/a\nCOPY --chown=5:6 Dockerfile t/a/new\n")
    swarm(lab, "build", "-t", "built", tmp_path)
    swarm(lab, "run", "--name", "changed", "built", "sh", "-c", "rm -r t/b t/d && mkdir t/b")
    swarm(lab, "commit", "changed", "committed")
    swarm(lab, "load", node=2, stdin=lab.api("GET", "/images/committed/get"))
    for node in 1, 2:
        assert swarm(lab, "run", "--rm", "committed", "find", "t", "!", "-type", "d",
                     node=node).stdout.strip() == "t/a/new"


def test_exec_limits_volumes_and_devices(lab):
    swarm(lab, "run", "-d", "--name", "one", "--pids-limit", "50", "--ulimit", "nofile=99", "--oom-score-adj", "900",
          "-v", "data:/etc", "--device", "/dev/zero:/dev/mine", "busybox:1", "sleep", "1000")
    found = swarm(lab, "exec", "-t", "one", "sh", "-c",
                  "ulimit -n; head -c 3 /dev/mine | wc -c; cut -d: -f1 /etc/passwd; cd /sys/fs/cgroup; "
                  "cat pids.max pids/pids.max 2>/dev/null; "
                  "cat /proc/1/oom_score_adj /proc/sys/net/ipv4/ping_group_range").stdout.strip()
    assert found.split() == ["99", "3", "root", "50", "900", "0", "65535"]
    assert swarm(lab, "run", "--rm", "-t", "--privileged", "busybox:1", "sh", "-c",
                 ": </dev/ptmx && stat -c %t:%T /dev/net/tun").stdout.strip() == "a:c8"
    assert "lxc.idmap" in swarm(lab, "cp", "-", "one:/", stdin=archive({"f": {"uid": UNMAPPED}}),
                                fails=True).stderr.decode().strip()


@pytest.mark.parametrize("option, remedy", [
    (f"--user={UNMAPPED}", "lxc.idmap"),
    ("--ulimit=nofile=2000000000", "lxc.prlimit"),
    ("--device=/dev/zero:/dev/mine:r", "restrict the device on the host"),
    ("--label=swarm.userns=remap", "remove userns-remap"),
    ("--mount=dst=/v,volume-opt=type=ext4,volume-opt=device=/dev/null", "use a bind mount"),
])
def test_unsupported_option_is_refused_with_a_remedy(lab, option, remedy):
    message = swarm(lab, "run", "--rm", option, "busybox:1", "true", fails=True).stderr.strip()
    assert "this node runs in a user namespace" in message and remedy in message


def test_tc_filter_drops_ipv6_from_the_default_bridge(lab):
    def on_links(command):
        lab.run("exec", 1, "--", "sh", "-c", f"cd /proc/sys/net/ipv6/conf; for link in swe*; do {command}; done; true")

    def node_has_received_ipv6():
        swarm(lab, "exec", "six", "sh", "-c", "ping6 -c 1 -W 1 fd99::1; true")
        return "fd99::2" in lab.run("exec", 1, "--", "ip", "-6", "neighbor")

    swarm(lab, "run", "-d", "--name", "six", "--privileged", "busybox:1", "sleep", "1000")
    swarm(lab, "exec", "six", "sh", "-ec",
          "cd /proc/sys/net/ipv6/conf/eth0; echo 0 >accept_dad; echo 0 >disable_ipv6; ip addr add fd99::2/64 dev eth0")
    on_links("echo 0 >$link/disable_ipv6; ip address add fd99::1/64 dev $link nodad")
    assert not node_has_received_ipv6()
    on_links("tc filter delete dev $link ingress")
    wait_for("IPv6 without the filter", node_has_received_ipv6, 60)


def test_missing_protections_are_reported_only_in_the_user_namespace(lab):
    for node in 1, 2:
        assert ("No device policy" in str(lab.api("GET", "/info", node=node)["Warnings"])) == (node == 1)
        assert ("eBPF is not permitted" in lab.log(node)) == (node == 1)


def test_secrets_vips_and_published_ports(lab):
    def serve(node):
        swarm(lab, "service", "create", "-d", "--name", f"web{node}", "--no-resolve-image", "--network", "net",
              "--constraint", f"node.hostname==node{node}", "--secret", "src=word,target=/www/word,uid=7",
              "-p", f"900{node}:80", "busybox:1", "sh", "-c", SERVER)
        return lab.wait_running(f"web{node}", 1, 90)[0]["Status"]["ContainerStatus"]["ContainerID"]

    def fetch(node, url):
        return swarm(lab, "exec", tasks[node], "sh", "-c", f"timeout 5 wget -qO- {url}; true", node=node).stdout.strip()

    swarm(lab, "init", "--advertise-addr", lab.ip(1))
    swarm(lab, "network", "create", "-d", "overlay", "net")
    swarm(lab, "secret", "create", "word", "-", stdin=b"hello")
    tasks = {1: serve(1)}  # this task needs a return route to the node that joins later
    lab.images("busybox", node=2)
    swarm(lab, "join", "--token", lab.api("GET", "/swarm")["JoinTokens"]["Worker"], lab.ip(1) + ":2377", node=2)
    tasks[2] = serve(2)
    for node in 1, 2:
        own = swarm(lab, "inspect", "-f", "{{.NetworkSettings.Networks.net.IPAddress}}", tasks[node],
                    node=node).stdout.strip()
        wait_for("its own VIP", lambda: fetch(node, f"web{node}/word") == "hello", 60)
        for name in f"web{3 - node}", f"tasks.web{3 - node}":
            assert own in wait_for(name, lambda: fetch(node, f"{name}/cgi-bin/peer"), 60)
        for port in 9001, 9002:
            assert lab.ip(250) in wait_for(f"port {port} of {node}", lambda: lab.get(node, port, "/cgi-bin/peer"), 60)
