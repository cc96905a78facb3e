# SPDX-License-Identifier: Apache-2.0
"""A volume on an SMB server. QEMU's Samba serves it, because ksmbd crashes in Debian's 6.1 kernel."""
import os
import pathlib

import remote_volume
from machine import SMBD


def case(machines):
    assert os.path.exists(SMBD), "not installed: samba"
    m = machines.node()
    m.sh("echo '10.0.2.4 share.test' >>/etc/hosts")
    remote_volume.use(machines, "-o type=cifs -o device=//share.test/qemu -o o=username=bob,password=sesame",
                      pathlib.Path(m.share, "index.html").read_text)
