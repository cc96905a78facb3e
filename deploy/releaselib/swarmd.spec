# convert.py runs rpmbuild on Debian, with the files of the Debian package in the directory "files".
# The scriptlets do what those in deploy/packaging do. They call systemctl directly, because Debian has no RPM macros
# for systemd.

# The programs are already stripped, and the manual pages compressed.
%global __os_install_post %{nil}
%global _build_id_links none
%global _binary_payload w12.zstdio
%global _binary_filedigest_algorithm 8

# For a reproducible package.
%global _buildhost localhost
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1

# rpmbuild derives the required libraries and symbol versions from the programs.
Name: swarmd
Version: %{swarm_version}
Release: 1
Summary: Cluster manager compatible with Docker's swarm mode
License: %{swarm_license}
Requires: systemd
Requires(post): systemd
Requires(preun): coreutils, systemd
Requires(postun): systemd
Recommends: ca-certificates, iproute, nftables, tzdata
Suggests: drbd-utils, git-core, haproxy >= 2.6, openssh-clients, restic

%description
Managers replicate the cluster's state with Raft and schedule services as tasks;
agents run the tasks as containers on encrypted overlay networks. The API is the
Docker Engine API, so that the docker client and compose files work with it.

%install
cp -a %{_topdir}/files/. %{buildroot}

# The new swarmd would refuse to start (agent/daemon/upgrade/README.md). The first RPM package was that of 1.7.
%pre
case $(swarmd --version 2>/dev/null):$(systemctl is-active swarm-node.service 2>/dev/null) in
"swarmd 1."[789].*:active)
    echo "swarmd: $(uname -n) runs a release before swarm 2.0, which does not work with 3.0: upgrade to 2.0 first," \
        "or stop swarm there, install 3.0 and reboot" >&2
    exit 1
    ;;
esac

# $1 is the number of versions of the package that are installed after this step.
%post
systemd-sysusers swarm.conf || exit
systemd-tmpfiles --create swarm.conf || :
action=try-restart
if [ "$1" = 1 ]; then
    systemctl --quiet --no-reload enable swarmd.service || :
    action=start
fi
# Containers run in swarm-node.service, which an upgrade must not restart.
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || :
    systemctl $action swarmd.service || :
fi

%preun
[ "$1" = 0 ] || exit 0
systemctl --quiet --no-reload disable swarmd.service || :
if [ -d /run/systemd/system ]; then
    echo "Stopping the swarm's containers on this node, each with its grace period"
    systemctl stop swarmd.service swarm-node.service || :
    systemctl stop swarm.slice || :
elif [ -S /run/swarm/netd.sock ]; then
    swarmd --stop-all || :
fi
/usr/lib/swarm/docker-ssh remove || :
rm -f /etc/swarm/release # written by the install script
# Remove the links that swarmd.service creates. A file metadata.db shows that a dockerd has used the volumes.
if [ "$(readlink /run/docker.sock)" = swarm/swarm.sock ]; then
    rm -f /run/docker.sock
fi
if [ "$(readlink /var/lib/docker/volumes)" = ../swarm/volumes ] && [ ! -e /var/lib/swarm/volumes/metadata.db ]; then
    rm -f /var/lib/docker/volumes
    rmdir /var/lib/docker 2>/dev/null || :
fi

%postun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
    systemctl daemon-reload || :
fi

%files
%defattr(-,root,root,-)
%dir /etc/swarm
%config(noreplace) /etc/swarm/*
%config(noreplace) /etc/needrestart/conf.d/*
/usr/bin/*
/usr/lib/swarm
/usr/lib/systemd/system/*
/usr/lib/sysusers.d/*
/usr/lib/tmpfiles.d/*
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/*
/usr/share/zsh/site-functions/*
%doc /usr/share/doc/swarmd
%doc /usr/share/man/man*/*
%license /usr/share/licenses/swarmd
