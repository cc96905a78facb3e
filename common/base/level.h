/* SPDX-License-Identifier: Apache-2.0
 * level.h - feature levels, which keep a cluster of mixed versions safe during an upgrade.
 *
 * A new level is needed when a build stores or sends something that earlier builds would misread. A
 * field that an earlier build can safely pass on without reading it needs no new level. */
#ifndef SWARM_COMMON_BASE_LEVEL_H
#define SWARM_COMMON_BASE_LEVEL_H

enum sw_level {
    SW_LEVEL_FIRST = 0, /* builds that do not report a level */
    /* autolock; rotation of keys and the root CA; versioned secrets and configs */
    SW_LEVEL_ROTATION = 1,
    SW_LEVEL_NAMES = 2,    /* image names in the store; node updates as patches in the Raft log */
    SW_LEVEL_SCALE = 3,    /* for large clusters; see "Feature levels" in the manual */
    SW_LEVEL_NETWORK = 4,  /* network options that earlier nodes would ignore; see the manual */
    SW_LEVEL_OPTIONS = 5,  /* options of API 1.45 to 1.51 that earlier nodes would ignore */
    SW_LEVEL_SERVICES = 6, /* service settings that earlier nodes would ignore; see the manual */
    /* alerts, volume moves and access rights that earlier builds would ignore; see the manual */
    SW_LEVEL_OPERATIONS = 7,
    SW_LEVEL_DATA = 8,    /* identities of volumes, "volume use", exclusive tasks; see the manual */
    SW_LEVEL_PLUGINS = 9, /* volume plugins, manual and time-limited job runs; see the manual */
    /* scheduled backups, HTTPS, floating addresses and replicated volumes; see the manual */
    SW_LEVEL_AVAILABILITY = 10,
    SW_LEVEL_HEARTBEAT = 11, /* webhooks of the type "heartbeat"; see the manual */
    SW_LEVEL_MOUNTS = 12,    /* tasks that wait for a folder or a renamed service; see the manual */
    SW_LEVEL_BACKUPS = 13,   /* retention by time, and backups of single files; see the manual */
    SW_LEVEL_PROXY = 14,     /* options of routes and of the proxy, and reboots; see the manual */
    SW_LEVEL_PROJECTS = 15,  /* files of projects, and secrets in variables; see the manual */
    SW_LEVEL_OWN = SW_LEVEL_PROJECTS,
};

#endif
