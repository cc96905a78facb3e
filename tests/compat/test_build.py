# SPDX-License-Identifier: Apache-2.0
"""The Docker CLI builds images from Dockerfiles with the classic builder."""
import json
import os
import subprocess
import tarfile

import pytest

from helpers.cli import SWARM, swarm
from helpers.lab import ApiError, make_lab, wait_for
from helpers.third_party import find_version2

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

STAGES = """\
# syntax=docker/dockerfile:1
ARG BASE=nothing
FROM ${BASE} AS tools
ARG WORD=unset
WORKDIR /work
COPY --chown=1000:100 *.txt in/
ADD packed.tgz /unpacked
RUN <<EOF
set -e
echo "$WORD $(pwd)" > said
stat -c '%u:%g %a' in/a.txt > owner
ls in > names
EOF
RUN true
RUN true
FROM tools AS unused
RUN exit 9
FROM busybox:1
ENV A=1 B="two words"
ENV C=$A$B
LABEL of=test
COPY --from=tools /work /work/
COPY --from=tools /unpacked/inner.txt .
COPY <<SCRIPT /start
#!/bin/sh
echo "$A from the file, \\$C from the container"
cat /work/said /work/owner /work/names /inner.txt
SCRIPT
RUN --mount=type=bind,target=/context cp /context/a.txt /copied && chmod 755 /start
EXPOSE 80 53/udp
VOLUME /data
HEALTHCHECK --interval=5s CMD test -e /copied
STOPSIGNAL SIGINT
USER 1000
CMD ["/start"]
"""


@pytest.fixture(scope="module")
def lab():
    with pytest.MonkeyPatch.context() as env:
        env.setenv("SWARMD_BUILD_CACHE", "30m")
        lab = make_lab("dockerfiles", 1, join=False)
    yield lab
    lab.down()


@pytest.fixture(autouse=True)
def classic(monkeypatch):
    monkeypatch.setenv("DOCKER_BUILDKIT", "0")


@pytest.fixture
def context(tmp_path):
    (tmp_path / "a.txt").write_text("a\n")
    (tmp_path / "b.txt").write_text("b\n")
    (tmp_path / "inner.txt").write_text("unpacked\n")
    with tarfile.open(tmp_path / "packed.tgz", "w:gz") as tar:
        tar.add(tmp_path / "inner.txt", "inner.txt")
    (tmp_path / ".dockerignore").write_text("inner.txt\n")
    return tmp_path


def build(lab, context, dockerfile, *args, check=True):
    (context / "Dockerfile").write_text(dockerfile)
    return lab.docker("build", "--force-rm", *args, str(context), check=check)


def test_multi_stage_build_produces_the_right_files_and_config(lab, context):
    args = ("-t", "built:1", "-t", "built:also", "--build-arg", "BASE=busybox:1", "--build-arg", "WORD=hello",
            "--label", "more=yes")
    out = build(lab, context, STAGES, *args).stdout
    assert "exit 9" not in out and "Successfully tagged built:also" in out
    assert lab.docker("run", "--rm", "built:1").stdout.splitlines() == [
        "1 from the file, 1two words from the container", "hello /work", "1000:100 644", "a.txt", "b.txt", "unpacked"]
    image = json.loads(lab.docker("image", "inspect", "built:1").stdout)[0]
    config = image["Config"]
    assert config["Env"] == ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "A=1",
                             "B=two words", "C=1two words"]
    assert config["Labels"] == {"of": "test", "more": "yes"}
    assert set(config["ExposedPorts"]) == {"80/tcp", "53/udp"} and list(config["Volumes"]) == ["/data"]
    assert config["Healthcheck"] == {"Test": ["CMD-SHELL", "test -e /copied"], "Interval": 5000000000}
    assert (config["StopSignal"], config["User"], config["Cmd"]) == ("SIGINT", "1000", ["/start"])
    again = build(lab, context, STAGES, "-q", *args)
    assert again.stdout.strip() == image["Id"]
    fresh = build(lab, context, STAGES, "--no-cache", "-q", *args)
    assert fresh.stdout.strip() != image["Id"]


