# SPDX-License-Identifier: Apache-2.0
"""Replaces the programs of a node."""
import os
import shutil


def install(programs, folder, except_for=()):
    for p in set(os.listdir(programs)) - set(except_for):  # replace by rename, as dpkg does
        shutil.copy2(f"{programs}/{p}", f"{folder}/{p}.new")
        os.rename(f"{folder}/{p}.new", f"{folder}/{p}")
