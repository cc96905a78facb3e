# SPDX-License-Identifier: Apache-2.0
"""The commands in the tarball's file INSTALL install a working node, and upgrade it without stopping containers."""
import other_formats

INSTALL = "cd /tmp/swarmd_* && grep '^    ' share/doc/swarmd/INSTALL | sh -e"


def case(machines):
    m = other_formats.boot(machines)
    m.sh(f"tar -xf /files/swarmd.tar.gz -C /tmp && {INSTALL}", 300)
    other_formats.check_service_survives(m, INSTALL)
