/* SPDX-License-Identifier: Apache-2.0
 * table.h - every label under "swarm.", one row each.
 *
 *   FLAG(key, type, default, flag, name of the flag's value, help, options...)
 *   LABEL(key, type, default, help, options...)
 *
 * FLAG also declares an option of "service create" and "service update". The options of a row are
 * members of struct sw_setting, or their abbreviations in table.c. After a change, regenerate
 * deploy/docs/reference/labels.md as that page says. */
#ifndef SWARM_COMMON_RULES_SETTINGS_TABLE_H
#define SWARM_COMMON_RULES_SETTINGS_TABLE_H

/* clang-format off */
#define SW_SETTINGS(FLAG, LABEL)                                                                   \
    /* scheduled jobs */                                                                           \
    FLAG("swarm.cron", TEXT, NULL, "cron", "schedule",                                             \
         "Run as a job on a crontab schedule, such as \"30 2 * * *\"", SERVICE, GROUP(cron))       \
    FLAG("swarm.cron.timezone", TEXT, "UTC", "cron-timezone", "zone",                              \
         "Time zone of the schedule", SERVICE, GROUP(cron))                                        \
    FLAG("swarm.cron.overlap", CHOICE, "skip", "cron-overlap", NULL,                               \
         "Action if the previous run has not ended (\"skip\", \"wait\", \"replace\", \"allow\")",  \
         SERVICE, GROUP(cron), CHOICES("skip", "wait", "replace", "allow"))                        \
    FLAG("swarm.cron.deadline", DURATION, NULL, "cron-deadline", "duration",                       \
         "How late a scheduled run may start (default no limit)",                                  \
         SERVICE, GROUP(cron), SECONDS(1, 366 * DAY))                                              \
    FLAG("swarm.cron.timeout", DURATION, NULL, "cron-timeout", "duration",                         \
         "Stop and fail a run that takes longer than this (default no limit)",                     \
         SERVICE, SECONDS(1, 366 * DAY), .check = sw_cron_timeout_check)                           \
    FLAG("swarm.cron.history", NUMBER, "5", "cron-history", "uint",                                \
         "Number of ended runs to keep", SERVICE, GROUP(cron), RANGE(1, 100))                      \
    /* autoscaling; a window needs three samples */                                                \
    FLAG("swarm.autoscale.max", NUMBER, NULL, "autoscale-max", "uint",                             \
         "Scale automatically up to this number of replicas",                                      \
         SERVICE, GROUP(autoscale), RANGE(1, SW_AUTOSCALE_REPLICAS_MAX))                           \
    FLAG("swarm.autoscale.min", NUMBER, "1", "autoscale-min", "uint",                              \
         "Scale automatically down to this number of replicas",                                    \
         SERVICE, GROUP(autoscale), RANGE(1, SW_AUTOSCALE_REPLICAS_MAX))                           \
    FLAG("swarm.autoscale.cpu", TEXT, NULL, "autoscale-cpu", "target",                             \
         "CPU usage of a task to scale to (70% or 0.5)", SERVICE, GROUP(autoscale))                \
    FLAG("swarm.autoscale.memory", TEXT, NULL, "autoscale-memory", "target",                       \
         "Memory usage of a task to scale to (70% or 256M)", SERVICE, GROUP(autoscale))            \
    FLAG("swarm.autoscale.window", DURATION, "5m", "autoscale-window", "duration",                 \
         "How long usage must stay low before scaling down",                                       \
         SERVICE, GROUP(autoscale), SECONDS(3, DAY))                                               \
    FLAG("swarm.autoscale.up-window", DURATION, "15s", "autoscale-up-window", "duration",          \
         "How long usage must stay high before scaling up",                                        \
         SERVICE, GROUP(autoscale), SECONDS(3, DAY))                                               \
    FLAG("swarm.autoscale.warm-up", DURATION, "1m", "autoscale-warm-up", "duration",               \
         "How long the high CPU usage of a new task is ignored",                                   \
         SERVICE, SECONDS(0, DAY), .check = check_warm_up)                                         \
    /* start order, restarts and updates */                                                        \
    FLAG("swarm.depends-on", LIST, NULL, "depends-on", "service",                                  \
         "Start tasks only after this service (NAME[:started|healthy|completed][:optional])",      \
         SERVICE, .check = sw_dependencies_check, .stack_key = "depends_on")                       \
    FLAG("swarm.restart.max-delay", DURATION, NULL, "restart-max-delay", "duration",               \
         "Double the restart delay after each exit, up to this limit",                             \
         SERVICE, GROUP(restart), SECONDS(1, DAY))                                                 \
    FLAG("swarm.restart.reset-after", DURATION, "1m", "restart-reset-after", "duration",           \
         "Return to the initial restart delay after a task has run this long",                     \
         SERVICE, GROUP(restart), SECONDS(1, DAY))                                                 \
    FLAG("swarm.update.deadline", DURATION, NULL, "update-deadline", "duration",                   \
         "Fail an update or creation that takes longer than this",                                 \
         SERVICE, GROUP(update), SECONDS(1, 365 * DAY))                                            \
    FLAG("swarm.update.pause-after", NUMBER, NULL, "update-pause-after", "uint",                   \
         "Pause an update after this many tasks until it is promoted",                             \
         SERVICE, GROUP(update), RANGE(1, UINT32_MAX))                                             \
    /* exclusive tasks */                                                                          \
    FLAG("swarm.exclusive", BOOL, NULL, "exclusive", NULL,                                         \
         "Never run two tasks of a replica at once (default for one replica on network storage)",  \
         SERVICE, .safe_value = "true")                                                            \
    FLAG("swarm.exclusive.lease", DURATION, "1m", "exclusive-lease", "duration",                   \
         "How long an exclusive task may run without contact with the managers",                   \
         SERVICE, SECONDS(2, 3600))                                                                \
    /* placement */                                                                                \
    FLAG("swarm.affinity", LIST, NULL, "affinity", "service",                                      \
         "Run tasks only on nodes that have a task of this service", SERVICE, GROUP(placement))    \
    FLAG("swarm.anti-affinity", LIST, NULL, "anti-affinity", "service",                            \
         "Keep tasks on other nodes than the tasks of this service", SERVICE, GROUP(placement))    \
    FLAG("swarm.placement.strategy", CHOICE, "spread", "placement-strategy", NULL,                 \
         "Prefer the emptiest or the fullest node (\"spread\", \"pack\")",                         \
         SERVICE, GROUP(placement), CHOICES("spread", "pack"))                                     \
    FLAG("swarm.rebalance", BOOL, NULL, "rebalance", NULL,                                         \
         "Move running tasks to nodes that join or return", SERVICE, GROUP(placement))             \
    FLAG("swarm.rebalance.delay", DURATION, "10s", "rebalance-delay", "duration",                  \
         "Time from a change until tasks are moved", SERVICE, GROUP(placement), SECONDS(1, DAY))   \
    FLAG("swarm.rebalance.parallelism", NUMBER, "1", "rebalance-parallelism", "uint",              \
         "Maximum number of tasks moved simultaneously",                                           \
         SERVICE, GROUP(placement), RANGE(1, SW_REBALANCE_PARALLELISM_MAX))                        \
    LABEL("swarm.node-group", TEXT, NULL,                                                          \
          "Run on the same node as the other services with this value", SERVICE, GROUP(placement)) \
    /* host options */                                                                             \
    FLAG("swarm.devices", LIST, NULL, "device", "device",                                          \
         "Add a device of the node (PATH[:PATH][:rwm] or a CDI name); an update replaces the list", \
         SERVICE, GROUP(host_options), .stack_key = "devices")                                     \
    FLAG("swarm.privileged", BOOL, NULL, "privileged", NULL,                                       \
         "Give the tasks all capabilities and devices",                                            \
         SERVICE, GROUP(host_options), .stack_key = "privileged")                                  \
    FLAG("swarm.shm-size", SIZE, NULL, "shm-size", "bytes",                                        \
         "Size of /dev/shm", SERVICE, GROUP(host_options), .stack_key = "shm_size")                \
    FLAG("swarm.ipc", CHOICE, "private", "ipc", "mode",                                            \
         "IPC namespace (\"private\", \"shareable\", \"host\", \"none\")", SERVICE,                \
         GROUP(host_options), CHOICES("private", "host", "shareable", "none"), .stack_key = "ipc") \
    FLAG("swarm.pid", CHOICE, "private", "pid", "mode",                                            \
         "PID namespace (\"private\", \"host\")",                                                  \
         SERVICE, GROUP(host_options), CHOICES("private", "host"), .stack_key = "pid")             \
    /* local volumes */                                                                            \
    LABEL("swarm.follow-volume", BOOL, "true",                                                     \
          "Run a task on the node that has its local volumes", SERVICE)                            \
    LABEL("swarm.lost-volume", TEXT, "wait",                                                       \
          "How long a task waits for the node with its data (\"new\", \"wait\" or a duration)",    \
          SERVICE, .check = sw_lost_volume_check,                                                  \
          .safe_value = "wait")                                                                    \
    LABEL("swarm.drain-volume", BOOL, "move",                                                      \
          "What a drain does with local volumes",                                                  \
          SERVICE, CHOICES("leave", "move"), .check = sw_drain_volume_check)                       \
    LABEL("swarm.volume-group", LIST, NULL,                                                        \
          "Run all tasks on the node that has these local volumes", SERVICE)                       \
    LABEL("swarm.mount.*", CHOICE, NULL,                                                           \
          "Declare what the mount holds whose path in the container ends the key",                 \
          SERVICE, CHOICES("data", "disposable", "shared", "backup", "image"), ANY_CASE,           \
          .check = sw_mount_label_check)                                                           \
    /* backups */                                                                                  \
    LABEL("swarm.backup", CHOICE, "on",                                                            \
          "Back up a volume with a pause (\"on\"), without one (\"live\"), or not (\"off\")",      \
          .places = SW_ON_VOLUME | SW_ON_SERVICE | SW_ON_CONTAINER, ANY_CASE,                      \
          CHOICES("on", "live", "off", "true", "false"))                                           \
    LABEL("swarm.backup.before", TEXT, NULL,                                                       \
          "Command to run in the container before its volumes are copied for a backup",            \
          .places = SW_ON_SERVICE | SW_ON_CONTAINER)                                               \
    LABEL("swarm.backup.after", TEXT, NULL, "Command to run after that copy, also if it failed",   \
          .places = SW_ON_SERVICE | SW_ON_CONTAINER)                                               \
    LABEL("swarm.backup.archive", TEXT, NULL,                                                      \
          "Command whose output, a tar archive, is saved in place of a volume's files",            \
          .places = SW_ON_SERVICE | SW_ON_CONTAINER)                                               \
    LABEL("swarm.backup.archive-dir", TEXT, NULL,                                                  \
          "Directory in the container that this archive contains; by default its only volume",     \
          .places = SW_ON_SERVICE | SW_ON_CONTAINER)                                               \
    LABEL("swarm.backup.timeout", DURATION, "10m",                                                 \
          "Time limit for \"before\" and \"after\", and for a stall of the archive",               \
          .places = SW_ON_SERVICE | SW_ON_CONTAINER, SECONDS(1, DAY))                              \
    LABEL("swarm.backup.max-pause", DURATION, "1m",                                                \
          "Resume the container and fail the backup after a pause of this length",                 \
          .places = SW_ON_SERVICE | SW_ON_CONTAINER, RANGE(SW_NS_PER_MS, DAY * SW_NS_PER_S))       \
    LABEL("swarm.backup.direct", CHOICE, NULL,                                                     \
          "Run restic on this node, with the key to all backups; on for managers by default",      \
          .places = SW_ON_NODE, CHOICES("false", "true"))                                          \
    /* networking */                                                                               \
    LABEL("swarm.host-ip", TEXT, NULL, "Address on which all ports are published", HOST_IP)        \
    LABEL("swarm.host-ip.*", TEXT, NULL,                                                           \
          "Address of one published port, whose number ends the key", HOST_IP)                     \
    LABEL("swarm.prefer-local", BOOL, NULL,                                                        \
          "Send new connections to tasks on the same node if it has any", SERVICE)                 \
    LABEL("swarm.vip", LIST, NULL, "Static virtual IPs, each in a subnet of one of its networks",  \
          SERVICE, .check = sw_static_vips_check)                                                  \
    /* HTTPS */                                                                                    \
    LABEL("swarm.route", TEXT, NULL, "Serve the service at HOST[/PATH][,OPTION...]", ROUTE)        \
    LABEL("swarm.route.*", TEXT, NULL, "A further route; any name may end the key", ROUTE)         \
    LABEL("swarm.expected-status", NUMBER, NULL,                                                   \
          "HTTP status that does not count as a failure of the service's routes",                  \
          SERVICE, RANGE(499, 599))                                                                \
    LABEL("swarm.https", BOOL, NULL,                                                               \
          "Let this worker run the HTTPS proxy and hold its private keys", .places = SW_ON_NODE)   \
    /* containers and nodes */                                                                     \
    LABEL("swarm.compose", BOOL, "false",                                                          \
          "Restart, name and reach the tasks like the containers of a Compose project", SERVICE)   \
    LABEL("swarm.files-owner", TEXT, NULL,                                                         \
          "UID:GID of the project's files in a container that starts as root",                     \
          SERVICE, .check = check_owner)                                                           \
    LABEL("swarm.clamp-ulimits", BOOL, "false",                                                    \
          "Lower a ulimit to the hard limit of a node that cannot raise it", SERVICE)              \
    LABEL("swarm.resume-after-reboot", BOOL, "true",                                               \
          "Start an interrupted task again, whatever its restart policy is", SERVICE)              \
    LABEL("swarm.default-order", BOOL, "false",                                                    \
          "Use start-first only for tasks whose image has no VOLUME for data", SERVICE)            \
    LABEL("swarm.listen-timeout", DURATION, "0s", \
          "How long a new task may take to listen on the ports of the old one", \
          SERVICE, SECONDS(0, 300)) \
    LABEL("swarm.expose", LIST, NULL,                                                              \
          "Ports on which a new task must accept connections if the old one did", SERVICE)         \
    LABEL("swarm.own-image", BOOL, "false",                                                        \
          "The image is the project's own, so a rollback may take it back on written data", SERVICE) \
    LABEL("swarm.userns", CHOICE, NULL,                                                            \
          "Run with or without a user namespace, whatever the node's default is",                  \
          .places = SW_ON_CONTAINER | SW_ON_SERVICE, CHOICES("remap", "host"), ANY_CASE,           \
          .safe_value = "remap")                                                                   \
    LABEL("swarm.read-only-api", CHOICE, "false",                                                  \
          "Let this worker serve the read-only API", .places = SW_ON_NODE, CHOICES("false", "true")) \
    LABEL("swarm.replaces.*", TEXT, NULL,                                                          \
          "A node whose constraints this one meets since a restore", .places = SW_ON_NODE)         \
    LABEL("swarm.ssh", TEXT, NULL,                                                                 \
          "SSH destination for \"node upgrade\", as [USER@]HOST[:PORT]", .places = SW_ON_NODE)     \
    /* internal */                                                                                 \
    LABEL("swarm.adopt.draft", TEXT, NULL, "Marks an object whose adoption has not finished",      \
          INTERNAL(SW_ON_SERVICE | SW_ON_CONTAINER | SW_ON_NETWORK | SW_ON_VOLUME))                \
    LABEL("swarm.adopt.held", TEXT, NULL, "Fields to restore when the adoption finishes",          \
          INTERNAL(SW_ON_SERVICE))                                                                 \
    LABEL("swarm.adopt.ran", TEXT, NULL, "Start the container when its adoption finishes",         \
          INTERNAL(SW_ON_CONTAINER))                                                               \
    LABEL("swarm.adopt.carrier", TEXT, NULL, "Marks a container that copies an adopted volume",    \
          INTERNAL(SW_ON_CONTAINER))                                                               \
    LABEL("swarm.build", TEXT, NULL, "Digests of the inputs of a built image", INTERNAL(SW_ON_SERVICE)) \
    LABEL("swarm.skipped-image", TEXT, NULL,                                                       \
          "The cluster's image with the same tag, which the registry's has replaced",              \
          INTERNAL(SW_ON_SERVICE))                                                                 \
    LABEL("swarm.project.path", TEXT, NULL, "The path of a Compose project that a volume holds",   \
          INTERNAL(SW_ON_VOLUME))                                                                  \
    LABEL("swarm.project.imported", TEXT, NULL, "The stack whose deploy has imported a volume",    \
          INTERNAL(SW_ON_VOLUME))                                                                  \
    LABEL("swarm.image-files", TEXT, NULL, "Checksum of the image's files that filled a volume",   \
          INTERNAL(SW_ON_VOLUME))                                                                  \
    LABEL("swarm.image-volume", TEXT, NULL, "The path of an image's VOLUME that is replicated",    \
          INTERNAL(SW_ON_VOLUME))                                                                  \
    LABEL("swarm.cache_key", TEXT, NULL, "Build cache key in an entry of the history",             \
          INTERNAL(SW_ON_IMAGE))                                                                   \
    LABEL("swarm.project.type", TEXT, NULL, "On a secret of a project: file or directory",         \
          INTERNAL(0))                                                                             \
    LABEL("swarm.project.uploaded", TEXT, NULL, "On a secret of a project: has untracked files",   \
          INTERNAL(0))                                                                             \
    LABEL("swarm.project.keeps-untracked", TEXT, NULL, "On a secret of a project: deletes no untracked file", \
          INTERNAL(0))                                                                             \
    LABEL("swarm.project.unsent", TEXT, NULL, "On a secret of a project: the paths left out",      \
          INTERNAL(0))                                                                             \
    LABEL("swarm.project.untracked", TEXT, NULL, "On a secret of a project: an untracked file",    \
          INTERNAL(0))                                                                             \
    LABEL("swarm.project.no-private-files", TEXT, NULL, "On a secret of a project: has no .env",   \
          INTERNAL(0))                                                                             \
    LABEL("swarm.project.index", TEXT, NULL, "On a secret of a project: lists its chunks",         \
          INTERNAL(0))                                                                             \
    LABEL("swarm.image.repo-digest", TEXT, NULL, "Annotation for the digest in a registry",        \
          INTERNAL(SW_ON_IMAGE))                                                                   \
    LABEL("swarm.image.original-manifest", TEXT, NULL, "Annotation for the original manifest",     \
          INTERNAL(SW_ON_IMAGE))
/* clang-format on */

#endif
