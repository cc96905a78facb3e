/* SPDX-License-Identifier: Apache-2.0
 * losses.h - the one rule about a stack's data, which compares the claims of what runs with those of the next revision.
 * Private to this folder.
 *
 * losses.c has the part for services that stay, successor.c that for renamed ones, left_behind.c that for data which loses its last mount, and
 * loss_text.c words the refusals. */
#ifndef SWARM_MANAGER_STORAGE_CHECK_LOSSES_H
#define SWARM_MANAGER_STORAGE_CHECK_LOSSES_H

#include "manager/storage/check/parts.h"
#include "manager/storage/claims/claims.h"

enum loss_kind : uint8_t {
    LOSS_EMPTY,    /* the place is new and empty */
    LOSS_POSSIBLE, /* likewise, if the image, which is not known, has a VOLUME there */
    LOSS_NOTHING,  /* nothing that keeps data is mounted there */
    LOSS_OLDER,    /* it has data that was left before */
    LOSS_OTHER,  /* it has other data of the stack, although the file may name the same as before */
    LOSS_NESTED, /* the service has had it above or below that path, so it has other files */
    LOSS_SUBPATH, /* it is another path of the project, in the same volume */
    LOSS_COVERED, /* it is a new VOLUME above the data */
    LOSS_HIDDEN,  /* it is a new mount or VOLUME inside the data, where files may be */
    LOSS_SECRET,  /* it has the data, but not a generated secret with which that was written */
    LOSS_TAKEN, /* it has the data, but another service has that under another name, or another stack has left it */
};

/* A place at which a service would not find some data. Everything is borrowed. */
struct loss {
    enum loss_kind kind;
    const struct check_service *service;
    const char *target;
    const char *source; /* of the place; NULL with LOSS_NOTHING */
    const Swarm__V1__StackClaim *claim;
    struct claim_data data; /* of @claim */
    const char *stack;  /* that has @claim, if it is another one; "": none has, as for an import */
    const char *secret; /* with LOSS_SECRET: its name in this stack */
    bool is_certain;    /* the place has the same name as the data, apart from that of the stack */
    bool is_switched;   /* with LOSS_COVERED: the deploy also replaces the source of @claim */
    bool is_of_successor; /* @service replaces that of @claim */
    bool has_no_place;    /* only @claim, @data and @stack are set: it would be left as well */
};

struct losses {
    const struct check_cluster *k;
    const char *stack;                  /* of the deploy, or NULL */
    Swarm__V1__StackClaims *now, *next; /* owned; @next has only the services of the deploy */
    Swarm__V1__StackClaims *more;       /* owned: other claims to which @v refers */
    struct sw_map services;             /* name -> struct check_service, of the deploy */
    struct sw_map declined; /* the sources that a removed stack of the project has declined */
    struct loss *v;
    size_t n;
};

/** losses_add() - append @l, unless there are more than can be printed. */
void losses_add(struct losses *all, struct loss l);
/** losses_is_declined() - true if the user has chosen to leave @source, which is data of a removed stack. */
bool losses_is_declined(const struct losses *all, const char *source);
/** losses_has_files() - true if the source of @place has data in @slot, or a user has prepared it. */
bool losses_has_files(const struct losses *all, const Swarm__V1__StackClaim *place, uint64_t slot);
/** losses_claim_at() - the claim of @service at @target that is not left. Borrowed; or NULL. */
const Swarm__V1__StackClaim *losses_claim_at(const Swarm__V1__StackClaims *claims,
                                             const char *service, const char *target);
/** losses_has_project_files() - true if @m, which may be NULL, is a relative mount of @s for which files were sent. */
bool losses_has_project_files(const struct check_service *s, const Swarm__V1__Mount *m);
/** losses_is_mounted_by() - true if @spec has a mount of @source, even a read-only one, or a slot volume with that name. */
bool losses_is_mounted_by(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                          const char *source);
/** losses_declared_name() - what the user's own specification of @s names at @target, as alias_name_of(); or "".
 * Release it with sw_free(). */
char *losses_declared_name(const struct losses *all, const struct check_service *s,
                           const char *target);
/** losses_declares() - true if that is @name, which is not "", at any path. */
bool losses_declares(const struct losses *all, const struct check_service *s, const char *name);

/** losses_check_claim() - add the loss, if any, that the service of @c in all->now has if @s takes its place. */
void losses_check_claim(struct losses *all, const struct check_service *s,
                        const Swarm__V1__StackClaim *c);
/** losses_check_successors() - add the losses of the services in @from that new ones replace.
 * @stack: the removed one that has @from; NULL if that is all->now */
void losses_check_successors(struct losses *all, const Swarm__V1__StackClaims *from,
                             const char *stack);
/** losses_find_left_behind() - add the data that would lose its last mount while a service gets an empty place. */
void losses_find_left_behind(struct losses *all);
/** losses_refuse() - add the refusals for @all to their services. */
void losses_refuse(const struct losses *all);

#endif
