# SPDX-License-Identifier: Apache-2.0
"""A small file system for a node's state."""

# The node's state on a disk of its own that is small enough to be filled.
SMALL_DISK = """set -e
cd "$1"
tar -cf "/run/$2.tar" --one-file-system .
mount -t tmpfs -o "size=${3:-64m}" swarm-test "$1"
cd "$1"
tar -xf "/run/$2.tar"
rm "/run/$2.tar" """
