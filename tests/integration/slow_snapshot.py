# SPDX-License-Identifier: Apache-2.0
"""Scheduled backups with each kind of repository and both versions of restic, and together with other features.
All servers listen on the lab's client host, which has no route to the outside."""
import concurrent.futures
import contextlib
import json
import os
import re
import shutil
import ssl
import subprocess
import threading
import time

import pytest
from selenium import webdriver

from helpers import browser, debian13, third_party
from helpers.certificates import authority, certificate
from helpers.cli import swarm
from helpers.lab import UnixHTTP, make_lab, wait_for
from helpers.repositories import check_part, damage_largest_pack
from helpers.snapshots import (NEVER, SERVER, RestServer, backups, create, files_of, make_volume, manifest,
                               quick_repository, schedule, status)
from helpers.webhooks import serve


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    """Its PATH is one directory, so that a test can replace or remove restic."""
    work = tmp_path_factory.mktemp("snapshot")
    (work / "bin").mkdir()
    for folder in "/usr/bin", "/usr/sbin":
        for name in set(os.listdir(folder)) - set(os.listdir(work / "bin")):
            (work / "bin" / name).symlink_to(f"{folder}/{name}")
    with pytest.MonkeyPatch.context() as m:
        m.setenv("PATH", str(work / "bin"))
        m.setenv("SWARMD_POLICY", str(work / "policy.conf"))
        lab = make_lab("snaps", 4, images=())
    try:
        lab.restic, lab.policy = work / "bin/restic", work / "policy.conf"
        (make_volume(lab, 4, "db") / "table").write_bytes(b"rows")
        yield lab
    finally:
        lab.down()


def use_restic(lab, path):
    lab.restic.unlink(missing_ok=True)
    lab.restic.symlink_to(path)


@pytest.fixture(autouse=True)
def no_schedule(lab):
    use_restic(lab, shutil.which("restic"))
    lab.policy.unlink(missing_ok=True)
    wait_for_sessions(lab)
    swarm(lab, "snapshot", "schedule", "--rm", check=False)


def wait_for_sessions(lab):
    for i in range(1, 5):
        if not lab.pid("swarmd", i):
            lab.run("start", i)
    wait_for("all sessions", lambda: all(lab.api("GET", f"/nodes/node{i}/captures/plan") for i in range(1, 5)))


@pytest.fixture(params=("system", "debian13"))
def each_restic(lab, request):
    if request.param == "debian13":
        use_restic(lab, debian13.program("restic"))


@contextlib.contextmanager
def server(lab, port, *argv):
    with subprocess.Popen(["nsenter", f"--net=/run/netns/swl-{lab.name}-client", *argv], stdin=subprocess.DEVNULL,
                          env={"PATH": "/usr/bin"}) as p:
        try:
            wait_for("the server", lambda: f":{port} " in lab.client("ss", "-ltn").stdout)
            yield
        finally:
            p.kill()


def refusal(lab, *args, stdin=""):
    r = swarm(lab, "snapshot", "schedule", "--timeout", "3s", *args, stdin=stdin, check=False)
    assert (r.returncode, r.stdout) == (1, "")
    return r.stderr


def back_up_and_verify(lab, *args, stdin=""):
    """Creates the repository with a generated password. The key alone must open it, here on the worker."""
    key = swarm(lab, "snapshot", "schedule", "--cron", NEVER, *args, stdin=stdin, node=2).stdout
    (make_volume(lab, 3, "files") / "file").write_bytes(b"of a manager")
    made = create(lab)
    r = swarm(lab, "snapshot", "verify", "--key-file", "-", stdin=key, node=4)
    lab.api("DELETE", "/volumes/files", node=3)
    assert made in r.stdout and "volume node4/db: intact" in r.stderr and "volume node3/files: intact" in r.stderr
    assert "/volumes/files" in [v["File"] for v in manifest(lab)["Volumes"]]


