/* SPDX-License-Identifier: Apache-2.0
 * machine_identity.h - the key with which this machine proves that it is the one that has joined before.
 *
 * It is in machine.pb, which outlasts a leave. The file is created when the machine first enters a swarm, so the
 * clones of a template with swarmd installed get different keys. Loop thread only; all calls wait for the disk. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_MACHINE_IDENTITY_H
#define SWARM_AGENT_CLUSTER_MEMBER_MACHINE_IDENTITY_H

#include "common/crypto/keys.h"

struct machine_identity { /* contains secret keys */
    const char *dir;      /* borrowed */
    bool is_loaded;       /* the next three members are valid */
    struct sw_sign_key key;
    bool is_copy;         /* MachineFile.is_copy */
    uint64_t asserted_id; /* NodeDescription.machine_id */
    /* The next key. The leader learns it with each session, so it knows the machine again after it has refused it. */
    struct sw_sign_key spare;
};

/** machine_identity_init() - reads nothing yet. @dir is the state directory. */
void machine_identity_init(struct machine_identity *id, const char *dir);
void machine_identity_fini(struct machine_identity *id);
/** machine_identity_load() - read the key, or create it, unless that was done before.
 * Return: 0; SW_E_CORRUPT; -errno. */
[[nodiscard]] int machine_identity_load(struct machine_identity *id, struct sw_err *err);
/** machine_identity_load_as_member() - the same, but replace a damaged key. The certificate of a member says which
 * node it is, and its next session registers the new key. Return: 0; -errno. */
[[nodiscard]] int machine_identity_load_as_member(struct machine_identity *id, struct sw_err *err);
/** machine_identity_renew() - this machine is a copy of another one: replace the key by the spare one.
 * Return: 0; -errno, and the key is unchanged. */
[[nodiscard]] int machine_identity_renew(struct machine_identity *id, struct sw_err *err);
/** machine_identity_note_member() - a swarm has admitted the machine, so its volumes are now its own.
 * Return: 0; -errno. */
[[nodiscard]] int machine_identity_note_member(struct machine_identity *id, struct sw_err *err);

#endif