def test_changed_file_invalidates_the_cache_from_its_step_on(lab, context):
    uuid = "/proc/sys/kernel/random/uuid"
    text = f"FROM busybox:1\nRUN cat {uuid} > /first\nCOPY a.txt /\nCOPY names /names\nRUN cat {uuid} > /second\n"
    (context / "names").mkdir()
    (context / "names/\u00e4.txt").write_text("a tar has its name in a header of its own\n")

    def made():
        ident = build(lab, context, text, "-q").stdout.strip()
        return lab.docker("run", "--rm", ident, "cat", "/first", "/second").stdout.split()
    first = made()
    os.utime(context / "a.txt", (1, 1))  # changes only the timestamps
    assert made() == first
    (context / "a.txt").write_text("other\n")
    second = made()
    assert second[0] == first[0] and second[1] != first[1]


def test_changed_bind_mount_source_invalidates_the_run_step(lab, context):
    text = "FROM busybox:1\nRUN --mount=type=bind,source=a.txt,target=/in cat /in /proc/sys/kernel/random/uuid > /out\n"

    def made():
        ident = build(lab, context, text, "-q").stdout.strip()
        return lab.docker("run", "--rm", ident, "cat", "/out").stdout.split()
    first = made()
    (context / "b.txt").write_text("not mounted\n")
    assert made() == first
    (context / "a.txt").write_text("other\n")
    assert made()[0] == "other"


def test_cache_distinguishes_shell_form_from_exec_form(lab, context):
    def command(text):
        ident = build(lab, context, f"FROM busybox:1\nCMD {text}\n", "-q").stdout.strip()
        return json.loads(lab.docker("image", "inspect", ident).stdout)[0]["Config"]["Cmd"]
    assert command('["echo hi"]') == ["echo hi"]
    assert command("echo hi") == ["/bin/sh", "-c", "echo hi"]


def test_quiet_build_prints_only_the_image_id(lab, context):
    out = build(lab, context, "FROM busybox:1\nRUN echo loud\n", "--no-cache", "-q").stdout
    assert out.startswith("sha256:") and len(out.splitlines()) == 1


def test_untagged_result_is_kept_until_image_prune(lab, context):
    made = build(lab, context, "FROM busybox:1\nRUN echo nameless > /x\n", "-q").stdout.strip()
    lab.docker("builder", "prune", "-af")
    listed = lab.docker("images", "-q", "--no-trunc", "--filter", "dangling=true").stdout.split()
    assert made in listed
    lab.docker("image", "prune", "-f")
    assert made not in lab.docker("images", "-aq", "--no-trunc").stdout.split()


def test_failed_builds_report_the_cause_and_leave_no_files(lab, context):
    failed = build(lab, context, "FROM busybox:1\nRUN echo before; exit 7\n", check=False)
    assert failed.returncode == 7 and "before" in failed.stdout
    assert "The command '/bin/sh -c echo before; exit 7' returned a non-zero code: 7" in failed.stderr
    for text, why in {
        "FROM busybox:1\nRUM x\n": "dockerfile parse error line 2: unknown instruction: RUM",
        "FROM busybox:1\nCOPY nothing /\n": "COPY failed: file not found in build context or excluded by "
                                            ".dockerignore: stat nothing: file does not exist",
        "FROM busybox:1\nCOPY a.txt b.txt /x\n": "the destination must be a directory and end with a /",
        "FROM absent:1\n": "absent",
    }.items():
        failed = build(lab, context, text, check=False)
        assert failed.returncode == 1 and why in failed.stderr, failed.stderr
    folder = os.path.join(lab.api("GET", "/info")["DockerRootDir"], "build/work")
    wait_for("an empty folder", lambda: not os.path.exists(folder) or not os.listdir(folder))


def test_client_disconnect_cancels_the_build(lab, context):
    (context / "Dockerfile").write_text("FROM busybox:1\nRUN echo begun; sleep 12345\n")
    with subprocess.Popen(["docker", "build", str(context)], stdout=subprocess.PIPE, text=True,
                          env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1))) as client:
        assert any("begun" in line for line in client.stdout)
        client.terminate()
    wait_for("its end", lambda: subprocess.run(["pgrep", "-f", "^sleep 12345$"], check=False).returncode == 1)


