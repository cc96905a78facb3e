# SPDX-License-Identifier: Apache-2.0
"""run, exec, cp and build with a Debian image from mmdebstrap, where the other tests use busybox."""
import os

import pytest

from helpers.lab import make_lab
from helpers.swarm_cli import User
from helpers.third_party import debian_root

pytestmark = pytest.mark.slow

APP = """\
FROM debian:12
ENV PATH=/opt/hello/bin:$PATH
COPY package /tmp/package
RUN chmod -R u=rwX,go=rX /tmp/package && chmod 755 /tmp/package/opt/hello/bin/hello \\
 && dpkg-deb --build /tmp/package /tmp/hello.deb && dpkg -i /tmp/hello.deb && rm -r /tmp/*
RUN useradd --create-home --uid 1500 --gid users --groups staff app \\
 && cp /bin/grep /opt/hello/bin/capgrep && setcap cap_net_raw+ep /opt/hello/bin/capgrep && dpkg --purge passwd
COPY package/opt/hello/bin/hello /bin/
COPY --chown=app package/DEBIAN/control /home/app/
USER app
WORKDIR /home/app/site
RUN touch made
CMD ["hello"]
"""
CONTROL = "Package: hello\nVersion: 1\nArchitecture: all\nMaintainer: A <a@example.com>\nDescription: greets\n"


@pytest.fixture(scope="module")
def lab():
    root = debian_root()
    lab = make_lab("debian", 1, join=False, images=())
    try:
        lab.docker("import", "-c", 'CMD ["bash"]', root, "debian:12")
        yield lab
    finally:
        lab.down()


@pytest.fixture(scope="module")
def running(lab):
    return lab.docker("run", "-d", "--hostname", "box", "debian:12", "sleep", "infinity").stdout.strip()


def bash(lab, image, script, *options):
    return lab.docker("run", "--rm", *options, image, "bash", "-ec", script).stdout.splitlines()


def test_run_keeps_files_users_and_name_resolution(lab):
    script = ("readlink /bin; stat -c '%a %U:%G' /usr/bin/passwd /etc/shadow; "
              "[ /usr/bin/perl -ef /usr/bin/perl5.*.0 ]; "
              "getent hosts printer; dpkg --verify coreutils | grep -v /usr/share/ || echo intact")
    assert [line.split() for line in bash(lab, "debian:12", script, "--add-host", "printer:10.9.8.7")] == [
        ["usr/bin"], ["4755", "root:root"], ["640", "root:shadow"], ["10.9.8.7", "printer"], ["intact"]]
    assert bash(lab, "debian:12", "id; echo $HOME", "--user", "www-data", "--group-add", "staff") == [
        "uid=33(www-data) gid=33(www-data) groups=33(www-data),50(staff)", "/var/www"]
    assert lab.docker("run", "--rm", "-i", "debian:12", stdin="echo ${BASH_VERSINFO[0]}; exit 3\n",
                      check=False).returncode == 3


def test_exec_sees_users_that_the_container_has_added(lab, running):
    lab.docker("exec", running, "useradd", "--create-home", "--uid", "1200", "ann")
    said = lab.docker("exec", "--user", "ann", "--workdir", "/home/ann", running, "bash", "-c",
                      "id -u; echo $HOME $PWD; hostname; cat /etc/shadow", check=False)
    assert said.stdout.splitlines() == ["1200", "/home/ann /home/ann", "box"] and "Permission denied" in said.stderr
    assert lab.docker("exec", running, "su", "ann", "-c", "whoami").stdout == "ann\n"


def test_cp_follows_the_links_of_a_merged_usr(lab, running, tmp_path):
    (tmp_path / "tool").write_text("#!/bin/bash\necho copied\n")
    (tmp_path / "tool").chmod(0o755)
    lab.docker("cp", str(tmp_path / "tool"), running + ":/bin/")
    assert lab.docker("exec", running, "sh", "-c", "/usr/bin/tool; readlink /bin").stdout == "copied\nusr/bin\n"
    lab.docker("cp", running + ":/bin/sh", str(tmp_path / "link"))
    lab.docker("cp", "-L", running + ":/etc/os-release", str(tmp_path / "file"))
    assert os.readlink(tmp_path / "link") == "dash"
    assert "ID=debian" in (tmp_path / "file").read_text()


@pytest.mark.parametrize("command", ["build", "buildx build"])
def test_build_installs_and_removes_packages_and_adds_a_user(lab, tmp_path, command):
    swarm = User(lab, tmp_path, "context")
    swarm.write({"Dockerfile": APP, "package/DEBIAN/control": CONTROL,
                 "package/opt/hello/bin/hello": "#!/bin/sh\necho hello $(id -un)\n"})
    swarm(*command.split(), "--no-cache", "-t", "app", ".")
    assert lab.docker("run", "--rm", "app").stdout == "hello app\n"
    script = ("dpkg-query -W hello; stat -c %U:%G . made ../control; readlink /bin; ls /usr/bin/hello; "
              "capgrep CapEff /proc/self/status; command -v useradd || echo purged")
    assert bash(lab, "app", script) == ["hello\t1", *3 * ["app:users"], "usr/bin", "/usr/bin/hello",
                                        "CapEff:\t0000000000002000", "purged"]
