# SPDX-License-Identifier: Apache-2.0
"""An old task has left the proxies and the routing mesh of all nodes before it gets its stop signal."""
import collections
import concurrent.futures
import json

import pytest

from helpers.cli import swarm
from helpers.https_lab import Https
from helpers.lab import make_lab
from helpers.project_folder import write

pytestmark = pytest.mark.slow
NODES = 1, 2
# It listens late, and goes on answering after its signal, but with another text.
SCRIPT = """trap 'echo stopping >/tmp/new; mv /tmp/new /tmp/index.html; sleep 1; exit' TERM
echo running >/tmp/index.html; sleep 1; httpd -f -h /tmp & wait"""


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("signal", len(NODES))
    yield lab
    lab.down()


def test_no_request_reaches_a_task_before_it_listens_or_after_its_signal(lab, tmp_path):
    def deploy(*releases):
        for release in releases:
            write(tmp_path, {"compose.yaml": json.dumps({"services": {"web": {
                "image": "busybox:1", "command": ["sh", "-c", SCRIPT], "ports": ["8001:80"],
                "environment": {"RELEASE": release}, "deploy": {"labels": {"swarm.route": "web.test,port=80"}}}}})})
            swarm(lab, "deploy", "signal", cwd=tmp_path)

    https, answers = Https(lab), collections.Counter()
    https.enable()
    deploy(1)
    for node in NODES:
        https.expect("web.test", "running", node=node)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        deploys = pool.submit(deploy, 2, 3, 4, 5)
        while not deploys.done():
            for node in NODES:
                answers.update([("proxy", https.get("web.test", node).text), ("mesh", lab.get(node, 8001))])
    deploys.result()
    assert set(answers) == {("proxy", "running"), ("mesh", "running\n")}, answers