def test_onbuild_triggers_run_in_the_child_image(lab, context):
    build(lab, context, "FROM busybox:1\nONBUILD COPY a.txt /taken\nONBUILD RUN cat /taken > /read\n", "-t", "base:on")
    out = build(lab, context, "FROM base:on\nCMD cat /read\n", "-t", "on:1").stdout
    assert "# Executing 2 build triggers" in out
    assert lab.docker("run", "--rm", "on:1").stdout == "a\n"


def test_stage_referenced_only_by_an_onbuild_trigger_is_built(lab, context):
    build(lab, context, "FROM busybox:1\nONBUILD COPY --from=tool /made /taken\n", "-t", "base:from")
    build(lab, context, "FROM busybox:1 AS tool\nRUN echo tool > /made\nFROM base:from\nCMD cat /taken\n", "-t", "on:2")
    assert lab.docker("run", "--rm", "on:2").stdout == "tool\n"


def test_run_mounts_honour_owner_mode_and_size(lab, context):
    cache = "--mount=type=cache,target=/cache,id=owned,uid=1000,gid=100,mode=0700"
    build(lab, context, f"FROM busybox:1\nRUN {cache} --mount=type=tmpfs,target=/ram,size=3m "
                        "stat -c '%u:%g %a' /cache > /said; df -k /ram | tail -1 >> /said\n",
          "--no-cache", "-t", "mounts:1")
    owner, ram = lab.docker("run", "--rm", "mounts:1", "cat", "/said").stdout.splitlines()
    assert owner == "1000:100 700" and ram.split()[1] == "3072"


def test_builder_prune_removes_intermediate_images(lab, context):
    build(lab, context, "FROM busybox:1\nRUN echo x > /x\nRUN echo y > /y\n", "-t", "kept:1")
    assert "<none>" not in lab.docker("images").stdout and "<none>" in lab.docker("images", "-a").stdout
    lab.docker("builder", "prune", "-af")
    assert "<none>" not in lab.docker("images", "-a").stdout
    assert lab.docker("run", "--rm", "kept:1", "cat", "/x", "/y").stdout == "x\ny\n"


def test_independent_stages_are_built_concurrently(lab, context):
    """Stages a and b each wait for a file from the other. Stages c and d are identical and must share results."""
    meet = ("RUN --mount=type=cache,target=/c,id=meeting touch /c/{} && "
            "for i in $(seq 300); do [ -e /c/{} ] && exit 0; sleep 0.1; done; exit 1\n")
    same = "FROM busybox:1 AS {}\nRUN cat /proc/sys/kernel/random/uuid > /one\nRUN cat /one - < /one > /two\n"
    text = ("FROM busybox:1 AS a\n" + meet.format("a", "b") + "FROM busybox:1 AS b\n" + meet.format("b", "a")
            + same.format("c") + same.format("d") + "FROM busybox:1\nCOPY --from=a /etc/passwd /a\n"
            "COPY --from=b /etc/passwd /b\nCOPY --from=c /one /two /c/\nCOPY --from=d /one /two /d/\n")

    def by_buildkit():  # Debian's CLI has a built-in BuildKit client
        (context / "Dockerfile").write_text(text)
        r = subprocess.run([find_version2(), "build", "-t", "side:1", str(context)], timeout=60, capture_output=True,
                           env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1), DOCKER_BUILDKIT="1"), check=False)
        assert r.returncode == 0, r.stderr
        return lab.docker("image", "inspect", "-f", "{{.Id}}", "side:1").stdout.strip()
    ident = by_buildkit()
    assert lab.docker("run", "--rm", "side:1", "cmp", "/c/one", "/d/one").stdout == ""
    assert lab.docker("run", "--rm", "side:1", "cmp", "/c/two", "/d/two").stdout == ""
    assert by_buildkit() == ident
    classic = build(lab, context, text, "-q").stdout.strip()
    assert lab.api("GET", f"/images/{classic}/json")["RootFS"] == lab.api("GET", f"/images/{ident}/json")["RootFS"]


def kept(lab):
    return lab.api("GET", "/system/df?type=build-cache")["BuildCache"]


