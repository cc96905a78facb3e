# SPDX-License-Identifier: Apache-2.0
"""No earlier node or leader serves a route without its headers or its password."""
import base64
import shutil

import pytest

from helpers import earlier
from helpers.https_lab import Https
from helpers.lab import make_lab, wait_for
from helpers.own_names import own_folder

pytestmark = pytest.mark.slow

HASH = "$apr1$saltSALT$QvIMw70iRswg4Z.57siJ21"


def login(password):
    return {"Authorization": "Basic " + base64.b64encode(b"ann:" + password.encode()).decode()}


@pytest.fixture
def programs():
    if earlier.git("cat-file", "-e", earlier.FOURTH + "^{commit}").returncode != 0:
        pytest.skip(f"this clone has no history back to {earlier.FOURTH}")
    folder = own_folder("earlier")
    try:
        yield earlier.build(earlier.FOURTH, folder)
    finally:
        shutil.rmtree(folder)


@pytest.fixture
def https():
    lab = make_lab("versions", 2, managers=1)
    try:
        yield Https(lab)
    finally:
        lab.down()


def change_version(lab, node, programs, *ending):
    lab.env["SWARM_BIN"] = programs
    for program in ending:
        lab.run("kill", node, program)
    lab.run("start", node)


def check_served(https, node):
    assert https.expect("http://shop.test/admin/", "shop", node=node, timeout=60).headers["X-A"] == "b"
    https.expect("http://hash.test", "shop", node=node, headers=login("open sesame"))
    https.expect("http://other.test", "shop", node=node)


def check_refused(https, node, status_of_hash):
    https.expect("http://shop.test/admin/", 503, node=node, timeout=60)
    https.expect("http://shop.test", "shop", node=node, timeout=60)
    https.expect("http://other.test", 404, node=node)
    for password in "open sesame", HASH:
        https.expect("http://hash.test", status_of_hash, node=node, headers=login(password))


def test_earlier_versions_refuse_what_they_cannot_protect(programs, https):
    lab = https.lab
    change_version(lab, 2, programs, "all")
    https.swarm("node", "update", "--label-add", "swarm.https=true", "node2")
    https.enable()
    wait_for("two proxies", lambda: len(lab.running("swarm-proxy")) == 2)
    https.swarm("secret", "create", "users", "-", stdin="ann:" + HASH)
    routes = ("shop.test", "shop.test/admin,response-header=X-A:b", "hash.test,auth=users", "*")
    said = https.create("shop", *(f"--route={route},http=allow" for route in routes))
    assert said.count("the proxy on node2 is too old") == 3
    check_served(https, 1)
    check_refused(https, 2, 401)
    assert [r["Cause"] for r in https.routes()] == ["upgrade", "upgrade", "", "upgrade"]

    change_version(lab, 1, programs, "swarmd", "swarm-manager")  # the earlier swarmd adopts today's HAProxy
    for node in 1, 2:
        check_refused(https, node, 503)

    change_version(lab, 1, earlier.TODAYS, "swarmd", "swarm-manager")
    change_version(lab, 2, earlier.TODAYS, "swarmd")  # and the reverse, until that HAProxy is replaced
    for node in 2, 1:
        check_served(https, node)

    change_version(lab, 2, programs, "all")  # a proxy that is outdated after all have been replaced
    check_refused(https, 2, 401)
    change_version(lab, 2, earlier.TODAYS, "swarmd")
    check_served(https, 2)
    wait_for("no cause", lambda: not any(r["Cause"] for r in https.routes()))

    # An earlier leader would take a hash in quotes as the password, so it can no longer be a manager.
    https.swarm("secret", "update", "users", "-", stdin=f'ann:"{HASH}"')
    change_version(lab, 2, programs, "swarmd")
    wait_for("the downgrade", lambda: "upgrade" in [r["Cause"] for r in https.routes()])
    assert "uses feature level 14" in https.swarm("node", "promote", "node2", ok=False)
