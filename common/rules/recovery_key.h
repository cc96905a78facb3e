/* SPDX-License-Identifier: Apache-2.0
 * recovery_key.h - recognize the files in which swarm saves the keys of backups. Pure. */
#ifndef SWARM_COMMON_RULES_RECOVERY_KEY_H
#define SWARM_COMMON_RULES_RECOVERY_KEY_H

#include <stddef.h>
#include <string.h>

#define SW_RECOVERY_KEY_HEADING "# Recovery key of a swarm cluster."

constexpr size_t SW_RECOVERY_KEY_HEAD_BYTES = 64; /* enough to recognize one */

/** sw_is_recovery_key() - whether a file that begins with these @len bytes was written by "swarm snapshot schedule",
 * "swarm snapshot key" or "swarm backup --save-key". An editor may have added a byte order mark. */
static inline bool sw_is_recovery_key(const void *head, size_t len)
{
    static const char *const starts[] = { SW_RECOVERY_KEY_HEADING,
                                          ("\xef\xbb\xbf" SW_RECOVERY_KEY_HEADING), "SWMKEY-1-" };

    for (size_t i = 0; i < sizeof(starts) / sizeof(*starts); i++) {
        if (len >= strlen(starts[i]) && memcmp(head, starts[i], strlen(starts[i])) == 0)
            return true;
    }
    return false;
}

#endif
