/* SPDX-License-Identifier: Apache-2.0
 * reboot.h - the decisions of "node reboot": which node is next, whether it may go, and when each
 * step is over. Pure. All JSON values are borrowed unless noted. */
#ifndef SWARM_CLI_PROVISION_REBOOT_H
#define SWARM_CLI_PROVISION_REBOOT_H

#include "cli/provision/rollout.h"

/* Answers of the API. One that is NULL counts as empty. */
struct reboot_cluster {
    json_t *nodes;     /* GET /nodes?software=1 */
    json_t *volumes;   /* GET /replicated-volumes */
    json_t *moves;     /* GET /nodes/volumes/moves */
    json_t *restores;  /* GET /nodes/volumes/restores */
    json_t *backups;   /* GET /snapshots/schedule */
    json_t *addresses; /* GET /addresses */
    json_t *https;     /* GET /https */
    json_t *tasks;     /* those of the node, and all of the services in reboot_before.slots */
    /* The reason in the verdict on those slots, while a task of them should run and does not; else "". */
    char waiting[SW_ERR_MSG_MAX];
};

/* What worked on the node before, and must work again afterwards. */
struct reboot_before {
    char *boot_id;
    json_t *slots; /* service ID -> slot -> true; the slot of a global service is the node's ID */
    bool served_ports, served_proxy;
};

#define REBOOT_PENDING 1 /* not yet; @err says what is missing */

/** reboot_before_init() - record the state of @node. If it is not ready, as when an earlier run has rebooted
 * it, that is the tasks that wait for it. Release it with reboot_before_fini(). */
void reboot_before_init(struct reboot_before *b, const struct reboot_cluster *c,
                        const json_t *node);
void reboot_before_fini(struct reboot_before *b); /* usable with SW_CLEANUP() */

/** reboot_is_under_way() - true if an earlier run has rebooted @node, and has not seen the end. */
bool reboot_is_under_way(const json_t *node);
/** reboot_is_local() - true if @node runs the kernel whose boot ID is @boot_id, which may be "". */
bool reboot_is_local(const json_t *node, const char *boot_id);

/** reboot_next() - as rollout_next(), but a node that an earlier run has begun with is the first, and
 * the one with @local_boot_id, whose reboot ends the command, is the last. */
const json_t *reboot_next(const json_t *nodes, const struct strv *pending,
                          const char *local_boot_id);

/** reboot_check_allowed() - check that @node may be rebooted.
 * @warnings: what the user should know beforehand is added
 * Return: 0; SW_E_PRECONDITION with the reason and the remedy. */
[[nodiscard]] int reboot_check_allowed(const struct reboot_cluster *c, const json_t *node,
                                       struct strv *warnings, struct sw_err *err);

/* The conditions that the command waits for, in their order.
 * Return: 0; REBOOT_PENDING; SW_E_PRECONDITION if the wait is useless. */

/** reboot_check_idle() - no backup, restore or move needs @node, and no other node is being rebooted. */
[[nodiscard]] int reboot_check_idle(const struct reboot_cluster *c, const json_t *node,
                                    const struct reboot_before *b, struct sw_err *err);
/** reboot_check_prepared() - @node is idle, has handed over all that it can, and runs no job. */
[[nodiscard]] int reboot_check_prepared(const struct reboot_cluster *c, const json_t *node,
                                        const struct reboot_before *b, struct sw_err *err);
/** reboot_check_returned() - @node has a new boot ID, and passes rollout_check_node(). */
[[nodiscard]] int reboot_check_returned(const struct reboot_cluster *c, const json_t *node,
                                        const struct reboot_before *b, struct sw_err *err);
/** reboot_check_serving() - all that is in @b works again, on @node or elsewhere. */
[[nodiscard]] int reboot_check_serving(const struct reboot_cluster *c, const json_t *node,
                                       const struct reboot_before *b, struct sw_err *err);

/** reboot_list_staying() - add to @out the ID of each replicated service that has a task running on @node. */
void reboot_list_staying(const struct reboot_cluster *c, const json_t *node, struct strv *out);

#endif
