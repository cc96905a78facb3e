# SPDX-License-Identifier: Apache-2.0
"""A mock volume plugin on each node, the actions that use it, and the check that Mount and Unmount balance."""
from actions import ACTIONS, action, create_or_remove, run_random
from cluster import NODES, log
from faults import FAULTS
from helpers.mock_volume_plugin import MockVolumePlugin, plugin_dir
from workload import IMAGES, OPTIONS, SERVER

DRIVER = "mock"
CONTAINER = "plugin-user"
MOCKS = {}  # by node


def start(c):
    for node in NODES:
        MOCKS[node] = MockVolumePlugin(plugin_dir(c.lab, node) / f"{DRIVER}.sock", f"{c.folder}/plugin{node}").start()


def mount_option(c):
    """The image has files in /srv, which are copied into the volume."""
    return f"--mount=volume-driver={DRIVER}," + c.pick("source=disk,target=/disk", "target=/disk", "target=/srv")


def has_container(c, node):
    return any(f"/{CONTAINER}" in container["Names"] for container in c.get("/containers/json?all=1", node))


@action(4)
def service_with_plugin_volume(c):
    """Because of its name, the other actions update and scale it."""
    create_or_remove(c, "web-plugin", "--replicas=2", mount_option(c), *OPTIONS, *SERVER)


@action(6)
def container_with_plugin_volume(c):
    node = c.manager()
    if not has_container(c, node):
        c.swarm("create", "--pull=never", f"--name={CONTAINER}", f"--restart={c.pick('no', 'always')}",
                mount_option(c), *SERVER, node=node)
    c.swarm(*c.pick(("start", CONTAINER), ("restart", CONTAINER), ("stop", CONTAINER),
                    ("cp", f"{CONTAINER}:/srv/version", "-"), ("rm", "--force", "--volumes", CONTAINER),
                    ("run", "--rm", "--pull=never", mount_option(c), IMAGES[0], "true")), node=node)


@action(2, FAULTS)
def plugin_crash(c):
    node = c.pick(*NODES)
    log(f"the volume plugin on node{node} crashes")
    c.counts["faults"] += 1
    MOCKS[node].crash()
    run_random(c, ACTIONS)
    MOCKS[node].start()


def unbalanced_mounts(c):
    for node, mock in MOCKS.items():
        used = sorted(m["Name"] for container in c.get("/containers/json", node) for m in container["Mounts"]
                      if m.get("Driver") == DRIVER)
        if (mounted := sorted(mock.mounts.copy().values())) != used:
            yield f"node{node}: the plugin has mounted {mounted}, but the running containers use {used}"
    c.counts["plugin mounts"] = sum(method == "Mount" for mock in MOCKS.values() for method, _ in mock.calls)


def remove_temporary(c):
    """Yields a message for each node whose volumes cannot be removed yet."""
    for node in NODES:
        if has_container(c, node):
            c.swarm("rm", "--force", "--volumes", CONTAINER, node=node)
        c.prune_containers(node)  # a fault may have interrupted "run --rm"
        names = [v["Name"] for v in c.get("/volumes", node)["Volumes"] if v["Driver"] == DRIVER]
        if names and not c.attempt("volume", "rm", *names, node=node):
            yield f"node{node}: volume rm fails for one of {names}"
