# SPDX-License-Identifier: Apache-2.0
"""Join tokens, node keys and root CA rotation in a cluster of three managers and two workers."""
import os
import pathlib
import re
import subprocess

import pytest

from helpers import cli
from helpers.earlier import TODAYS
from helpers.lab import make_lab, wait_for
from helpers.steps import step


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("certs", 5, join=False)
    try:
        lab.docker("swarm", "init", "--advertise-addr", lab.ip(1), "--cert-expiry", "48h")
        for i in (2, 3):
            lab.docker("swarm", "join", "--token", token(lab, "Manager"), lab.ip(1), node=i)
        yield lab
    finally:
        lab.down()


def command(lab, node, *args):
    return [os.path.join(TODAYS, "swarm"), "-H", "unix://" + lab.sock(node), *map(str, args)]


def swarm(lab, *args, node=1, stdin=""):
    return cli.swarm(lab, *args, node=node, stdin=stdin, check=False).output


def token(lab, role="Worker"):
    return lab.api("GET", "/swarm")["JoinTokens"][role]


def identity(lab, node):
    return pathlib.Path(f"/var/lib/swarm-lab/{lab.name}/{node}/identity.pb")


def settled(lab):
    def check():
        cluster = lab.api("GET", "/swarm")
        return not cluster["RootRotationInProgress"] and all(
            n["Status"]["State"] == "ready" and n["Description"]["TLSInfo"] == cluster["TLSInfo"] for n in lab.nodes())
    wait_for("every node is up under the newest root", check, 90)


def field(message, number):
    """Extracts a field from an encoded protobuf message. A fixed64 is returned as a number."""
    at = 0

    def varint():
        nonlocal at
        digits = re.match(rb"[\x80-\xff]*.", message[at:], re.S)[0]
        at += len(digits)
        return sum((d & 127) << 7 * i for i, d in enumerate(digits))
    while True:
        found, kind = divmod(varint(), 8)
        size = 8 if kind == 1 else varint()
        if found == number:
            return int.from_bytes(message[at:at + 8], "little") if kind == 1 else message[at:at + size]
        at += size if kind else 0


def test_certificates_use_the_expiry_given_to_init(lab):
    for node in (1, 2):
        body = field(field(identity(lab, node).read_bytes(), 4), 1)
        assert field(body, 9) - field(body, 8) == 49 * 3600 * 10**9  # backdated by one hour to tolerate clock skew


@step()
def test_join_token_is_read_from_a_file_or_stdin(lab, tmp_path):
    def join(node, *args, **kw):
        return swarm(lab, "join", *args, lab.ip(2), node=node, **kw)
    file = tmp_path / "token"
    assert "no such file" in join(4, "--token-file", file)
    file.write_text(f"{token(lab)}\n{token(lab, 'Manager')}\n")
    assert f"{file}: line 2: found a second join token" in join(4, "--token-file", file)
    assert "STDIN: no join token found" in join(4, "--token-file", "-")
    assert "can't be used together" in join(4, "--token-file", file, "--token", "x")
    assert "A valid join token is necessary" in join(4, "--token-file", "-", stdin=token(lab)[:-25] + "0" * 25)
    file.write_text(f'# {token(lab, "Manager")}\r\nTOKEN="{token(lab)}"\r\n', encoding="utf-8-sig")
    assert "joined a swarm as a worker" in join(4, "--token-file", file)


def test_external_ca_is_rejected_as_unsupported(lab):
    option = ("--external-ca", "protocol=cfssl,url=https://ca.invalid")
    assert "an external CA is not supported" in lab.docker("swarm", "update", *option, check=False).stderr
    assert "an external CA is not supported" in swarm(lab, "ca", "--rotate", *option)


