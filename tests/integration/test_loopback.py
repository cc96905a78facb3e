# SPDX-License-Identifier: Apache-2.0
"""A single-node swarm that advertises 127.0.0.1. The MTU of loopback is larger than other links accept."""
from helpers.lab import make_lab


def test_tasks_get_their_networks():
    lab = make_lab("loopback", 1, join=False)
    try:
        lab.api("POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": "127.0.0.1"})
        lab.create("sleeper", ports=[(8081, 80)])
        lab.wait_running("sleeper", 1)
    finally:
        lab.down()
