# SPDX-License-Identifier: Apache-2.0
"""Every option of a build has its effect or is refused by name, with the classic protocol and with BuildKit's."""
import glob
import io
import json
import os
import re
import resource
import tarfile
import time
import urllib.parse

import pytest

from helpers.lab import ApiError, UnixHTTP, make_lab, wait_for
from helpers.registries import LIST, Registry
from helpers.swarm_cli import User
from helpers.third_party import find_clients

HERE = os.path.dirname(os.path.abspath(__file__))

UUID = "/proc/sys/kernel/random/uuid"
EPOCH, EPOCH_TEXT = 1600000000, "2020-09-13T12:26:40Z"
PARENT = f"build-options-{os.getpid()}"

# Writes a "name=value" line for each setting that a RUN can see, under cgroup v1 or v2.
PROBE = f"""\
cd /sys/fs/cgroup
for f in memory.limit_in_bytes memory.max memory.memsw.limit_in_bytes memory.swap.max cpu.shares cpu.weight \\
         cpu.cfs_quota_us cpu.cfs_period_us cpu.max cpuset.cpus cpuset.mems; do
    for path in $f ${{f%%.*}}/$f; do [ ! -e $path ] || echo "$f=$(cat $path)"; done
done
echo "word=$WORD"; echo "uuid=$(cat {UUID})"; echo "nofile=$(ulimit -Sn):$(ulimit -Hn)"; echo "hostname=$(hostname)"
echo "links=$(ip -o link | grep -c eth0)"; echo "printer=$(grep printer /etc/hosts | cut -f1 | cut -d' ' -f1)"
echo "shm=$(df -k /dev/shm | tail -1 | tr -s ' ' | cut -d' ' -f2)"
"""
FILES = {"Other": "FROM busybox:1 AS probed\nARG WORD\nCOPY probe /\nRUN sh /probe > /seen\nFROM probed\nRUN false\n",
         "probe": PROBE}
QUERY = {"dockerfile": "Other", "target": "probed", "t": "probed:1", "buildargs": {"WORD": "given"}, "nocache": 1,
         "labels": {"a": "$b c"}, "extrahosts": "printer:10.9.8.7", "networkmode": "none", "shmsize": 2 << 20,
         "memory": 64 << 20, "memswap": 96 << 20, "cpushares": 512, "cpuperiod": 50000, "cpuquota": 40000,
         "cpusetcpus": "0", "cpusetmems": "0", "cgroupparent": PARENT,
         "ulimits": [{"Name": "nofile", "Soft": 300, "Hard": 400}]}
FLAGS = ("-f Other --target probed -t probed:1 --build-arg WORD=given --no-cache --add-host printer:10.9.8.7 "
         f"--network none --shm-size 2m --ulimit nofile=300:400 --cgroup-parent {PARENT}").split() + ["--label=a=$b c"]
LIMIT_FLAGS = ("--memory 64m --memory-swap 96m --cpu-shares 512 --cpu-period 50000 --cpu-quota 40000 --cpuset-cpus 0 "
               "--cpuset-mems 0").split()
# The parameters that QUERY lacks, and the tests that send them.
ELSEWHERE = {"q": "quiet", "rm": "intermediate_containers", "forcerm": "intermediate_containers",
             "cachefrom": "cache_from", "platform": "cross_build", "pull": "cross_build", "squash": "squash",
             "version": "every_option", "outputs": "refused", "remote": "refused"}


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("buildoptions", 1, join=False)
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def clients(tmp_path_factory):
    return find_clients(tmp_path_factory.mktemp("docker") / "config")


@pytest.fixture
def swarm(lab, tmp_path):
    return User(lab, tmp_path, "context")


@pytest.fixture
def buildx(lab, swarm, clients):
    """Runs Docker's buildx in the folder of swarm."""
    def run(*args, **more):
        return swarm(*args, program=[clients.docker, "buildx"], DOCKER_CONFIG=clients.config, **more)
    return run


@pytest.fixture
def registry(lab, tmp_path):
    registry = Registry(lab, str(tmp_path))
    yield registry
    registry.end()


def call(lab, method, path, body=None):
    """Returns the JSON lines of the response."""
    connection = UnixHTTP(lab.sock(1), 60)
    try:
        connection.request(method, "/v1.51" + path, body)
        response = connection.getresponse()
        lines = [json.loads(line) for line in response.read().splitlines() if line.strip()]
    finally:
        connection.close()
    if response.status != 200:
        raise ApiError(response.status, lines[0]["message"])
    return lines


