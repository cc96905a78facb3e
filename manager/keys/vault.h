/* SPDX-License-Identifier: Apache-2.0
 * vault.h - a manager's keys as they lie in manager.pb.
 *
 *   feature level 0  open, and the one data key also where earlier builds look for it
 *   above            open; an earlier build finds no key and refuses to start
 *   locked           wrapped under the unlock key that was shown, and under a later one
 *
 * The unlock key locks this one file, so that changing it is one rename. The log and the node's
 * identity are sealed with keys that are in here. */
#ifndef SWARM_MANAGER_KEYS_VAULT_H
#define SWARM_MANAGER_KEYS_VAULT_H

#include "manager/keys/keyring.h"
#include "swarm/v1/local.pb-c.h"

/** vault_new() - the secrets of a new manager. @ring: copied. @out: returned, release with
 * vault_free(). Return: 0; as keyring_check(); -ENOMEM. */
int vault_new(Swarm__V1__ManagerSecrets **out, const Swarm__V1__Keyring *ring, struct sw_err *err);
void vault_free(Swarm__V1__ManagerSecrets *s); /* wipes */
SW_DEFINE_CLEANUP(vault_free, Swarm__V1__ManagerSecrets *);

/**
 * vault_get() - the secrets that @file has
 * @unlock_key: SW_UNLOCK_KEY_BYTES, or NULL
 * @out:        returned, release with vault_free()
 *
 * Return: 0; SW_E_UNAUTHORIZED: it is locked, and not with this key; as keyring_check(); -ENOMEM.
 */
int vault_get(const Swarm__V1__ManagerFile *file, const uint8_t *unlock_key,
              Swarm__V1__ManagerSecrets **out, struct sw_err *err);
/** vault_put() - replace them by @s (copied). Return: 0; -ENOMEM: @file is as it was. */
int vault_put(Swarm__V1__ManagerFile *file, const Swarm__V1__ManagerSecrets *s, struct sw_err *err);

#endif