@step(test_join_token_is_read_from_a_file_or_stdin)
def test_ca_rotation_waits_for_down_managers_but_not_for_workers(lab, tmp_path):
    old_root, old_token = swarm(lab, "ca"), token(lab)
    for node in (3, 4):
        lab.run("kill", node, "all")
    wait_for("both are down", lambda: [n["Status"]["State"] for n in lab.nodes()].count("down") == 2, 90)
    said = tmp_path / "said"
    with said.open("w") as f, subprocess.Popen(command(lab, 2, "ca", "--rotate"), stdout=f, stderr=f) as client:
        try:
            wait_for("the progress", lambda: all(line in said.read_text() for line in (
                "rotated TLS certificates: 2/4 nodes", "node3: this manager is down", "node4: down")), 90)
        finally:
            client.terminate()
    assert "Root Rotation In Progress: true" in lab.docker("info").stdout
    assert "joined a swarm" in swarm(lab, "join", "--token-file", "-", lab.ip(1), node=5, stdin=old_token + "\n")

    # The next leader election needs the vote of node 3, which does not know about the rotation yet.
    lab.run("kill", 1, "all")
    lab.run("start", 3)
    wait_for("its end", lambda: not lab.api("GET", "/swarm", node=2)["RootRotationInProgress"], 90)
    lab.run("start", 1)
    wait_for("new tokens", lambda: token(lab)[:-25] != old_token[:-25] and token(lab)[-25:] != old_token[-25:], 90)
    assert swarm(lab, "ca") != old_root


@step(test_ca_rotation_waits_for_down_managers_but_not_for_workers)
def test_worker_rejoins_after_missing_two_rotations(lab):
    wait_for("the others", lambda: [n["Status"]["State"] for n in lab.nodes()].count("ready") == 4, 90)
    said = swarm(lab, "ca", "--rotate")
    assert "rotated TLS certificates: 4/5 nodes" in said and said.endswith(lab.docker("swarm", "ca").stdout)
    lab.run("start", 4)
    settled(lab)
    lab.create("back", command=("httpd", "-f", "-p", "80", "-h", "/etc"), ports=[(8082, 80)],
               Placement={"Constraints": ["node.hostname == node4"]})
    wait_for("an image from another node, and the overlay", lambda: lab.get(5, 8082, "/passwd"), 90)


@step(test_worker_rejoins_after_missing_two_rotations)
def test_role_change_replaces_the_node_key_and_revokes_the_old_one(lab):
    before = identity(lab, 5).read_bytes()
    lab.docker("node", "promote", "node5")
    wait_for("a manager", lambda: lab.nodes(5), 90)
    lab.docker("node", "demote", "node5")
    wait_for("a worker", lambda: re.search("role=manager.*renewed role=worker.*session with the leader is up",
                                           lab.log(5), re.S), 90)
    lab.run("kill", 5, "all")
    identity(lab, 5).write_bytes(before)
    lab.run("start", 5)
    wait_for("the refusal", lambda: "has a newer key" in lab.api("GET", "/info", node=5)["Swarm"]["Error"], 90)


@step(test_role_change_replaces_the_node_key_and_revokes_the_old_one)
def test_removed_manager_is_recorded_by_workers_and_can_join_again(lab):
    node_id = field(field(field(identity(lab, 5).read_bytes(), 4), 1), 3)
    lab.docker("node", "rm", "--force", "node5")
    wait_for("on a worker's disk", lambda: node_id in identity(lab, 4).with_name("node.pb").read_bytes(), 60)
    lab.docker("swarm", "leave", node=5)
    lab.docker("swarm", "join", "--token", token(lab, "Manager"), lab.ip(1), node=5)
    settled(lab)


@step(test_removed_manager_is_recorded_by_workers_and_can_join_again)
def test_join_tokens_do_not_leak_through_logs_or_workers(lab):
    for node in range(1, 6):
        assert "SWMTKN" not in lab.log(node)
    worker = next(n for n in lab.nodes() if n["Spec"]["Role"] == "worker" and n["Status"]["State"] == "ready")
    node = lab.number_of(worker["ID"])
    assert "SWMTKN" not in str(lab.api("GET", "/info", node=node))
    assert "not a swarm manager" in swarm(lab, "join-token", "worker", node=node)
