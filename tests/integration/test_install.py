# SPDX-License-Identifier: Apache-2.0
"""What "cmake --install" and the Debian package put where. Nothing is installed on this machine."""
import glob
import gzip
import json
import os
import pathlib
import re
import shutil
import stat
import subprocess

import pytest

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.path.dirname(os.environ.get("SWARM_BIN", os.path.join(TOP, "build/bin")).rstrip("/"))
PROGRAMS = ["swarm", "swarmd", "swarm-manager", "swarm-netd", "swarm-shim", "swarm-unpack",
            "swarm-logger", "swarm-registry", "swarm-tls", "swarm-acme", "swarm-socket", "swarm-snapshot",
            "swarm-htpasswd"]
GROUPS = ["address", "alert", "builder", "cert", "compose", "config", "container", "context", "https", "image",
          "network", "node", "plugin", "route", "secret", "service", "snapshot", "stack", "system", "volume"]
MANUAL = ["visualizer.png", *glob.glob("**/*.md", root_dir=os.path.join(TOP, "deploy/docs"), recursive=True)]
FILES = {
    "lib/systemd/system/swarm-node.service": 0o644,
    "lib/systemd/system/swarmd.service": 0o644,
    "lib/systemd/system/docker.service.d/swarmd.conf": 0o644,
    "lib/swarm/docker-ssh": 0o755,
    "lib/sysusers.d/swarm.conf": 0o644,
    "lib/tmpfiles.d/swarm.conf": 0o644,
    "share/doc/swarmd/README.md": 0o644,
    "share/doc/swarmd/LICENSE": 0o644,
    **{f"share/doc/swarmd/docs/{name}": 0o644 for name in MANUAL},
    **{f"bin/{p}": 0o755 for p in PROGRAMS},
    "share/bash-completion/completions/swarm": 0o644,
    "share/fish/vendor_completions.d/swarm.fish": 0o644,
    "share/zsh/site-functions/_swarm": 0o644,
    "share/man/man1/swarm.1": 0o644,
    "share/man/man5/swarmd.conf.5": 0o644,
    **{f"share/man/man8/{p}.8": 0o644 for p in PROGRAMS[1:]},
    **{f"share/man/man1/swarm-{g}.1": 0o644 for g in GROUPS},
}


def run(*args, **kw):
    r = subprocess.run(args, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300, **kw)
    assert r.returncode == 0, r.stdout
    return r.stdout


def contents(root):
    """Maps the path of each file below root to its mode."""
    found = {}
    for folder, _, names in os.walk(root):
        for name in names:
            path = os.path.join(folder, name)
            found[os.path.relpath(path, root)] = stat.S_IMODE(os.lstat(path).st_mode)
    return found


def assert_links_work(docs):
    """Every link in the installed pages leads to an installed file, and every page leads to the manual."""
    for page in [*docs.glob("*.md*"), *docs.glob("docs/**/*.md")]:
        text = (gzip.decompress(page.read_bytes()) if page.suffix == ".gz" else page.read_bytes()).decode()
        targets = [page.parent / link for link in re.findall(r"\]\(([^)#:]+)[)#]", text)]
        assert [target for target in targets if not target.is_file()] == [], page
        assert page.parent != docs or docs / "docs/README.md" in targets, page


def test_install_into_a_folder(tmp_path):
    prefix = run("cmake", "-L", "-N", BUILD)
    prefix = re.search(r"CMAKE_INSTALL_PREFIX:PATH=(.*)", prefix).group(1).strip("/")
    run("cmake", "--install", BUILD, env=dict(os.environ, DESTDIR=str(tmp_path)))
    expected = {f"{prefix}/{p}": mode for p, mode in FILES.items()}
    expected["etc/swarm/swarmd.conf"] = expected["etc/needrestart/conf.d/swarmd.conf"] = 0o644
    assert contents(tmp_path) == expected
    unit = (tmp_path / prefix / "lib/systemd/system/swarmd.service").read_text()
    assert f"ExecStart=/{prefix}/bin/swarmd\n" in unit
    assert f" file:/{prefix}/share/doc/swarmd/docs/README.md\n" in unit
    assert_links_work(tmp_path / prefix / "share/doc/swarmd")
    out = run(str(tmp_path / prefix / "bin/swarmd"), "--config", str(tmp_path / "etc/swarm/swarmd.conf"), "--version")
    assert out.startswith("swarmd ")