def damage_and_repair(lab, repository):
    """With restic 0.14, swarm itself has the server delete the pack."""
    (make_volume(lab, 4, "db") / "noise").write_bytes(os.urandom(500000))
    create(lab)
    pack = damage_largest_pack(repository)
    check_part(lab, pack)
    assert "the next backup repairs" in status(lab)["Problem"]
    create(lab)
    assert not pack.exists() and {b["State"] for b in backups(lab)} == {"complete"}
    swarm(lab, "snapshot", "verify")
    (make_volume(lab, 4, "db") / "noise").unlink()


def test_s3(lab, each_restic, tmp_path):
    rclone = third_party.from_conda("rclone", "rclone=1.73") + "/rclone"
    args = "--env-file", "-", f"s3:http://{SERVER}:9000/bucket/swarm"
    env = "SWARM_S3_BUCKET_LOOKUP=path\nAWS_ACCESS_KEY_ID=tester\nAWS_SECRET_ACCESS_KEY="
    with server(lab, 9000, rclone, "serve", "s3", "--config=", f"--addr={SERVER}:9000",
                "--auth-key=tester,s3cr3t", tmp_path):
        for region in "", "AWS_REGION=us-east-1\n":
            message = refusal(lab, *args, stdin=region + env + "m1staken")
            assert "m1staken" not in message and "check AWS_ACCESS_KEY_ID" in message
        assert "a new repository needs" in refusal(lab, *args, stdin=env + 's3cr3t\nRESTIC_PASSWORD="$(cat file)"')
        back_up_and_verify(lab, *args, stdin=env + "s3cr3t")
        damage_and_repair(lab, tmp_path / "bucket/swarm")
    report = swarm(lab, "doctor", "--report", "-").stdout
    assert "LastBackup" in report and not any(key in report for key in ("tester", "s3cr3t", "m1staken", "SWMKEY"))


def test_sftp(lab, each_restic, tmp_path):
    for name in "host", "user":
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", tmp_path / name], check=True, timeout=30)
        (tmp_path / f"{name}.known").write_text(f"[{SERVER}]:2222 " + (tmp_path / f"{name}.pub").read_text())
    (tmp_path / "user").write_bytes((tmp_path / "user").read_bytes().strip().replace(b"\n", b"\r\n"))
    (tmp_path / "sshd_config").write_text(f"""ListenAddress {SERVER}:2222
        HostKey {tmp_path}/host
        AuthorizedKeysFile {tmp_path}/user.pub
        AuthenticationMethods publickey
        StrictModes no
        PidFile none
        Subsystem sftp internal-sftp
        ForceCommand internal-sftp
        """)
    os.makedirs("/run/sshd", exist_ok=True)
    args = f"sftp://root@{SERVER}:2222/{tmp_path}/repository", "--ssh-key", tmp_path / "user", "--ssh-known-hosts"
    with server(lab, 2222, "/usr/sbin/sshd", "-D", "-e", "-f", tmp_path / "sshd_config"):
        assert "HOST IDENTIFICATION HAS CHANGED" in refusal(lab, *args, tmp_path / "user.known")
        back_up_and_verify(lab, *args, tmp_path / "host.known")
        damage_and_repair(lab, tmp_path / "repository")
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "passphrase", "-f", tmp_path / "user"], input=b"y\n",
                       check=True, timeout=30)
        assert "the SSH key has a passphrase" in refusal(lab, *args, tmp_path / "host.known")


def test_rest_server_with_tls_and_a_password(lab, each_restic, tmp_path):
    files = certificate(authority(tmp_path / "ca", "ca"), tmp_path / "tls", "server", addresses=[SERVER])
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(files / "cert.pem", files / "key.pem")
    with RestServer(lab, quick_repository(tmp_path / "repository"), login="ann:s3cr3t/@$x", tls=tls) as rest:
        message = refusal(lab, rest.url.replace("//", "//ann:s3cr3t@"))
        assert "certificate" in message and "s3cr3t" not in message
        schedule(lab, rest.url, "--cacert", files / "ca.pem",
                 RESTIC_REST_USERNAME="ann", RESTIC_REST_PASSWORD="s3cr3t/@$x")
        message = refusal(lab, "--env-file", "-", stdin="RESTIC_REST_PASSWORD=mistaken")
        assert "401" in message and "check the REST server's user name and password" in message
        assert create(lab) == backups(lab)[0]["ID"]
        damage_and_repair(lab, tmp_path / "repository")


