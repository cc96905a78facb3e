/* SPDX-License-Identifier: Apache-2.0
 * history.h - the last hour as text, so that it can outlive the process. Pure.
 *
 * The first line is a JSON object with the format number, the members of struct history that are not
 * pointers, the spans and the latest changes. The remaining lines are those of past_save(). */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_HISTORY_H
#define SWARM_MANAGER_STATUS_VISUALIZER_HISTORY_H

#include "manager/status/visualizer/changes.h"
#include "manager/status/visualizer/spans.h"

/* Raise it when the previous release's page could not show what is saved. The lower ones have the
 * same layout. */
#define HISTORY_FORMAT 3

struct history {
    struct past *past; /* all borrowed */
    struct spans *spans;
    struct changes *changes;
    int64_t saved_ms;
    uint64_t index;    /* Raft index of the last transaction that is included */
    bool output;       /* the versions of tasks may have their output */
    uint64_t leader;   /* Raft id, or 0 */
    int64_t leader_ms; /* since when */
};

/** history_encode() - append @h to @out. Return: 0; -ENOMEM. */
[[nodiscard]] int history_encode(const struct history *h, struct sw_buf *out);
/**
 * history_decode() - fill @h, whose past, spans and changes must be empty, from @text
 * @alive_ms: the history was still complete at this time; 0 if unknown. @h->saved_ms is raised to
 *            it, and the problems that were current end there.
 *
 * Return: 0; SW_E_CORRUPT, also for a history that ends after @now_ms. After an error the
 * past, spans and changes are partly filled.
 */
[[nodiscard]] int history_decode(struct history *h, const struct sw_buf *text, int64_t alive_ms,
                                 int64_t now_ms, struct sw_err *err);

#endif
