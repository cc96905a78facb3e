/* SPDX-License-Identifier: Apache-2.0
 * converter.h - the leader's loop that converts the volumes of stacks, for "swarm deploy --replicate". Pure.
 * conversions.h decides what is due. */
#ifndef SWARM_MANAGER_STACK_CONVERTER_H
#define SWARM_MANAGER_STACK_CONVERTER_H

#include "manager/stack/steps.h"
#include "manager/storage/replication/replicator.h"

struct stack_converter { /* set the first three, which are borrowed, and zero the rest */
    const struct view *view;
    struct replicator *replicator;
    struct stack_writes writes;

    struct sw_strs stacks; /* those that may have volumes to convert */
    bool has_news;         /* since the last step */
    int64_t due_ns;        /* monotonic: when they are next examined */
};

/* These four are those of struct leader_loop_ops. @now_ns is of the wall clock, and @mono_ns monotonic. */
void stack_converter_start(struct stack_converter *l);
void stack_converter_stop(struct stack_converter *l);
bool stack_converter_on_change(struct stack_converter *l, const struct view_change *c);
int64_t stack_converter_step(struct stack_converter *l, int64_t now_ns, int64_t mono_ns,
                             struct txn *txn);

/** stack_replicate_step() - begin the conversions of one group of volumes, or record that one has failed.
 * Return: the milliseconds until the next step; STACK_NEVER if only a change of the stack or its volumes needs one. */
int64_t stack_replicate_step(struct replicator *replicator, struct stack_step *x);
/** stack_replicate_progress_ns() - when files were last copied into a volume of @s, which its tasks wait for; or 0. */
int64_t stack_replicate_progress_ns(const struct view *v, const struct view_service *s,
                                    int64_t now_ns);
/** stack_volume_is_being_copied() - true while the replicator copies the files of @record, which may be NULL. It cancels
 * that if it keeps failing. */
bool stack_volume_is_being_copied(const Swarm__V1__ReplicatedVolume *record);
/** stack_clear_replicated_sources() - empty that list of the record @s. */
void stack_clear_replicated_sources(Swarm__V1__Stack *s);

#endif