def post(lab, files, **query):
    """Sends files (or a Dockerfile) as the body of POST /build and returns the lines of the response."""
    body = io.BytesIO()
    with tarfile.open(fileobj=body, mode="w") as tar:
        for name, text in ({"Dockerfile": files} if isinstance(files, str) else files).items():
            info = tarfile.TarInfo(name)
            info.size = len(text)
            tar.addfile(info, io.BytesIO(text.encode()))
    words = {k: json.dumps(v) if isinstance(v, (dict, list)) else v for k, v in query.items()}
    return call(lab, "POST", "/build?" + urllib.parse.urlencode(words), body.getvalue())


def text_of(lines):
    return "".join(line.get("stream", "") + line.get("error", "") for line in lines)


def build(lab, files, **query):
    """Like post(), but the build must succeed. Returns the image ID, if there is an image."""
    lines = post(lab, files, **query)
    assert not any("error" in line for line in lines), text_of(lines)
    return next((line["aux"]["ID"] for line in reversed(lines) if isinstance(line.get("aux"), dict)), None)


def inspect(lab, image):
    return lab.api("GET", f"/images/{image}/json")


def sh(lab, image, script):
    return lab.docker("run", "--rm", image, "sh", "-c", script).stdout


def test_every_documented_parameter_has_a_test():
    with open(glob.glob(HERE + "/api-*.tsv")[0]) as table:
        documented = {line.split("\t")[2] for line in table if line.startswith("POST /build\t")}
    assert documented and documented <= {*QUERY, *ELSEWHERE}
    assert all(any(name.startswith("test_" + start) for name in globals()) for start in ELSEWHERE.values())


@pytest.mark.parametrize("way", ["classic", "version 2", "swarm build", "swarm buildx build", "buildx"])
def test_every_option_reaches_the_run_step(lab, swarm, request, way):
    swarm.write(FILES)
    before = sh(lab, build(lab, FILES, **{**QUERY, "nocache": 0, "cgroupparent": ""}), "grep uuid= /seen").strip()
    try:
        if way == "buildx":  # it has no flags for the memory and CPU limits
            request.getfixturevalue("buildx")("build", *FLAGS, "--build-arg", "BUILDKIT_SANDBOX_HOSTNAME=box", ".")
        elif way.startswith("swarm"):
            swarm(*way.split()[1:], *FLAGS, *LIMIT_FLAGS, ".")
        else:
            build(lab, FILES, **QUERY, version=1 if way == "classic" else 2)
    finally:
        parents = [f"{top}/{PARENT}" for top in ("/sys/fs/cgroup", *glob.glob("/sys/fs/cgroup/*"))
                   if not os.path.islink(top) and os.path.isdir(f"{top}/{PARENT}")]
        for parent in parents:
            wait_for("the container's cgroup to go", lambda: os.rmdir(parent) is None)
    assert parents
    assert inspect(lab, "probed:1")["Config"]["Labels"] == {"a": "$b c"}
    seen = dict(line.split("=", 1) for line in sh(lab, "probed:1", "cat /seen").splitlines())
    assert "uuid=" + seen["uuid"] != before
    assert [seen[k] for k in ("word", "printer", "links", "shm", "nofile")] == [
        "given", "10.9.8.7", "0", "2048", "300:400"]
    if way == "buildx":
        assert seen["hostname"] == "box"
        return
    v2 = "cpu.max" in seen
    limits = {"memory.max": 64 << 20, "cpu.max": "40000 50000"} if v2 else {
        "memory.limit_in_bytes": 64 << 20, "cpu.shares": 512, "cpu.cfs_quota_us": 40000, "cpu.cfs_period_us": 50000}
    swap = {"memory.swap.max": 32 << 20, "memory.memsw.limit_in_bytes": 96 << 20}  # if the kernel accounts for swap
    limits |= {"cpuset.cpus": 0, "cpuset.mems": 0, **{k: v for k, v in swap.items() if k in seen}}
    assert {k: seen[k] for k in limits} == {k: str(v) for k, v in limits.items()}
    assert seen.get("cpu.weight") != "100"


