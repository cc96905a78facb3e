# SPDX-License-Identifier: Apache-2.0
"""Bodies that stock clients post, and what Docker's daemon then shows of them (fixtures/*.json).

A fixture: "create" and "inspect" are paths, "body" is posted, "shows" is what must come back: every
member of it, equal; "*" stands for any value, "<network:lan>" for the id of what an earlier fixture
made. "absent": paths that must not be there."""
import glob
import json
import os

import pytest

from helpers.lab import ApiError, make_lab, wait_for

HERE = os.path.dirname(os.path.abspath(__file__))


def load(path):
    with open(path) as f:
        return json.load(f)


FIXTURES = {os.path.basename(p)[:-5]: load(p) for p in glob.glob(HERE + "/fixtures/*.json")}
NAMES = sorted(FIXTURES, key=lambda n: (FIXTURES[n]["order"], n))

# What stock clients send to make a swarm: nearly everything is zero and means the default.
INIT = {"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": "", "DataPathAddr": "", "DataPathPort": 0,
        "ForceNewCluster": False, "AutoLockManagers": False, "Availability": "",
        "DefaultAddrPool": [], "SubnetSize": 24,
        "Spec": {"Labels": None, "Orchestration": {}, "Raft": {"ElectionTick": 0, "HeartbeatTick": 0},
                 "Dispatcher": {}, "CAConfig": {}, "TaskDefaults": {},
                 "EncryptionConfig": {"AutoLockManagers": False}}}


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("recorded", 1, join=False, images=())
    lab.init_answer = lab.api("POST", "/swarm/init", dict(INIT, AdvertiseAddr=lab.ip(1)))
    wait_for("the ingress network", lambda: "ingress" in ids(lab, "network"))
    lab.created = {}
    yield lab
    lab.down()


def ids(lab, kind):
    """Ids by name."""
    if kind == "network":
        return {n["Name"]: n["Id"] for n in lab.api("GET", "/networks")}
    return {o["Spec"]["Name"]: o["ID"] for o in lab.api("GET", f"/{kind}s")}


def filled(lab, value):
    """Placeholders replaced by ids."""
    text = json.dumps(value)
    for kind in ("network", "secret", "config"):
        if f"<{kind}:" in text:
            for name, known in ids(lab, kind).items():
                text = text.replace(f"<{kind}:{name}>", known)
    assert "<network:" not in text and "<secret:" not in text and "<config:" not in text, text
    return json.loads(text)


def differences(want, have, path=""):
    if want == "*":
        return [] if have else [f"{path}: nothing"]
    if isinstance(want, dict) and isinstance(have, dict):
        found = []
        for key, value in want.items():
            if key not in have:
                # Go leaves null out or writes it, as the field is declared; clients read both alike.
                found += [] if value is None else [f"{path}.{key}: missing, not {value!r}"]
            else:
                found += differences(value, have[key], f"{path}.{key}")
        return found
    if isinstance(want, list) and isinstance(have, list) and len(want) == len(have):
        if path.endswith(".VirtualIPs"):
            want, have = (sorted(x, key=lambda v: v["NetworkID"]) for x in (want, have))
        return sum((differences(w, h, f"{path}[{i}]") for i, (w, h) in enumerate(zip(want, have))), [])
    return [] if want == have else [f"{path}: {have!r}, not {want!r}"]


def extras(sent, have, path=""):
    """Members of a specification that nobody sent: only what Docker adds, too, may be there."""
    if isinstance(sent, dict) and isinstance(have, dict):
        return sum(([f"{path}.{k}"] if k not in sent else extras(sent[k], v, f"{path}.{k}")
                    for k, v in have.items()), [])
    return []


def create(lab, name):
    """Post the body of a fixture, once for a lab, after those of a lower order. Returns the answer."""
    if name not in lab.created:
        fixture = FIXTURES[name]
        for other in NAMES:
            if FIXTURES[other]["order"] < fixture["order"]:
                create(lab, other)
        lab.created[name] = lab.api("POST", fixture["create"], filled(lab, fixture["body"]))
    return lab.created[name]


@pytest.mark.parametrize("name", NAMES)
def test_what_was_recorded_comes_back(lab, name):
    fixture = FIXTURES[name]
    made = create(lab, name)
    path = fixture["inspect"].format(id=made.get("ID") or made["Id"])
    want = filled(lab, fixture["shows"])

    def same():
        have = lab.api("GET", path)
        assert have.get("ID", have.get("Id")) == (made.get("ID") or made["Id"])
        return not differences(want, have)

    try:
        wait_for("allocated", same, 15)
    except AssertionError:
        have = lab.api("GET", path)
        raise AssertionError(f"{name}: {differences(want, have)}") from None
    have = lab.api("GET", path)
    if "Spec" in want:
        assert extras(want["Spec"], have["Spec"]) == []
    for gone in fixture.get("absent", ()):
        value = have
        for key in gone.split("."):
            value = value.get(key, {})
        assert value == {}, gone


def test_a_swarm_has_dockers_defaults(lab):
    assert len(lab.init_answer) == 25
    s = lab.api("GET", "/swarm")
    assert s["Spec"]["Name"] == "default"
    assert s["Spec"]["Orchestration"] == {"TaskHistoryRetentionLimit": 5}
    assert s["Spec"]["Raft"]["SnapshotInterval"] == 10000
    assert s["Spec"]["Raft"]["HeartbeatTick"] == 1 and s["Spec"]["Raft"]["ElectionTick"] == 10
    assert s["Spec"]["Dispatcher"] == {"HeartbeatPeriod": 5 * 10 ** 9}
    assert s["Spec"]["CAConfig"]["NodeCertExpiry"] == 90 * 24 * 3600 * 10 ** 9
    assert s["Spec"]["EncryptionConfig"] == {"AutoLockManagers": False}
    assert s["DefaultAddrPool"] is None and s["SubnetSize"] == 24
    assert s["DataPathPort"] == 4789 and s["RootRotationInProgress"] is False
    for role in ("Worker", "Manager"):
        assert s["JoinTokens"][role].startswith("SWMTKN-1-")


def test_a_node_takes_the_whole_specification(lab):
    node = lab.api("GET", "/nodes")[0]
    spec = {"Labels": {"disk": "ssd", "zone": "east"}, "Role": "manager", "Availability": "pause"}
    lab.api("POST", f"/nodes/{node['ID']}/update?version={node['Version']['Index']}", spec)
    have = lab.api("GET", f"/nodes/{node['ID']}")
    assert have["Spec"] == spec
    assert have["Description"]["Platform"] == {"Architecture": os.uname().machine, "OS": "linux"}
    assert have["ManagerStatus"] == {"Leader": True, "Reachability": "reachable",
                                     "Addr": f"{lab.ip(1)}:2377"}


def test_unknown_template_driver_is_rejected_by_name(lab):
    with pytest.raises(ApiError) as e:
        lab.api("POST", "/configs/create", {"Name": "page2", "Labels": {}, "Data": "PHA+",
                                            "Templating": {"Name": "jinja"}})
    assert e.value.status == 501 and 'Templating.Name "jinja"' in str(e.value.message)


def test_a_service_without_a_name_gets_one(lab):
    made = lab.api("POST", "/services/create", {"TaskTemplate": {"ContainerSpec": {"Image": "box"}}})
    assert "_" in lab.api("GET", f"/services/{made['ID']}")["Spec"]["Name"]