def test_every_command_group_has_a_man_page():
    text = run(f"{BUILD}/bin/swarm", "--help")
    groups = re.search(r"^Management Commands:\n(.*?)\n\n", text, re.M | re.S).group(1)
    assert sorted(GROUPS + ["swarm"]) == [line.split()[0] for line in groups.splitlines()]


def test_the_options_file_names_real_options(tmp_path):
    """Every commented line, taken as it is, is accepted."""
    text = open(os.path.join(TOP, "deploy/systemd/swarmd.conf")).read()
    lines = re.findall(r"^# ([a-z-]+ = .*)$", text, re.M)
    assert len(lines) >= 4
    (tmp_path / "conf").write_text("\n".join(lines) + "\n")
    r = subprocess.run([f"{BUILD}/bin/swarmd", "--config", str(tmp_path / "conf"), "unexpected"],
                       capture_output=True, text=True, timeout=10)
    assert r.stderr.startswith('swarmd: unexpected argument "unexpected"')


UNITS = {
    "swarmd.service": ("Type=notify", "ExecReload=", "KillMode=process", "LimitNOFILE=", "Restart=always",
                       "Requires=swarm-node.service"),
    # An OOM kill in one container must not stop the others, and one container must not use up their task limit.
    "swarm-node.service": ("RemainAfterExit=yes", "ExecStop=/usr/bin/swarmd --stop-all", "Delegate=yes",
                           "OOMPolicy=continue", "TasksMax=infinity",
                           "After=drbd-graceful-shutdown.service drbd-graceful-disconnect.service "
                           "drbd-graceful-down.service"),
}


def test_the_units_are_valid(tmp_path):
    for name, needs in UNITS.items():
        unit = open(os.path.join(TOP, "deploy/systemd", name)).read()
        for need in needs:
            assert f"\n{need}" in unit
        # systemd-analyze verify requires the program to exist.
        (tmp_path / name).write_text(unit.replace("/usr/bin/swarmd", f"{BUILD}/bin/swarmd"))
    for name in UNITS:
        r = subprocess.run(["systemd-analyze", "verify", "--recursive-errors=no", "--man=no", str(tmp_path / name)],
                           capture_output=True, text=True, timeout=60)
        complaints = [line for line in r.stderr.splitlines() if name in line]
        assert not complaints, r.stderr


@pytest.fixture(scope="module")
def deb(tmp_path_factory):
    """Builds the package from the existing programs."""
    out = tmp_path_factory.mktemp("deb")
    path = run(f"{TOP}/deploy/package", "--build", BUILD, "--out", str(out)).splitlines()[-1]
    assert os.path.dirname(path) == str(out)
    run("dpkg-deb", "-R", path, str(out / "x"))
    return path, out / "x"


@pytest.fixture(scope="module")
def link(deb, tmp_path_factory):
    """The swarm-docker package, which links "docker" to "swarm"."""
    (path,) = pathlib.Path(deb[0]).parent.glob("swarm-docker_*_all.deb")
    out = tmp_path_factory.mktemp("link")
    run("dpkg-deb", "-R", str(path), str(out / "x"))
    return str(path), out / "x"


def test_docker_command_is_a_separate_package(deb, link):
    assert os.readlink(link[1] / "usr/bin/docker") == "swarm"
    pages = sorted((link[1] / "usr/share/man/man1").iterdir())
    assert len(pages) == len(GROUPS) + 1
    assert all((deb[1] / "usr/share/man/man1" / os.readlink(page)).exists() for page in pages)
    assert (link[1] / "usr/share/bash-completion/completions/docker").read_text().endswith(" docker\n")
    assert {"docker.io", "docker-ce-cli"} < set(field(link[0], "Conflicts").split(", "))
    assert field(link[0], "Depends") == f"swarmd (>= {field(deb[0], 'Version')})"