@pytest.mark.parametrize("version, query, why", [
    *((version, query, why) for version in (1, 2) for query, why in [
        ({"securityopt": "seccomp=unconfined"}, "securityopt"), ({"isolation": "hyperv"}, "isolation"),
        ({"platform": "windows/amd64"}, "platform windows/amd64"), ({"memory": 5}, "Minimum memory limit"),
        ({"cpusetcpus": "9999"}, "Requested CPUs are not available"), ({"cgroupparent": "../x"}, "CgroupParent"),
        ({"cpushares": "many"}, "cpushares"), ({"ulimits": "{"}, "ulimits"), ({"cachefrom": "x"}, "cachefrom"),
        ({"extrahosts": "a:b"}, "add-host"), ({"networkmode": "container:a"}, "container:a"),
        ({"remote": "nowhere"}, "remote context")]),
    (3, {}, "invalid version"), (1, {"outputs": [{"Type": "local"}]}, "outputs"),
    (2, {"outputs": [{"Type": "oci"}]}, "output oci"), (2, {"outputs": [{"Type": "local"}]}, "session"),
    (2, {"outputs": [{"Type": "image", "Attrs": {"push": "true"}}]}, "push"),
    (2, {"outputs": [{"Type": "image", "Attrs": {"compression": "zstd"}}]}, "compression"),
    *((2, {"buildargs": {name: value}}, why) for name, value, why in [
        ("SOURCE_DATE_EPOCH", "soon", "invalid SOURCE_DATE_EPOCH"), ("BUILDKIT_MULTI_PLATFORM", "1", "MULTI_PLATFORM"),
        ("BUILDKIT_SYNTAX", "some/frontend", "some/frontend"),
        ("BUILDKIT_DOCKERFILE_CHECK", "error=true", "JSONArgsRecommended")])])
def test_refused_options_are_named(lab, version, query, why):
    try:
        said = post(lab, "FROM busybox:1\nCMD true\n", version=version, **query)[-1]["error"]
    except ApiError as e:
        said = e.message
    assert why in said


def test_session_without_an_id_is_accepted(lab):
    connection = UnixHTTP(lab.sock(1), 60)
    try:
        connection.request("POST", "/session", headers={"Connection": "Upgrade", "Upgrade": "h2c"})
        assert connection.getresponse().status == 101
    finally:
        connection.close()


def test_uploads_of_builds_that_have_failed_do_not_run_into_their_timeout(lab):
    def post(query, body=None):
        connection = UnixHTTP(lab.sock(1), 60)
        connection.request("POST", "/build?version=2&" + query, body)
        return connection

    def response(connection):
        try:
            r = connection.getresponse()
            return r.status, r.read().decode()
        finally:
            connection.close()

    uploads = [post("buildid=upload-request:early", b"context")]
    for name in ("early", "late", "later"):
        _, text = response(post(f"remote=upload-request&platform=windows/amd64&buildid={name}"))
        assert "windows/amd64 is not supported" in text
    uploads += [post(f"buildid=upload-request:{name}", b"context") for name in ("late", "later", "unknown")]
    assert [response(upload)[0] for upload in uploads] == [200, 200, 200, 404]


def test_large_context_in_the_body_of_a_buildkit_request(lab):
    files = {"Dockerfile": "FROM busybox:1\nCOPY large /\n", "large": "x" * (8 << 20)}
    assert sh(lab, build(lab, files, version=2), "wc -c < /large").strip() == str(8 << 20)


def test_run_steps_join_a_named_network(lab):
    lab.docker("network", "create", "backend")
    lab.docker("run", "-d", "--name", "db", "--network", "backend", "busybox:1", "sh", "-c",
               "echo served > /www/a; exec httpd -f -h /www")
    try:
        text = "FROM busybox:1\nRUN for i in $(seq 100); do wget -q http://db/a && break; sleep 0.1; done\n"
        assert sh(lab, build(lab, text, networkmode="backend"), "cat /a") == "served\n"
        assert "network absent not found" in text_of(post(lab, text, networkmode="absent"))
    finally:
        lab.docker("rm", "-f", "db")


