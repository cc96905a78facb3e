/* SPDX-License-Identifier: Apache-2.0
 * files.h - identity.pb (keys and certificate) and node.pb (addresses, role, managers).
 *
 * A node is a swarm member if both files exist. identity.pb is written last and removed first, so a
 * crash never leaves it without node.pb. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_FILES_H
#define SWARM_AGENT_CLUSTER_MEMBER_FILES_H

#include "common/crypto/identity.h"
#include "swarm/v1/local.pb-c.h"

#define MEMBER_FILES_ABSENT 1

/* Location and encryption of the files. Contains a secret key. */
struct member_files {
    const char *dir; /* borrowed */
    bool sealed;     /* identity.pb is encrypted with @key: a manager under autolock */
    uint8_t key[SW_KEY_BYTES];
    struct sw_id node_id; /* the unencrypted node ID in a sealed identity.pb */
    uint64_t lock;        /* fingerprint of the current unlock key; 0: none, or not known yet */
    uint64_t made_under;  /* @lock when the node's keys were generated; stored in identity.pb */
};

/** member_files_exposed() - true if the sealed keys were once on disk unencrypted or under an
 * earlier unlock key. An old copy of the disk would reveal them, so they must be replaced. */
static inline bool member_files_exposed(const struct member_files *f)
{
    return f->sealed && f->lock != 0 && f->made_under != f->lock;
}

/**
 * member_files_load() - read both files
 * @id:   returned with one reference; NULL if the identity is sealed
 * @node: returned; release with pb_free()
 *
 * Return: 0; MEMBER_FILES_ABSENT if the node is not a member; SW_E_CORRUPT if node.pb is missing or
 * a file is damaged; -errno.
 */
[[nodiscard]] int member_files_load(struct member_files *f, struct sw_identity **id,
                                    Swarm__V1__NodeFile **node, struct sw_err *err);
/** member_files_unseal() - decrypt identity.pb with @f->key. @id is returned with one reference.
 *
 * Return: 0; SW_E_CORRUPT; -ENOMEM. */
[[nodiscard]] int member_files_unseal(const struct member_files *f, struct sw_identity **id,
                                      struct sw_err *err);
/** member_files_save() - write node.pb, then identity.pb unless @id is NULL. Each file is replaced
 * atomically. Return: 0; -errno. */
[[nodiscard]] int member_files_save(const struct member_files *f, const struct sw_identity *id,
                                    const Swarm__V1__NodeFile *node, struct sw_err *err);
/** member_files_remove() - remove both files. Errors are logged. */
void member_files_remove(const struct member_files *f);
/** member_remove_tree() - remove a directory recursively, at most 16 levels deep, without following
 * symbolic links. Return: 0; -errno. */
[[nodiscard]] int member_remove_tree(const char *path);

#endif