def test_substitute_for_docker_neither_replaces_nor_shadows_a_client(tmp_path):
    def call(program, *args):
        env = {"DPKG_ROOT": str(tmp_path), "PATH": f"{tmp_path}/usr/bin:{tmp_path}/later"}
        r = subprocess.run([program, *args], env=env, capture_output=True, text=True, timeout=10)
        return r.returncode, r.stdout

    def write_program(path):
        path.write_text(f'#!/bin/sh\necho {path.name} "$@"\n')
        path.chmod(0o755)

    script, target, later = f"{TOP}/deploy/systemd/docker-ssh", tmp_path / "usr/bin/docker", tmp_path / "later"
    target.parent.mkdir(parents=True)
    later.mkdir()
    for tool in "cat chmod cmp grep head ln mktemp rm".split():
        (later / tool).symlink_to(shutil.which(tool))
    write_program(later / "swarm")
    assert call(script, "install") == call(script, "install") == (0, "")
    assert os.listdir(target.parent) == ["docker"]
    assert call(target, "--host=x", "system", "dial-stdio") == (0, "swarm --host=x system dial-stdio\n")
    assert call(target, "system", "prune") == (127, "")
    write_program(later / "docker")
    assert call(target, "ps") == (0, "docker ps\n")
    assert call(script, "remove") == call(script, "install") == (0, "") and not target.exists()
    (later / "docker").unlink()
    target.touch()
    assert call(script, "install") == call(script, "remove") == (0, "") and target.read_text() == ""


def field(path, name):
    return run("dpkg-deb", "-f", path, name).strip()


def test_the_package_holds_what_is_installed(deb):
    path, x = deb
    found = contents(x)
    for name, mode in FILES.items():
        name = name.replace("site-functions", "vendor-completions")  # Debian's place for packages
        if name.startswith("share/man"):
            assert f"usr/{name}.gz" in found
        elif not name.endswith(("LICENSE", ".md")):
            assert found[f"usr/{name}"] == mode, name
    for name in ("changelog.gz", "copyright", "README.md.gz", *(f"docs/{page}" for page in MANUAL)):
        assert f"usr/share/doc/swarmd/{name}" in found
    assert_links_work(x / "usr/share/doc/swarmd")
    assert (x / "DEBIAN/conffiles").read_text() == "/etc/needrestart/conf.d/swarmd.conf\n/etc/swarm/swarmd.conf\n"
    unit = (x / "usr/lib/systemd/system/swarmd.service").read_text()
    assert "ExecStart=/usr/bin/swarmd\n" in unit, "the build's own prefix is another"


# The older of the versions in Ubuntu 22.04 and RHEL 9.0.
OLDEST_LIBRARIES = {
    "libarchive13": "3.5.3", "libc6": "2.34", "libcurl4": "7.76.1", "liblz4-1": "1.9.3", "libmicrohttpd12": "0.9.72",
    "libnettle8": "3.7.3", "libnghttp2-14": "1.43.0", "libnl-3-200": "3.5.0", "libpcre2-8-0": "10.37",
    "libseccomp2": "2.5.2", "libssl3": "3.0.1", "libyaml-0-2": "0.2.2", "libzstd1": "1.4.8", "zlib1g": "1:1.2.11.dfsg"}


def test_the_package_needs_what_programs_are_linked_with(deb):
    depends = field(deb[0], "Depends")
    for library in OLDEST_LIBRARIES:
        assert re.search(rf"(^|, ){re.escape(library)}(t64)?( |,|$)", depends), (library, depends)
    assert "-dev" not in depends and "libnft" not in depends


@pytest.mark.skipif("bookworm" not in pathlib.Path("/etc/os-release").read_text(),
                    reason="only a package that is built on Debian 12 installs on older systems")
def test_oldest_supported_libraries_satisfy_the_dependencies(deb):
    minimums = dict(re.findall(r"(z?lib[^ ,]+)(?: \(>= (\S+)\))?", field(deb[0], "Depends")))
    assert minimums.keys() == OLDEST_LIBRARIES.keys()
    for package, minimum in minimums.items():
        run("dpkg", "--compare-versions", minimum, "le", OLDEST_LIBRARIES[package])


def test_package_has_the_notices_and_source_versions_of_its_static_libraries(deb):
    rows = [row for row in json.loads(run(f"{TOP}/deploy/licenses/list", BUILD, "--json"))
            if row["linkage"] == "static" and row["programs"] != ["swarm-static"] and row["name"] != "libgcc"]
    assert set(field(deb[0], "Built-Using").split(", ")) == {f"{row['source']} (= {row['version']})" for row in rows}
    notices = {path.name.removesuffix(".gz") for path in (deb[1] / "usr/share/doc/swarmd/libraries").iterdir()}
    assert notices == {row["package"].removesuffix("-dev") for row in rows}