def test_classic_output_is_that_of_dockerd(lab):
    text = "ARG BASE=busybox:1\nFROM $BASE AS one\nENV A=1\nFROM one\nRUN echo bad >&2\n"
    began = time.time()
    lines = post(lab, text, nocache=1, t="said", labels={"a": "b"}, buildargs={"UNUSED": "1", "http_proxy": "p"})
    said = "".join(line.get("stream") or f"aux {line['aux']['ID'][7:19]}\n" for line in lines)
    ids = list(dict.fromkeys(re.findall(r"\b[0-9a-f]{12}\b", said)))
    assert re.sub(r"\b[0-9a-f]{12}\b", lambda m: f"#{ids.index(m[0])}", said).splitlines() == [
        "Step 1/6 : ARG BASE=busybox:1", "Step 2/6 : FROM $BASE AS one", " ---> #0", "Step 3/6 : ENV A=1", " ---> #1",
        "aux #1", "Step 4/6 : FROM one", " ---> #1", "Step 5/6 : RUN echo bad >&2", " ---> Running in #2",
        "\x1b[91mbad", "\x1b[0mRemoving intermediate container #2", " ---> #3", "Step 6/6 : LABEL a=b", " ---> #4",
        "[Warning] One or more build-args [UNUSED] were not consumed", "aux #4", "Successfully built #4",
        "Successfully tagged said:latest"]
    assert sh(lab, ids[1], "echo $A") == "1\n"
    events = call(lab, "GET", f"/events?since={began}&until={time.time()}")
    assert [e["Actor"]["ID"][7:19] for e in events if (e["Type"], e["Action"]) == ("image", "create")] == [ids[4]]


def test_quiet_build_shows_its_output_only_if_it_fails(lab):
    assert text_of(post(lab, "FROM busybox:1\nRUN echo loud\n", q=1, nocache=1)).startswith("sha256:")
    assert "\nloud\n" in text_of(post(lab, "FROM busybox:1\nRUN echo loud; false\n", q=1, forcerm=1))


@pytest.mark.parametrize("query, kept", [({}, ["Exited (3)"]), ({"rm": 0}, ["Exited (3)", "Exited (0)"]),
                                         ({"rm": 0, "forcerm": 1}, [])])
def test_intermediate_containers_remain_as_rm_and_forcerm_say(lab, query, kept):
    lab.docker("container", "prune", "-f")
    post(lab, "FROM busybox:1\nRUN echo one >> /log\nRUN echo two >> /log; exit 3\n", nocache=1, **query)
    wait_for("the others to go", lambda: len(lab.api("GET", "/containers/json?all=1")) == len(kept))
    left = lab.api("GET", "/containers/json?all=1")
    assert sorted((c["Status"][:10] for c in left), reverse=True) == kept
    for container in left:
        failed = "(3)" in container["Status"]
        assert lab.docker("start", "-a", container["Id"], check=False).returncode == (3 if failed else 0)
        image = lab.docker("commit", container["Id"]).stdout.strip()
        assert sh(lab, image, "cat /log").split() == (["one", "two", "two"] if failed else ["one", "one"])
        lab.docker("rm", container["Id"])


@pytest.mark.parametrize("version", [1, 2])
def test_squash_leaves_one_new_layer(lab, version):
    image = build(lab, "FROM busybox:1\nRUN touch /a\nRUN mv /a /b\n", squash=1, version=version)
    assert len(inspect(lab, image)["RootFS"]["Layers"]) == 2 and sh(lab, image, "ls /a /b 2>&-; true") == "/b\n"


def test_ignored_dockerfile_is_not_copied(lab):
    files = {"d/F": "FROM busybox:1\nCOPY . /x\n", ".dockerignore": "d/F\n.dockerignore\n", "a": ""}
    assert sh(lab, build(lab, files, dockerfile="d/F"), "find /x -type f") == "/x/a\n"


def test_builders_differ_in_workdir_owner_mount_points_and_empty_wildcards(lab):
    """The builds share one cache, so each difference must also be one of the cache key."""
    workdir = "FROM busybox:1\nUSER 1000\nWORKDIR /home/app\n"
    mounts = "FROM busybox:1\nRUN --mount=type=tmpfs,target=/t/u true\n"
    for version, owner, left in (1, "0:0", "/t\n"), (2, "1000:1000", ""):
        assert sh(lab, build(lab, workdir, version=version), "stat -c %u:%g .. .").split() == [owner, owner]
        assert sh(lab, build(lab, mounts, version=version), "ls -d /t 2>&-; true") == left
    assert sh(lab, build(lab, "FROM busybox:1\nUSER nobody\nWORKDIR /w\nUSER 0\n", version=2), "stat -c %u .") == "0\n"
    build(lab, "FROM busybox:1\nCOPY absent* /x/\n", version=2)
    assert "no source files were specified" in text_of(post(lab, "FROM busybox:1\nCOPY absent* /x/\n"))