def test_rest_server_with_an_at_sign_in_the_path_gets_its_password(lab, tmp_path):
    rclone = third_party.from_conda("rclone", "rclone=1.73") + "/rclone"
    url = f"rest:http://{SERVER}:9000/ops@example/"
    quick_repository(tmp_path / "ops@example")
    with server(lab, 9000, rclone, "serve", "restic", "--config=", f"--addr={SERVER}:9000", "--user=ann",
                "--pass=s3cr3t", tmp_path):
        schedule(lab, url, RESTIC_REST_USERNAME="ann", RESTIC_REST_PASSWORD="s3cr3t")
    assert status(lab)["Repository"] == url


def test_a_new_directory_stays_with_its_manager(lab, tmp_path):
    follower = lab.leader() % 3 + 1
    r = swarm(lab, "snapshot", "schedule", "--cron", NEVER, tmp_path / "new", node=follower)
    assert re.search(f"On node: +node{follower}", r.stderr) and (tmp_path / "new/config").stat().st_uid == 65533
    schedule(lab, quick_repository(tmp_path / "quick"), node=follower)
    create(lab)
    assert lab.number_of(manifest(lab)["NodeID"]) == follower

    leader = lab.leader()
    lab.run("kill", follower, "swarmd")
    wait_for("its exit", lambda: not lab.pid("swarmd", follower))
    assert create(lab, leader) == backups(lab, node=leader)[0]["ID"]  # the lab's nodes share the path
    (tmp_path / "quick").rename(tmp_path / "elsewhere")
    r = swarm(lab, "snapshot", "create", node=leader, check=False)
    assert "manager with the directory is unavailable" in r.stderr


def test_without_restic_the_setup_says_how_to_install_it(lab, tmp_path):
    lab.restic.unlink()
    assert "apt install restic" in refusal(lab, tmp_path)


def test_the_policy_applies_to_directories_and_volumes(lab, tmp_path):
    lab.policy.write_text("exec = true\n")
    assert f"bind = {tmp_path}" in refusal(lab, tmp_path)
    lab.policy.write_text(f"bind = {tmp_path}\n")
    schedule(lab, quick_repository(tmp_path))
    for command in ("snapshot", "status"), ("doctor",):
        assert re.search("node4/db: .*volume-transfer", swarm(lab, *command, check=False).stdout)


def alerts(webhook):
    return [json.loads(r.body)["event"] for r in webhook.requests if "backup-failing" in r.body]


def test_a_dead_node_causes_partial_backups_and_an_alert(lab, tmp_path):
    schedule(lab, quick_repository(tmp_path / "repository"), "--keep", 1)
    complete = create(lab)
    saved = status(lab)["Volumes"][0]["SavedAt"]
    with serve(lab, 9001) as webhook:
        swarm(lab, "alert", "add", "test", f"http://{SERVER}:9001/")
        lab.run("kill", 4, "all")
        for _ in range(2):
            r = swarm(lab, "snapshot", "create", check=False)
            assert r.returncode == 1 and "is partial: volume node4/db was not saved" in r.stderr
        assert [(b["ID"], b["State"]) for b in backups(lab)] == [(r.stdout.strip(), "partial"), (complete, "complete")]
        assert files_of(tmp_path / "repository", manifest(lab)["Volumes"][0]) == {"table": b"rows"}
        assert status(lab)["Volumes"][0]["SavedAt"] == saved
        assert "is partial" in swarm(lab, "snapshot", "verify", check=False).stderr
        assert "ago (failing)" in swarm(lab, "volume", "ls", "--all-nodes", check=False).stdout
        assert "The backup schedule is failing" in swarm(lab, "doctor", check=False).stdout
        page = browser.start(webdriver)
        try:
            page.open(f"http://127.0.0.1:{lab.forward(1, 8080)}/")
            wait_for("the problem", lambda: "Backup schedule is failing" in page.texts("body")[0], 10)
            page.js("[...document.querySelectorAll('.node [data-show^=node]')]"
                    ".find(e => e.textContent.includes('node4')).click()")
            assert re.fullmatch(r"db\d+ \w+ ago · failing",
                                wait_for("the age", lambda: page.texts(".backups li"), 10)[0])
        finally:
            page.stop()
        assert wait_for("the alert", lambda: alerts(webhook), 60) == ["begin"]
        wait_for_sessions(lab)
        create(lab)
        wait_for("the end of the alert", lambda: alerts(webhook) == ["begin", "end"], 90)
        swarm(lab, "alert", "rm", "test")


