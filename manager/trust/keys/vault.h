/* SPDX-License-Identifier: Apache-2.0
 * vault.h - how a manager's keys are stored in manager.pb.
 *
 * With autolock they are wrapped with the unlock key that was shown, and with a newer one if any.
 * Otherwise they are not encrypted. The files of the first builds have only one data key.
 *
 * The unlock key protects only this file, so changing it takes one atomic rename. The log and the
 * node's identity are encrypted with keys that are stored here. */
#ifndef SWARM_MANAGER_TRUST_KEYS_VAULT_H
#define SWARM_MANAGER_TRUST_KEYS_VAULT_H

#include "manager/trust/keys/keyring.h"
#include "swarm/v1/local.pb-c.h"

/** vault_new() - create the secrets of a new manager, with a copy of @ring. Release @out with
 * vault_free().
 * Return: 0; the errors of keyring_check(). */
[[nodiscard]] int vault_new(Swarm__V1__ManagerSecrets **out, const Swarm__V1__Keyring *ring,
                            struct sw_err *err);
void vault_free(Swarm__V1__ManagerSecrets *s); /* also wipes the keys */
SW_DEFINE_CLEANUP(vault_free, Swarm__V1__ManagerSecrets *);

/**
 * vault_get() - read the secrets from @file
 * @unlock_key: SW_UNLOCK_KEY_BYTES long, or NULL
 * @out:        returned; release with vault_free()
 *
 * Return: 0; SW_E_UNAUTHORIZED if the file is locked and the key is wrong or missing; the errors of
 * keyring_check(); -ENOMEM.
 */
[[nodiscard]] int vault_get(const Swarm__V1__ManagerFile *file, const uint8_t *unlock_key,
                            Swarm__V1__ManagerSecrets **out, struct sw_err *err);
/** vault_put() - replace the secrets in @file with a copy of @s. Return: 0; -ENOMEM, which leaves
 * @file unchanged. */
[[nodiscard]] int vault_put(Swarm__V1__ManagerFile *file, const Swarm__V1__ManagerSecrets *s,
                            struct sw_err *err);

#endif
