# SPDX-License-Identifier: Apache-2.0
"""The swarm client's output files, warnings and text, against a real node."""
import os
import stat
import tarfile
import zipfile

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    cdi = tmp_path_factory.mktemp("cdi")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SWARMD_CDI_SPEC_DIR", str(cdi))
        lab = make_lab("clioutput", 1)
    lab.cdi = cdi
    yield lab
    lab.down()


def create(lab, *options, ok=True):
    return swarm(lab, "create", "--pull", "never", *options, "busybox:1", "true", fails=not ok)


def test_info_has_the_fields_of_all_api_versions(lab):
    template = "{{.BridgeNfIptables}} {{eq .RuncCommit.Expected .RuncCommit.ID}} {{.FirewallBackend.Driver}}"
    assert swarm(lab, "info", "--format", template).stdout.split()[1:] == ["true", "nftables"]


def test_archives_go_to_devices_and_warn_of_misleading_names(lab, tmp_path):
    null, full, named = tmp_path / "null", tmp_path / "full", tmp_path / "x.tar.gz"
    os.mknod(null, stat.S_IFCHR | 0o600, os.makedev(1, 3))
    os.mknod(full, stat.S_IFCHR | 0o600, os.makedev(1, 7))
    if os.statvfs(tmp_path).f_flag & os.ST_NODEV:
        pytest.skip("the temporary directory is mounted with nodev")
    container = create(lab, "-v", "data:/data").stdout.strip()
    for command in ("save", "busybox:1"), ("export", container), ("volume", "export", "data"):
        assert swarm(lab, *command, "-o", null).stderr == ""
        assert "no space left" in swarm(lab, *command, "-o", full, fails=True).stderr.lower()
        assert null.is_char_device() and full.is_char_device()
        assert "will be an uncompressed tar archive" in swarm(lab, *command, "-o", named).stderr
        assert tarfile.is_tarfile(named) and stat.S_IMODE(named.stat().st_mode) == 0o600


def test_refusal_of_a_zip_asks_for_tar(lab, tmp_path):
    with zipfile.ZipFile(tmp_path / "x.zip", "w") as z:
        z.writestr("file", "text" * 500)
    for command in ("volume", "import", "node1/zip", "-i"), ("load", "-i"), ("import",):
        assert "a tar archive is needed" in swarm(lab, *command, tmp_path / "x.zip", fails=True).stderr, command


def test_refusal_of_a_large_stack_file_names_the_limit(lab, tmp_path):
    with open(tmp_path / "stack.yml", "w") as f:
        f.truncate((16 << 20) + 1)
    assert "limit of 16 MiB" in swarm(lab, "stack", "config", "-c", f.name, fails=True).stderr


def test_mistakes_in_cdi_files_are_named(lab):
    file = lab.cdi / "gpu.yml"
    file.write_text("cdiVersion: 0.7.0\nkind: a.com/gpu\ndevices: [{name: all, containeredits: {}}]\n")
    assert "gpu.yml: ignored, because the name must end in .yaml" in create(lab, "--gpus", "all", ok=False).stderr
    file = file.rename(lab.cdi / "gpu.yaml")
    created = create(lab, "--gpus", "all")
    assert 'gpu.yaml: unknown key "containeredits"' in created.stderr
    file.write_text("[")
    assert "gpu.yaml: invalid YAML" in create(lab, "--gpus", "all", ok=False).stderr
    assert "gpu.yaml: invalid YAML" in swarm(lab, "start", created.stdout.strip(), fails=True).stderr


def test_control_characters_of_labels_are_escaped(lab):
    label = "note=\x1b[2J\nx"
    create(lab, "--label", label)
    swarm(lab, "node", "update", "--label-add", label, "node1")
    for command in (("ps", "-a", "--format", "table {{.Labels}}"), ("node", "inspect", "--pretty", "node1"),
                    ("events", "--since", "1h", "--until=-1s")):
        assert r"note=\x1b[2J\x0ax" in swarm(lab, *command).stdout, command