def test_a_volume_that_moves_during_a_run_is_saved(lab, tmp_path):
    """It moves from the last node to the first, after that one's turn."""
    first, second, _, last = (lab.number_of(n["ID"]) for n in lab.nodes())
    lab.images("busybox", node=lab.leader() % 3 + 1)
    (make_volume(lab, last, "moving") / "table").write_bytes(b"rows")
    hold = make_volume(lab, second, "slow") / "hold"
    hold.touch()
    swarm(lab, "service", "create", "-d", "--name=slow", f"--constraint=node.hostname==node{second}",
          "--mount=src=slow,dst=/a",
          "--label=swarm.backup.before=touch /a/held; while [ -e /a/hold ]; do sleep 0.1; done",
          "busybox:1", "sleep", 9999)
    lab.wait_running("slow", 1)
    with RestServer(lab, quick_repository(tmp_path)) as rest, concurrent.futures.ThreadPoolExecutor() as pool:
        schedule(lab, rest.url)
        run = pool.submit(create, lab)
        try:
            wait_for("the second node's turn", hold.with_name("held").exists)
            swarm(lab, "volume", "move", f"node{last}/moving", f"node{first}")
        finally:
            hold.unlink()
        m = manifest(lab, run.result())
    moved, = (v for v in m["Volumes"] if (v["Hostname"], v["Name"]) == (f"node{first}", "moving"))
    assert files_of(tmp_path, moved) == {"table": b"rows"} and len(m["Images"]) == 1


def test_the_key_works_with_autolock_and_stays_out_of_reports(lab, tmp_path):
    with RestServer(lab, quick_repository(tmp_path), login="ann:s3cr3t") as rest:
        key = schedule(lab, rest.url.replace("//", "//ann:s3cr3t@"), "--timeout", "3s")
        swarm(lab, "swarm", "update", "--autolock=true")
        assert create(lab) in swarm(lab, "snapshot", "verify", "--key-file", "-", stdin=key).stdout
        swarm(lab, "swarm", "update", "--autolock=false")
    assert swarm(lab, "snapshot", "create", check=False).returncode == 1
    report = swarm(lab, "doctor", "--report", "-", check=False).stdout
    assert "restic" in report and "backup-failing" in report
    assert "s3cr3t" not in report + json.dumps(status(lab)) + "".join(lab.log(i) for i in range(1, 5))
    with contextlib.closing(UnixHTTP(lab.sock(1).replace("swarm.sock", "read-only.sock"), 10)) as read_only:
        read_only.request("GET", "/snapshots/key")
        assert read_only.getresponse().status == 403


def test_a_run_that_does_not_end_is_late(lab, tmp_path):
    released = threading.Event()
    with RestServer(lab, quick_repository(tmp_path)) as rest:
        schedule(lab, rest.url)
        rest.intercept = lambda *_: released.wait(90) and None
        began = time.monotonic()
        swarm(lab, "snapshot", "schedule", "--cron", "* * * * * *")
        assert "is late" in wait_for("the problem", lambda: status(lab).get("Problem"), 60, every=0.5)
        assert time.monotonic() - began >= 30
        released.set()
        wait_for("its end", lambda: "Problem" not in status(lab))
