/* SPDX-License-Identifier: Apache-2.0
 * diagnostics.h - turn restic's standard error into one message. Pure.
 *
 * restic 0.14 exits with status 1 for every failure, so the text is all that tells them apart. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_DIAGNOSTICS_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_DIAGNOSTICS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

#define DIAGNOSTICS_LINE_MAX 2048
#define DIAGNOSTICS_REQUESTS 32 /* more than restic has in progress at one time */

struct diagnostics_request {
    uint64_t hash; /* of its description */
    unsigned failures;
};

struct diagnostics {                 /* initialize with zeros */
    char line[DIAGNOSTICS_LINE_MAX]; /* incomplete */
    size_t len;
    char first[DIAGNOSTICS_LINE_MAX]; /* often the cause, such as a message of ssh */
    char fatal[DIAGNOSTICS_LINE_MAX];
    struct diagnostics_request failed[DIAGNOSTICS_REQUESTS]; /* the latest that have failed */
    size_t n_failed;
    bool retrying;     /* one request keeps failing; the owner may reset it */
    bool permanent;    /* a request has failed for a reason that repeating it does not change */
    bool incomplete;   /* a snapshot was skipped */
    bool vanished;     /* a file was removed while it was being saved */
    bool mkdir_failed; /* restic reports only that the new pack's directory is missing */
    bool unreadable;   /* another file, or a whole path, was not saved */
    bool unopened; /* the first request has failed for a temporary reason, so restic did nothing */
    bool unauthorized; /* the server has refused the credentials */
    int code;
};

/** diagnostics_add() - consume @len bytes of output. */
void diagnostics_add(struct diagnostics *d, const char *data, size_t len);
/** diagnostics_says_undecodable() - true if @line says that a file was read, but has wrong contents. */
bool diagnostics_says_undecodable(const char *line);
/** diagnostics_error() - fill @err with @summary and what restic said, without the secrets of @key.
 * Return: -EBUSY if the repository is locked; SW_E_PERMISSION for a wrong password; -ENOSPC if the
 * repository is full; SW_E_FORBIDDEN if the server refuses to delete; SW_E_CORRUPT if data is damaged
 * or missing; otherwise -EIO, which says nothing about the data. */
[[nodiscard]] int diagnostics_error(struct diagnostics *d, const json_t *key, const char *summary,
                                    struct sw_err *err);

#endif
