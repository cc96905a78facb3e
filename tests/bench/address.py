# SPDX-License-Identifier: Apache-2.0
"""How long a floating address does not answer after its node was unplugged, beside keepalived with its defaults."""
import contextlib
import pathlib
import random
import shutil
import statistics
import subprocess
import tempfile
import time

from engines import emit
from helpers.floating_addresses import BOTH, add_on_node2, address_lab, answers, holders, unplugged
from helpers.lab import Lab, wait_for

ROUNDS = 6
PEER = "192.168.150.101"
VRRP = f"""vrrp_instance bench {{
    interface eth0
    virtual_router_id 1
    nopreempt
    virtual_ipaddress {{
        {PEER}
    }}
}}
"""


def outages_ms(lab: Lab, addresses: tuple[str, ...]) -> dict[str, float]:
    """Until a client's connect to a published port succeeds again."""
    wait_for("one holder", lambda: all(len(holders(lab, a)) == 1 and answers(lab, a) for a in addresses))
    time.sleep(2 + random.random())  # the former holder becomes a standby; the probes' phase varies
    found: dict[str, float] = {}
    with unplugged(lab, holders(lab, addresses[0])[0]):
        began = time.monotonic()
        while len(found) < len(addresses):
            assert time.monotonic() - began < 60
            for address in set(addresses) - set(found):
                if answers(lab, address, timeout=0.02):
                    found[address] = 1000 * (time.monotonic() - began)
    return found


def keepalived_ms(lab: Lab, folder: pathlib.Path) -> list[float]:
    (folder / "keepalived.conf").write_text(VRRP)
    with contextlib.ExitStack() as stack:
        for i in 2, 3:
            stack.callback(stack.enter_context(subprocess.Popen(
                ["nsenter", f"--net=/run/netns/swl-{lab.name}-{i}", "keepalived", "--dont-fork", "--vrrp",
                 "--no-syslog",
                 "-f", f"{folder}/keepalived.conf", "-p", f"{folder}/{i}.pid", "-r", f"{folder}/{i}.vrrp"])).terminate)
        return [outages_ms(lab, (PEER,))[PEER] for _ in range(ROUNDS)]


def bench_address() -> None:
    with tempfile.TemporaryDirectory() as folder, address_lab(pathlib.Path(folder)) as lab:
        add_on_node2(lab)
        rounds = [outages_ms(lab, BOTH) for _ in range(ROUNDS)]
        peer = keepalived_ms(lab, pathlib.Path(folder)) if shutil.which("keepalived") else []
    for family, address, theirs in zip(("ipv4", "ipv6"), BOTH, (peer, [])):
        ours = [r[address] for r in rounds]
        emit("address", f"{family}_median", statistics.median(ours), "ms", "keepalived",
             statistics.median(theirs) if theirs else None)
        emit("address", f"{family}_max", max(ours), "ms", "keepalived", max(theirs, default=None))
