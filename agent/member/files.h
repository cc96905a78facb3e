/* SPDX-License-Identifier: Apache-2.0
 * files.h - identity.pb and node.pb: that both exist is what makes this node a member.
 * identity.pb is written last and removed first. */
#ifndef SWARM_AGENT_MEMBER_FILES_H
#define SWARM_AGENT_MEMBER_FILES_H

#include "common/crypto/identity.h"
#include "swarm/v1/local.pb-c.h"

#define MEMBER_FILES_ABSENT 1

/* Where and how they are kept. Secret. */
struct member_files {
    const char *dir; /* borrowed */
    bool sealed;     /* identity.pb, as a manager's under autolock */
    uint8_t key[SW_KEY_BYTES];
    struct sw_id node_id; /* as a sealed identity shows it */
    uint64_t lock;        /* stands for the unlock key in force; 0: none, or not told yet */
    uint64_t made_under;  /* @lock when the node's keys were made; kept with the sealed identity */
};

/** member_files_exposed() - the sealed keys have been on disk in the clear, or under an earlier
 * unlock key: a copy of the disk from then opens them. */
static inline bool member_files_exposed(const struct member_files *f)
{
    return f->sealed && f->lock != 0 && f->made_under != f->lock;
}

/**
 * member_files_load() - read them
 * @id:   returned, one reference; NULL when it turns out to be sealed
 * @node: returned, pb_free()
 *
 * Return: 0; MEMBER_FILES_ABSENT: no member; SW_E_CORRUPT: one of them is missing or damaged;
 * -errno.
 */
int member_files_load(struct member_files *f, struct sw_identity **id, Swarm__V1__NodeFile **node,
                      struct sw_err *err);
/** member_files_unseal() - the sealed identity, by @f's key. @id: returned, one reference.
 * Return: 0; SW_E_CORRUPT; -ENOMEM. */
int member_files_unseal(const struct member_files *f, struct sw_identity **id, struct sw_err *err);
/** member_files_save() - @id: NULL leaves identity.pb as it is. */
int member_files_save(const struct member_files *f, const struct sw_identity *id,
                      const Swarm__V1__NodeFile *node, struct sw_err *err);
void member_files_remove(const struct member_files *f);
/** member_remove_tree() - a folder with all in it, 16 levels deep at most. Return: 0, -errno. */
int member_remove_tree(const char *path);

#endif
