/* SPDX-License-Identifier: Apache-2.0
 * parts.h - the parts of data_refuse() and data_check(). Private to this folder. */
#ifndef SWARM_MANAGER_STORAGE_CHECK_PARTS_H
#define SWARM_MANAGER_STORAGE_CHECK_PARTS_H

#include "manager/storage/check/check.h"
#include "manager/volume/record.h"

#define CHECK_SLOTS_MAX  64
#define CHECK_MOUNTS_MAX 64
#define CHECK_LINES_MAX  24

/* A service as it will be. Everything is borrowed. */
struct check_service {
    const Swarm__V1__ServiceSpec *spec; /* has a name and a mode */
    const struct view_service *stored;  /* NULL if it is being created */
    struct sw_strs *refusals;           /* NULL unless the deploy has it */
};

/* The services of the deploy, followed by the others that remain. */
struct check_cluster {
    const struct data_deploy *deploy;
    const struct view *view;
    struct check_service *services;
    size_t n;
};

/** check_refuse() - add @text (owned) to the refusals of @s, unless they have it already or are full. */
void check_refuse(const struct check_service *s, char *text);
/** check_warn() - likewise for the warnings of @a. */
void check_warn(struct data_answer *a, char *line);

/** check_first_slot(), check_last_slot() - the slots of @spec that are examined. There is at least one. */
uint64_t check_first_slot(const Swarm__V1__ServiceSpec *spec);
uint64_t check_last_slot(const Swarm__V1__ServiceSpec *spec);
/** check_is_tied_home() - true if @copy, which may be NULL, is a home that ties its users, and is not lost. */
bool check_is_tied_home(const struct view *v, const Swarm__V1__VolumeCopy *copy);
/** check_node_word() - the node with the key @node, which must exist, as an argument of a command. Borrowed. */
const char *check_node_word(const struct view *v, uint64_t node);
/** check_stack_of_mount() - the stack whose file declares the volume of @m; NULL if it is external. Borrowed. */
const char *check_stack_of_mount(const Swarm__V1__Mount *m);

void refuse_apart(const struct check_cluster *k);
void refuse_empty_start(const struct check_cluster *k, const struct check_service *s);
void refuse_other_stacks_volume(const struct check_cluster *k, const struct check_service *s);

/* In these, c->next has a name and a mode. */
void warn_of_placement(const struct data_change *c, struct data_answer *a);
void warn_of_former_volumes(const struct data_change *c, struct data_answer *a);
void warn_of_sharing(const struct data_change *c, struct data_answer *a);

void check_node_update(const struct data_change *c, struct data_answer *a);
void check_node_removal(const struct data_change *c, struct data_answer *a);

#endif