def test_build_cache_evicts_least_recently_used_entries(lab, context):
    def write(name):
        text = (f"FROM busybox:1 AS big\nRUN dd if=/dev/zero of=/{name} bs=1M count=6\n"
                f"RUN echo {name}; cat /proc/sys/kernel/random/uuid > /small\n"
                "FROM busybox:1\nCOPY --from=big /small /\n")
        return build(lab, context, text, "-q").stdout.strip()
    first, second = write("one"), write("two")
    wait_for("its use", lambda: sum("echo two" in r["Description"] for r in kept(lab)) == 1)
    assert write("one") == first  # a cache hit, so "two" is now the least recently used
    write("three")
    wait_for("room", lambda: sum(r["Size"] for r in kept(lab)) < 30 << 20)
    assert write("one") == first
    assert write("two") != second


def test_disk_usage_counts_both_copies_of_a_layer(lab, context):
    def counted():
        df = lab.api("GET", "/system/df")
        return df["LayersSize"], sum(r["Size"] for r in df["BuildCache"] if not r["Shared"])

    def on_disk():
        root = lab.api("GET", "/info")["DockerRootDir"]
        return int(lab.run("exec", 1, "--", "du", "-sb", f"{root}/image", check=False).split()[-2])
    lab.docker("builder", "prune", "-af")
    images, cache = counted()
    text = (f"FROM busybox:1 AS tools\nRUN head -c {2 << 20} /dev/urandom >/tool; touch /small\n"
            f"FROM busybox:1\nCOPY --from=tools /small /\nRUN head -c {3 << 20} /dev/urandom >/large\n")
    build(lab, context, text, "-t", "counted:1")
    assert (counted()[0] - images) >> 20 == 6 and (counted()[1] - cache) >> 20 == 4
    wait_for("the removal of the pruned layers", lambda: abs(on_disk() - sum(counted())) < 2 << 20)


def test_private_and_locked_cache_mounts_are_not_shared(lab, context):
    """Runs two builds at once. Each waits briefly for the other's file and must not see it."""
    def both(sharing):
        mount = f"--mount=type=cache,id=both-{sharing},target=/c,sharing={sharing}"
        script = "touch /c/$1; for i in 1 2 3 4 5 6 7 8; do [ -e /c/a ] && [ -e /c/b ] && break; sleep 0.1; done; ls /c"
        out = []
        for one in "ab":
            folder = context / f"{sharing}-{one}"
            folder.mkdir()
            (folder / "Dockerfile").write_text(f"FROM busybox:1\nRUN {mount} set -- {one}; {script}; rm /c/{one}\n")
            out.append(subprocess.Popen(["docker", "build", "--no-cache", str(folder)], stdout=subprocess.PIPE,
                                        stderr=subprocess.DEVNULL, text=True,
                                        env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1))))
        return [[line for line in p.communicate(timeout=60)[0].splitlines() if line in ("a", "b")] for p in out]
    assert both("private") == [["a"], ["b"]] == both("locked")


def test_build_options_apply_to_run_steps(lab, context):
    limits = "/sys/fs/cgroup/memory/memory.limit_in_bytes /sys/fs/cgroup/memory.max"
    text = ("FROM busybox:1 AS first\nRUN ls /sys/class/net; grep printer /etc/hosts; df -k /dev/shm | tail -1; "
            f"cat {limits} 2>/dev/null; true\nFROM first\nRUN exit 1\n")
    out = build(lab, context, text, "--target", "first", "--network", "none", "--add-host", "printer:10.9.8.7",
                "--memory", "64m", "--shm-size", "1m").stdout.splitlines()
    assert "eth0" not in out and "10.9.8.7\tprinter" in out and "67108864" in out
    assert ["shm", "1024"] in [line.split()[:2] for line in out]


@pytest.mark.parametrize("version, text", [(1, "non-zero code: 137"), (2, "exit code: 137")])
def test_oom_kill_of_a_run_step_is_named(lab, context, version, text):
    def failure(command):
        (context / "Dockerfile").write_text(f"FROM busybox:1\nRUN {command}\n")
        return swarm(lab, "build", "--memory", "16m", "--memory-swap", "16m", str(context), fails=True,
                     env={"DOCKER_BUILDKIT": str(version - 1)}).stderr
    assert f"{text} (out of memory)" in failure("dd if=/dev/zero of=/dev/null bs=64M count=1; exit")
    assert "out of memory" not in failure("exit 137")