def test_missing_workdir_of_the_base_is_created(lab):
    container = lab.docker("create", "busybox:1").stdout.strip()
    lab.docker("commit", "-c", "WORKDIR /absent\nENV A=1", container, "nowhere:1")
    lab.docker("rm", container)
    for step in ("ENV B=2", "RUN true"):
        text = f"FROM nowhere:1 AS a\n{step}\nFROM busybox:1\nCOPY --from=a /absent /found\n"
        assert sh(lab, build(lab, text), "ls -d /found") == "/found\n"


def test_wildcard_needs_no_descriptor_per_file(lab):
    pid = lab.pid("swarmd", 1)
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    files = {f"pages/{i}{end}": "" for i in range(300) for end in (".html", ".d/" + str(i))}
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (len(os.listdir(f"/proc/{pid}/fd")) + 200, limits[1]))
    try:
        image = build(lab, {**files, "Dockerfile": "FROM busybox:1\nCOPY --exclude=7 pages/* /site/\n"})
    finally:
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
    assert sh(lab, image, "ls /site | wc -l").strip() == "599"


def test_chown_does_not_read_a_device_at_etc_passwd(lab):
    """The device is /dev/zero."""
    text = "FROM busybox:1\nRUN rm /etc/passwd && mknod /etc/passwd c 1 5\nCOPY --chown={} Dockerfile /\n"
    build(lab, text.format(7))
    assert "unable to find user root" in text_of(post(lab, text.format("root")))


def test_build_cache_outlives_the_image(lab):
    text = f"FROM busybox:1\nRUN cat {UUID} > /outlives\n"
    image = build(lab, text, version=2, t="outlives")
    made = sh(lab, image, "cat /outlives")
    lab.docker("rmi", "outlives")
    assert image not in lab.docker("images", "-aq", "--no-trunc").stdout
    assert sh(lab, build(lab, text, version=2), "cat /outlives") == made


@pytest.mark.parametrize("way", ["classic", "version 2", "swarm", "buildx"])
def test_cache_from_reuses_the_unchanged_layers_of_an_image(lab, swarm, registry, request, way):
    name = f"{registry.name}/cached:1"

    def made(last, tag, source=None):
        files = {"Dockerfile": f"FROM busybox:1\nENV A=1\nWORKDIR /w\nRUN cat {UUID} > a\nCOPY first .\n"
                               f"RUN cat {UUID} > b\nCOPY last .\nRUN cat {UUID} > c\n", "first": "1", "last": last}
        swarm.write(files)
        if way in ("swarm", "buildx"):
            client = request.getfixturevalue(way)
            client("build", "-t", tag, *(("--cache-from", source) if source else ("--cache-to", "type=inline")), ".")
        else:
            inline = {"BUILDKIT_INLINE_CACHE": "1"} if way == "version 2" and not source else {}
            build(lab, files, t=tag, version=1 if way == "classic" else 2, buildargs=inline,
                  cachefrom=[f"{registry.name}/absent", source] if source else [])
        return sh(lab, tag, "cat a b c").split()

    old = made("old", name)
    lab.docker("push", name)
    lab.docker("rmi", name)
    lab.docker("builder", "prune", "-af")
    if way == "classic":  # the classic builder uses only local images
        lab.docker("pull", name)
    new = made("new", "cached:new", name)
    lab.docker("rmi", name, "cached:new")
    lab.docker("builder", "prune", "-af")
    assert new[:2] == old[:2] and new[2] != old[2]


def test_cache_source_that_cannot_be_used_is_named(swarm, buildx, tmp_path):
    swarm.write({"Dockerfile": f"FROM busybox:1\nRUN : {tmp_path}\n"})
    said = buildx("build", "--cache-from", "busybox:1", ".").stderr
    assert "--cache-from busybox:1 is not used: it was not built by swarmd" in said


def test_cache_mount_namespaces_are_separate(lab):
    text = "FROM busybox:1\nRUN --mount=type=cache,target=/c echo x >> /c/n && cp /c/n /n\n"
    counts = [sh(lab, build(lab, text, version=2, nocache=1, buildargs={"BUILDKIT_CACHE_MOUNT_NS": space}), "cat /n")
              for space in "aba"]
    assert counts == ["x\n", "x\n", "x\nx\n"]


