/* SPDX-License-Identifier: Apache-2.0
 * parts.h - the parts of data_refuse() and data_check(). Private to this folder. */
#ifndef SWARM_MANAGER_STORAGE_CHECK_PARTS_H
#define SWARM_MANAGER_STORAGE_CHECK_PARTS_H

#include "common/base/buf.h"
#include "manager/storage/check/check.h"
#include "manager/storage/claims/source.h"

#define CHECK_SLOTS_MAX  64
#define CHECK_MOUNTS_MAX 64
#define CHECK_LINES_MAX  24

/* A service as it will be. Everything is borrowed. */
struct check_service {
    const Swarm__V1__ServiceSpec *spec; /* has a name and a mode */
    const struct view_service *stored;  /* NULL if it is being created */
    struct sw_strs *refusals;           /* NULL unless the deploy has it */
    bool is_examined;                   /* the deploy may change where it has data */
    const struct data_facts *facts;     /* NULL unless the deploy has it */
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

/** check_project_path() - the relative path for which @m stands, borrowed; NULL unless it is a project's mount. */
const char *check_project_path(const Swarm__V1__Mount *m);
/** check_name_at() - the volume or folder that @slot of @s has at @m, or at the image's VOLUME @target if @m is NULL.
 * Return: its name, for sw_free(); NULL if the cluster does not keep what is written there. */
char *check_name_at(const struct view *v, const struct check_service *s, const Swarm__V1__Mount *m,
                    const char *target, uint64_t slot);
/** check_has_data_on() - true unless @node is known to have no files in @volume, or only those of a project or an image. */
bool check_has_data_on(const struct view *v, const struct view_node *node, const char *volume);

struct check_group {                      /* the slots that must run on one node; {0} is empty */
    const Swarm__V1__ServiceSpec **specs; /* one for each slot; the first mounts the volume */
    size_t n;
    struct sw_strs volumes; /* their volumes and folders */
    char *tied;             /* one that keeps them on the node with the key @home; or NULL */
    uint64_t home;
};

/** check_group_find() - the group of the @volume that is to be imported. It stays empty unless a service would have only
 * one copy of it. */
void check_group_find(const struct check_cluster *k, const char *volume, struct check_group *out);
void check_group_fini(struct check_group *g);
/** check_choose_node() - set im->node for the group @g of im->volume, unless that is empty.
 * Return: why it cannot run there, for sw_free(); or NULL. */
char *check_choose_node(const struct check_cluster *k, const struct check_group *g,
                        struct data_import *im);

/** check_has_same_image() - true if both have the same digest, or without one the same reference. */
bool check_has_same_image(const Swarm__V1__ServiceSpec *a, const Swarm__V1__ServiceSpec *b);

/** check_is_plain() - true if a shell and the option --mount take @text as it is. */
bool check_is_plain(const char *text);
/** check_put_word() - append a space and @text, quoted for a shell if necessary. */
void check_put_word(struct sw_buf *out, const char *text);
/** check_node_for() - a node that meets the constraints of @spec, or NULL. If possible it is the one with the key
 * @preferred, or else one that is up. */
const struct view_node *check_node_for(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                       uint64_t preferred);

/**
 * check_put_own_volume() - append the remedies that give @s another volume than that of its mount @m
 * @name:  proposed for it; a number is added if that is taken
 * @place: where the user must change the name, such as "in stack shop"
 */
void check_put_own_volume(struct sw_buf *out, const struct view *v, const struct check_service *s,
                          const Swarm__V1__Mount *m, const char *name, const char *place);

/* Each adds the refusals of one file in the table of README.md to the services that are examined. */
void refuse_apart(const struct check_cluster *k);
void refuse_losses(const struct check_cluster *k);
void refuse_other_stacks_volumes(const struct check_cluster *k);
void refuse_other_stacks_folders(const struct check_cluster *k);
/** place_imports() - complete k->deploy->imports. */
void place_imports(const struct check_cluster *k);
/** plan_copy() - complete k->deploy->copy. */
void plan_copy(const struct check_cluster *k);

/* Each adds the warnings of one file. In these, c->next has a name and a mode. */
void warn_of_placement(const struct data_change *c, struct data_answer *a);
void warn_of_former_volumes(const struct data_change *c, struct data_answer *a);
void warn_of_sharing(const struct data_change *c, struct data_answer *a);

void check_node_update(const struct data_change *c, struct data_answer *a);
void check_node_removal(const struct data_change *c, struct data_answer *a);

#endif