def test_bind_cache_and_tmpfs_mounts_of_run_steps(lab, context):
    text = """\
FROM busybox:1
RUN --mount=target=/c,rw touch /c/new && cat /c/a.txt
RUN --mount=target=/c test ! -e /c/new && ! touch /c/other
RUN --mount=type=cache,id=k,target=/k echo x >> /k/list
RUN --mount=type=cache,id=k,target=/other wc -l < /other/list > /count
RUN --mount=type=tmpfs,target=/t,size=1m df -k /t | tail -1 | tr -s ' ' | cut -d ' ' -f 2 > /size; ls -A /k /t
"""
    count = ("run", "--rm", "mounts:1", "cat", "/count", "/size")
    build(lab, context, text, "-t", "mounts:1")
    assert lab.docker(*count).stdout.split() == ["1", "1024"]
    build(lab, context, text, "-t", "mounts:1", "--no-cache")
    assert lab.docker(*count).stdout.split() == ["2", "1024"]
    lab.docker("builder", "prune", "-af")
    build(lab, context, text, "-t", "mounts:1")
    assert lab.docker(*count).stdout.split() == ["1", "1024"]


def test_copy_follows_chained_symlinks(lab, context):
    (context / "releases/1").mkdir(parents=True)
    (context / "releases/shared").write_text("shared\n")
    (context / "releases/1/conf").symlink_to("../shared")
    (context / "current").symlink_to("releases/1")
    build(lab, context, "FROM busybox:1\nCOPY current/conf /conf\n", "-t", "links:1")
    assert lab.docker("run", "--rm", "links:1", "cat", "/conf").stdout == "shared\n"


def test_build_without_a_context_fails(lab):
    with pytest.raises(ApiError):
        lab.api("POST", "/build")


def test_variable_expansion_has_a_size_limit(lab, context):
    text = "FROM busybox:1\nENV A=" + 1000 * "a" + "\n" + "".join(f"ENV A{i}={50 * '$A'}\n" for i in range(100))
    failed = build(lab, context, text, check=False)
    assert "exceed 1024 KB after variable expansion" in failed.stderr


def test_swarm_build_fails_on_an_unreadable_context_file(lab, context):
    """Drops the capabilities that let root read other users' files."""
    (context / "Dockerfile").write_text("FROM busybox:1\n")
    os.chown(context / "b.txt", 1000, 1000)
    os.chmod(context / "b.txt", 0o600)
    as_other = ["setpriv", "--bounding-set=-dac_override,-dac_read_search", "--inh-caps=-all"]
    failed = subprocess.run([*as_other, SWARM, "build", str(context)], timeout=60, capture_output=True, text=True,
                            env=dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1)), check=False)
    assert failed.returncode == 1 and "b.txt: Permission denied" in failed.stderr, failed.stderr


def test_swarm_build_sends_the_same_context_as_docker(lab, context):
    (context / "kept").mkdir()
    (context / "kept/c.md").write_text("c\n")
    (context / ".dockerignore").write_bytes(b"\xef\xbb\xbf*.txt\r\n**/*.md\r\n!kept/*.md\r\n")
    first = build(lab, context, "FROM busybox:1\nCOPY . /x/\nRUN cd /x; find | sort > /names\n", "-q").stdout
    env = dict(os.environ, DOCKER_HOST="unix://" + lab.sock(1))
    ours = subprocess.run([SWARM, "build", "-q", "-f", str(context / "Dockerfile"), str(context)], env=env, timeout=60,
                          capture_output=True, text=True, check=True).stdout
    assert ours == first
    assert lab.docker("run", "--rm", ours.strip(), "cat", "/names").stdout.split() == [
        ".", "./.dockerignore", "./Dockerfile", "./kept", "./kept/c.md", "./packed.tgz"]
    failed = subprocess.run([SWARM, "build", "-"], env=env, input="FROM busybox:1\nRUN exit 3\n", timeout=60,
                            capture_output=True, text=True, check=False)
    assert failed.returncode == 3 and "returned a non-zero code: 3" in failed.stderr