def test_source_date_epoch_makes_a_build_reproducible(lab, swarm, buildx):
    swarm.write({"Dockerfile": "FROM busybox:1\nWORKDIR /w\nCOPY a .\n"
                               f"RUN touch {150 * 'n'}; touch -t 200109090146 old\nENV A=1\n", "a": "a\n"})
    ids = {client(*words, "-q", "--no-cache", "-o", "type=image,rewrite-timestamp=true", ".",
                  SOURCE_DATE_EPOCH=str(EPOCH)).stdout.strip()
           for client, words in ((buildx, ["build"]), (swarm, ["buildx", "build"]))}
    image, = ids
    assert inspect(lab, image)["Created"] == EPOCH_TEXT
    assert {entry["Created"] for entry in lab.api("GET", f"/images/{image}/history")[:4]} == {EPOCH}
    assert sh(lab, image, "stat -c %Y a n* old").split() == [str(EPOCH), str(EPOCH), "999999960"]
    plain = build(lab, f"ARG SOURCE_DATE_EPOCH={EPOCH}\nFROM busybox:1\nRUN touch /new\n", version=2)
    assert inspect(lab, plain)["Created"] == EPOCH_TEXT and int(sh(lab, plain, "stat -c %Y /new")) > EPOCH


@pytest.mark.parametrize("version", [1, 2])
def test_cross_build_pulls_its_base_without_moving_the_tag(lab, registry, version):
    here = lab.api("GET", "/version")["Arch"]
    base, tools = f"{registry.name}/base:{version}", f"{registry.name}/tools"

    def publish(word):
        images = [registry.image("base", None, {"arch": f"{arch} {word}".encode()}, architecture=arch)
                  for arch in (here, "riscv64")]
        registry.manifest("base", str(version), {"schemaVersion": 2, "mediaType": LIST, "manifests": images}, LIST)

    def said(**query):
        text = (f"FROM {base} AS base\nFROM --platform=$BUILDPLATFORM {tools}\nARG TARGETPLATFORM BUILDARCH\n"
                "COPY --from=base /arch /\nRUN echo \" $TARGETPLATFORM $BUILDARCH\" >> /arch\n")
        return sh(lab, build(lab, text, version=version, **query), "cat /arch").split()

    lab.docker("tag", "busybox:1", tools)  # so that pull=1 finds it in the test's registry
    lab.docker("push", tools)
    publish("old")
    assert said() == [here, "old", f"linux/{here}", here]
    publish("new")
    assert said(platform="linux/riscv64") == ["riscv64", "new", "linux/riscv64", here]
    assert inspect(lab, base)["Architecture"] == here and said()[1] == "old" and said(pull=1)[1] == "new"
    for start in (base, "scratch"):
        image = build(lab, f"FROM {start}\nCOPY Dockerfile /\n", version=version, platform="linux/riscv64")
        assert inspect(lab, image)["Architecture"] == "riscv64"


def test_prune_stops_at_its_limits(lab, buildx):
    def prune(**query):
        lab.api("POST", "/build/prune?" + urllib.parse.urlencode({k.replace("_", "-"): v for k, v in query.items()}))
        return left()

    def left():
        records = lab.api("GET", "/system/df?type=build-cache")["BuildCache"]
        return "".join(sorted(r["Description"][-1] for r in records if "bs=1M" in r["Description"]))

    prune(all=1)  # each of these steps takes 2 MiB: 1 in its archive, and 1 unpacked
    for name in "abcdef":
        build(lab, f"FROM busybox:1\nRUN dd if=/dev/zero bs=1M count=1 of=/{name}\n", version=2,
              **({"t": "shared"} if name == "f" else {"outputs": [{"Type": "cacheonly"}]}))
    assert prune(min_free_space=1) == prune(filters='{"label":["a"]}') == "abcdef"
    assert prune(filters='{"inuse":["true"]}') == prune(filters='{"unused-for":["1h"]}') == "abcdef"
    assert prune(filters='{"unused-for":["0s","1h"]}') == prune(filters='{"until":["2017-01-04"]}') == "abcdef"
    assert prune(max_used_space=9 << 20, filters='{"until":["0"]}') == "bcdef"
    assert prune(max_used_space=1, reserved_space=7 << 20) == "cdef"
    assert prune(min_free_space=1 << 60, keep_storage=5 << 20) == "def"
    buildx("prune", "-f", "--max-used-space", str(3 << 20))
    assert left() == "ef"
    assert prune(all=1, filters='{"private":["true"]}') == prune() == "f" and prune(all=1) == ""
    with pytest.raises(ApiError, match="filter parent"):
        prune(filters='{"parent":["a"]}')