def test_programs_contain_no_source_or_build_paths(deb):
    for program in PROGRAMS:
        content = (deb[1] / "usr/bin" / program).read_bytes()
        # A short path such as /src can occur in ordinary text, so look for paths below it.
        paths = [f"{BUILD}/", *(f"{TOP}/{part}/" for part in ("agent", "cli", "common", "manager", "proto"))]
        assert [path for path in paths if path.encode() in content] == [], program


def test_package_does_not_share_a_name_with_debians_swarm(deb):
    assert field(deb[0], "Package") == "swarmd"
    assert field(deb[0], "Conflicts") == field(deb[0], "Replaces") == "swarm"


@pytest.mark.slow
def test_lintian_reports_nothing(deb, link):
    # The maintainer address is not configured and defaults to the last commit's author. A build with uncommitted
    # changes has a long version string.
    out = run("lintian", "--allow-root", "--suppress-tags", "bogus-mail-host,package-has-long-file-name",
              "--fail-on", "error,warning", deb[0], link[0])
    assert out == ""


def test_purging_the_old_swarm_package_keeps_the_state(deb, tmp_path):
    """The first package was named "swarm", and its postrm deletes /var/lib/swarm on purge."""
    old = tmp_path / "info/swarm.postrm"
    old.parent.mkdir()
    state = tmp_path / "state"
    state.mkdir()
    old.write_text(FIRST_POSTRM)
    run("sh", str(deb[1] / "DEBIAN/preinst"), "install", env=dict(os.environ, DPKG_ADMINDIR=str(tmp_path)))
    changed = old.read_text()
    assert "rm -rf" not in changed and "rmdir /etc/swarm" in changed
    run("sh", "-n", str(old))


FIRST_POSTRM = """#!/bin/sh
set -e
if [ "$1" = purge ]; then
    # Images, containers and the identity of the node; refused while something is mounted in there.
    grep -q " /var/lib/swarm/" /proc/self/mountinfo || rm -rf /var/lib/swarm
    rmdir /etc/swarm 2>/dev/null || true
fi
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || true
fi
"""


def test_a_later_commit_is_a_newer_version(tmp_path):
    """This also holds for commits within the same second, as after a rebase, and without any tag."""
    def git(*args, date):
        run("git", "-c", "user.name=a", "-c", "user.email=a@example.org", *args, cwd=tmp_path,
            env=dict(os.environ, GIT_COMMITTER_DATE=date, GIT_AUTHOR_DATE="2020-01-01T00:00:00Z"))

    (tmp_path / ".cmake").mkdir()
    shutil.copy(f"{TOP}/.cmake/version", tmp_path / ".cmake")
    shutil.copy(f"{TOP}/CMakeLists.txt", tmp_path)
    unpacked = run(f"{tmp_path}/.cmake/version").strip()
    assert re.fullmatch(r"[0-9]+\.[0-9]+\.[0-9]+", unpacked)
    git("init", "-q", date="")
    versions = [unpacked]
    for date in ("2026-03-01T23:30:00+0000", "2026-03-02T01:31:00+0200", "2026-03-01T23:31:00+0000",
                 "2026-03-02T00:00:00+0000"):
        git("commit", "-q", "--allow-empty", "-m", "x", date=date)
        versions.append(run(f"{tmp_path}/.cmake/version").strip())
    assert versions[1].startswith(f"{unpacked}+git20260301233000.1.")
    for older, newer in zip(versions, versions[1:]):
        run("dpkg", "--compare-versions", older, "lt", newer)


def test_programs_and_package_report_the_same_version(deb):
    version = field(deb[0], "Version")
    for program in PROGRAMS:
        out = run(str(deb[1] / "usr/bin" / program), "--version")
        told = re.search(r"[0-9]+\.[0-9]+\.[0-9]+\S*?(?=,|\s)", out).group(0)
        assert version == told or version.startswith(told + "."), "the rest is the time of changes not committed"
