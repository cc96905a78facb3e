# SPDX-License-Identifier: Apache-2.0
"""deploy/packages, on a copy-on-write view of this machine and with an apt-get that installs one local package."""
import subprocess

import pytest

from helpers.own_names import TOP

SCRIPT = r"""
mount -t tmpfs tmpfs "$PWD" && cd "$PWD"
mount -t tmpfs tmpfs /run
for dir in etc usr var; do
    mkdir $dir.upper $dir.work
    mount -t overlay overlay -o "lowerdir=/$dir,upperdir=$PWD/$dir.upper,workdir=$PWD/$dir.work" /$dir
done
mkdir -p db/updates db/info bin && touch db/status
export DPKG_ADMINDIR=$PWD/db PATH=$PWD/bin:$PATH
for name in existing-server new-server; do
    mkdir -p $name/DEBIAN $name/usr/lib/systemd/system
    printf 'Package: %s\nVersion: 1\nArchitecture: all\nMaintainer: test\nDescription: test\n' $name \
        >$name/DEBIAN/control
    printf '#!/bin/sh\ndeb-systemd-helper enable %s.service\n' $name >$name/DEBIAN/postinst
    chmod 755 $name/DEBIAN $name/DEBIAN/postinst
    printf '[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n' \
        >$name/usr/lib/systemd/system/$name.service
    dpkg-deb -b $name >&2
done
dpkg -i existing-server.deb >&2
printf '#!/bin/sh\n[ $1 = update ] || { dpkg -i new-server.deb; exit %s; }\n' "$2" >bin/apt-get
chmod +x bin/apt-get
"$1" run && echo "status 0" || echo "status $?"
ls /etc/systemd/system/multi-user.target.wants
"""


@pytest.mark.parametrize("apt_status", [0, 1])
def test_only_newly_installed_servers_are_disabled(tmp_path, apt_status):
    r = subprocess.run(["unshare", "--mount", "--net", "bash", "-ec", SCRIPT, "-", f"{TOP}/deploy/packages",
                        str(apt_status)], cwd=tmp_path, capture_output=True, text=True, timeout=60)
    lines = r.stdout.splitlines()
    assert f"status {apt_status}" in lines, r.stdout + r.stderr
    assert "installed but not enabled: new-server" in lines
    assert "existing-server.service" in lines and "new-server.service" not in lines
