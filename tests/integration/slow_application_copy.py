# SPDX-License-Identifier: Apache-2.0
"""The shop is copied to staging while PostgreSQL takes orders."""
import concurrent.futures
import itertools
import threading

import pytest

from helpers.applications import TIMEOUT_S, Shop, set_up_cluster
from helpers.empty_machines import Machines
from helpers.lab import make_lab, wait_for

pytestmark = pytest.mark.slow
LAPTOP = 3


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    lab = make_lab("appcopy", LAPTOP, join=False, images=())
    try:
        machines = Machines(lab, LAPTOP, tmp_path_factory.mktemp("share"), TIMEOUT_S)
        set_up_cluster(machines)
        yield Shop(machines)
    finally:
        lab.down(TIMEOUT_S)


def staging_orders(shop):
    return shop.sh("swarm service exec -T staging_db psql -U shop -At -c 'select text from shop_order order by id'"
                   ).splitlines()


def test_staging_gets_every_order_that_was_acknowledged_before_the_copy(shop):
    def take_orders():
        for number in itertools.takewhile(lambda _: not done.wait(0.05), range(100_000)):
            shop.write(f"order {number}")

    shop.deploy()
    shop.eventually(shop.read, [])
    database = shop.lab.running("shop_db")[0]["ID"]
    # Two stacks cannot have the same ports and route.
    (shop.folder / "staging.yaml").write_text("""services:
  web: {deploy: {labels: {swarm.route: "staging.test,port=8000"}}}
  db: {ports: !reset []}
  redis: {ports: !reset []}
""")
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writer = pool.submit(take_orders)
        try:
            for option in "", "--yes":
                count = len(shop.written)
                wait_for("orders", lambda count=count: len(shop.written) > count + 10)
                before = list(shop.written)
                shop.deploy(f"-f staging.yaml --data-from shop {option} staging")
                copied = staging_orders(shop)
                assert copied[:len(before)] == before and copied == shop.written[:len(copied)]
                shop.sh("swarm service exec -T staging_db psql -U shop -c \"update shop_order set text = 'changed'\"")
        finally:
            done.set()
        writer.result()
    assert shop.lab.running("shop_db")[0]["ID"] == database
    shop.check()
    assert not any(password in output for password in shop.passwords for output in shop.outputs)
