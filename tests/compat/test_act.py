# SPDX-License-Identifier: Apache-2.0
"""act runs a GitHub Actions workflow: a containerized job with a service container and a Dockerfile action."""
import subprocess

import pytest

from helpers.lab import LAB, make_lab
from helpers.third_party import tool

FILES = {".github/workflows/ci.yml": """
on: push
defaults: {run: {shell: sh}}
jobs:
  test:
    runs-on: small
    services: {store: {image: "redis:7"}}
    container: busybox:1
    steps:
      - uses: actions/checkout@v4
      - {id: first, run: 'echo "word=$(cat word)" >>"$GITHUB_OUTPUT"'}
      - run: test -S /var/run/docker.sock && echo "read ${{ steps.first.outputs.word }}"
      - run: for i in $(seq 100); do printf 'PING\\nQUIT\\n' | nc store 6379 && break; sleep 0.2; done
      - uses: ./action
      - {run: exit 3, continue-on-error: true}
""", "word": "of the repository",
         "action/action.yml": "{name: own, description: own, runs: {using: docker, image: Dockerfile}}",
         "action/Dockerfile": 'FROM busybox:1\nENTRYPOINT ["sh", "-c", "echo action $(cat word)"]\n'}


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("act", 1, join=False, images=("busybox", "redis"))
    yield lab
    lab.down()


def test_workflow_runs_from_checkout_to_cleanup(lab, tmp_path):
    for name, text in FILES.items():
        (tmp_path / "repo" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "repo" / name).write_text(text)
    host = "unix://" + lab.sock(1)
    r = subprocess.run([LAB, "exec", "1", "env", "-i", f"HOME={tmp_path}", "DOCKER_HOST=" + host,
                        "ACT_DISABLE_VERSION_CHECK=1", tool("act"), "-C", tmp_path / "repo", "-P", "small=busybox:1",
                        "--pull=false", "--no-cache-server", "--container-daemon-socket", host],
                       env=lab.env, text=True, capture_output=True, stdin=subprocess.DEVNULL, timeout=180)
    assert r.returncode == 0, r.stdout + r.stderr
    for words in ("| read of the repository", "| +PONG", "| action of the repository", "Failed but continue"):
        assert words in r.stdout + r.stderr, r.stdout + r.stderr
    assert lab.api("GET", "/containers/json?all=1") == []
    assert {n["Name"] for n in lab.api("GET", "/networks")} == {"bridge", "host", "none"}
