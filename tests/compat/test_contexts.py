# SPDX-License-Identifier: Apache-2.0
"""The Docker CLI and the swarm CLI share their context files, so each can use contexts that the other created."""
import json
import os
import subprocess

import pytest

from helpers.certificates import authority, certificate
from helpers.cli import SWARM
from helpers.fake_daemon import FakeDaemon

STOCK = "/usr/bin/docker"


@pytest.fixture
def daemon(tmp_path):
    d = FakeDaemon(str(tmp_path / "sock"), [("GET /containers/json", [])])
    yield d
    d.shutdown()
    d.server_close()


@pytest.fixture
def run(daemon, tmp_path):
    """run(program, args...) returns the output. host is DOCKER_HOST; with None, the current context applies."""
    def run(program, *args, host="unix://" + str(tmp_path / "sock"), status=0, stdin=None, **env):
        kept = {k: v for k, v in os.environ.items() if not k.startswith(("DOCKER_", "SWARM_"))}
        kept.update({"DOCKER_HOST": host} if host else {}, DOCKER_CONFIG=str(tmp_path / "config"), **env)
        r = subprocess.run([program, *args], env=kept, cwd=tmp_path, capture_output=True, timeout=30, input=stdin)
        assert r.returncode == status, r.stdout + r.stderr
        return r.stdout if stdin or args[-1] == "-" else (r.stdout + r.stderr * (status != 0)).decode()
    return run


both = pytest.mark.parametrize("one, other", [(STOCK, SWARM), (SWARM, STOCK)], ids=["docker", "swarm"])


@both
def test_context_created_by_one_cli_is_visible_to_the_other(run, tmp_path, one, other):
    ca = authority(tmp_path / "ca", "ours")
    certificate(ca, tmp_path / "ann", "ann")
    files = ",".join(f"{k}={tmp_path}/ann/{k}.pem" for k in ("ca", "cert", "key"))
    run(one, "context", "create", "far", "--description", "far away", "--docker", f"host=tcp://10.0.0.1:2376,{files}")
    run(one, "context", "create", "near", "--docker", "host=tcp://10.0.0.2:2376,skip-tls-verify=true")
    for program in (one, other):
        assert run(program, "context", "ls", "-q").split() == ["default", "far", "near"]
        far, near = json.loads(run(program, "context", "inspect", "far", "near"))
        assert far["Metadata"]["Description"] == "far away" and far["Name"] == "far"
        assert far["Endpoints"] == {"docker": {"Host": "tcp://10.0.0.1:2376", "SkipTLSVerify": False}}
        assert far["TLSMaterial"] == {"docker": ["ca.pem", "cert.pem", "key.pem"]}
        assert near["Endpoints"]["docker"]["SkipTLSVerify"] and near["TLSMaterial"] == {}
    run(other, "context", "update", "far", "--docker", "host=tcp://10.0.0.3:1")
    assert json.loads(run(one, "context", "inspect", "far"))[0]["TLSMaterial"] == {}
    run(other, "context", "rm", "far")
    assert run(one, "context", "ls", "-q").split() == ["default", "near"]


@both
def test_current_context_selects_the_daemon(run, daemon, tmp_path, one, other):
    config = tmp_path / "config/config.json"
    config.parent.mkdir()
    config.write_text('{"auths": {"x": {"auth": "YTpi"}}, "detachKeys": "ctrl-x"}')
    run(one, "context", "create", "here", "--docker", f"host=unix://{tmp_path}/sock")
    run(one, "context", "use", "here")
    assert json.loads(config.read_text()) == {"auths": {"x": {"auth": "YTpi"}}, "detachKeys": "ctrl-x",
                                              "currentContext": "here"}
    assert run(other, "ps", "-q", host=None) == ""
    assert [a[1] for a in daemon.asked if a[1].startswith("/containers")] == ["/containers/json"]
    assert "is in use" in run(other, "context", "rm", "here", host=None, status=1)
    run(other, "context", "use", "default")
    assert "currentContext" not in json.loads(config.read_text())
    assert run(one, "ps", "-q", host=None, DOCKER_CONTEXT="here") == ""
    assert run(other, "--context", "here", "ps", "-q", host="unix:///nowhere") == ""


@both
def test_export_and_import_work_in_both_directions(run, tmp_path, one, other):
    certificate(authority(tmp_path / "ca", "ours"), tmp_path / "ann", "ann")
    run(one, "context", "create", "far", "--docker", f"host=tcp://10.0.0.1:1,ca={tmp_path}/ann/ca.pem")
    archive = run(one, "context", "export", "far", "-")
    run(other, "context", "import", "again", "-", stdin=archive)
    run(one, "context", "export", "far")
    run(other, "context", "import", "third", "far.dockercontext")
    for name in ("again", "third"):
        c = json.loads(run(other, "context", "inspect", name))[0]
        assert c["Endpoints"]["docker"]["Host"] == "tcp://10.0.0.1:1"
        with open(f"{c['Storage']['TLSPath']}/docker/ca.pem", "rb") as f:
            assert f.read() == (tmp_path / "ann/ca.pem").read_bytes()


@pytest.mark.parametrize("words, message", [
    (["context", "use", "nowhere"], 'context "nowhere": context not found: open '),
    (["context", "create", "x y"], 'context name "x y" is invalid'),
    (["context", "create", "default"], '"default" is a reserved context name'),
    (["context", "create", "ab", "--docker", "place=x"], "unrecognized config key: place"),
    (["context", "import", "ab", "/etc/hostname"], "archive"),
    (["--context", "nowhere", "ps"], 'unable to resolve docker endpoint: context "nowhere": context not found'),
    (["--context", "x", "--host", "127.0.0.1:1", "ps"],
     "conflicting options: cannot specify both --host and --context"),
    (["--tlsverify", "-H", "tcp://127.0.0.1:1", "ps"], "config/ca.pem: no such file or directory"),
    (["-H", "ssh://a:secret@127.0.0.1:1", "ps"], "plain-text password is not supported"),
])
def test_invalid_arguments_are_reported(run, words, message):
    assert message in run(SWARM, *words, status=1)


def test_info_shows_the_active_context(run, tmp_path):
    """The client section is printed even if the daemon is unreachable."""
    host = f"unix://{tmp_path}/absent.sock"
    run(SWARM, "context", "create", "other", "--docker", f"host={host}")
    env = dict(os.environ, DOCKER_CONFIG=str(tmp_path / "config"))
    for options, name in ((["--context", "other"], "other"), (["--host", host], "default")):
        r = subprocess.run([SWARM, *options, "info"], env=env, capture_output=True, text=True, timeout=20)
        assert f" Context:    {name}\n" in r.stdout


def test_import_rejects_path_traversal(run, tmp_path):
    """The names in the archive are used as file names."""
    for name in ("tls/../../../../evil", "tls/docker/../../evil", "/tmp/evil", "tls/docker"):
        folder = tmp_path / "made"
        folder.mkdir(exist_ok=True)
        (folder / "meta.json").write_text("{}")
        (folder / "evil").write_text("x")
        subprocess.run(["tar", "-cPf", tmp_path / "a.tar", "--transform", f"s,^evil$,{name},", "meta.json", "evil"],
                       cwd=folder, check=True, timeout=30)
        assert "unexpected context file" in run(SWARM, "context", "import", "ab", "a.tar", status=1)
    assert not list(tmp_path.glob("config/**/evil"))
