/* SPDX-License-Identifier: Apache-2.0
 * diagnostics.h - turn restic's standard error into one message. Pure.
 *
 * restic 0.14 exits with status 1 for every failure, so the text is all that tells them apart. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_DIAGNOSTICS_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_DIAGNOSTICS_H

#include <jansson.h>
#include <stdbool.h>

#include "common/base/err.h"

#define DIAGNOSTICS_LINE_MAX 2048

struct diagnostics {                 /* initialize with zeros */
    char line[DIAGNOSTICS_LINE_MAX]; /* incomplete */
    size_t len;
    char first[DIAGNOSTICS_LINE_MAX]; /* often the cause, such as a message of ssh */
    char fatal[DIAGNOSTICS_LINE_MAX];
    bool retrying;     /* a request has failed and is repeated; the owner may reset it */
    bool incomplete;   /* a snapshot was skipped */
    bool unauthorized; /* the server responded with status 401 */
    int code;
};

/** diagnostics_add() - consume @len bytes of output. */
void diagnostics_add(struct diagnostics *d, const char *data, size_t len);
/** diagnostics_error() - fill @err with @summary and what restic said, without the secrets of @key.
 * Return: -EBUSY if the repository is locked; SW_E_PERMISSION for a wrong password; otherwise -EIO. */
int diagnostics_error(struct diagnostics *d, const json_t *key, const char *summary,
                      struct sw_err *err);

#endif
