/* SPDX-License-Identifier: Apache-2.0
 * status.h - the report of "swarm status", as JSON and as text. */
#ifndef SWARM_CLI_STATUS_STATUS_H
#define SWARM_CLI_STATUS_STATUS_H

#include "cli/base/js.h"
#include "common/base/err.h"

enum status_result { /* also the exit status */
                     STATUS_HEALTHY = 0,
                     STATUS_PROBLEMS = 1,
                     STATUS_INCOMPLETE = 2, /* no problem is known, but something is unknown */
};

/* The outcome of a request. */
struct status_response {
    json_t *body; /* NULL if it has failed or was not sent */
    struct sw_err error;
};

struct status_responses {
    struct status_response summary;  /* GET /status */
    struct status_response problems; /* GET /problems */
    struct status_response info;     /* GET /info; needed only if there is no summary */
    bool has_no_endpoint; /* no daemon is selected, and this machine has no socket of one */
};

/** status_report() - merge @r, which is borrowed. Any member of a body may be absent or have any type.
 * Return: release with json_decref(). */
json_t *status_report(const struct status_responses *r);
enum status_result status_result(const json_t *report);
/** status_print() - append @report to @out. Without @all, lists and long texts are shortened.
 * @lines: the height of the screen; remedies are left out, from the last problem on, until @out fits
 * @now_ns: the time for ages, if the report has none of its own */
void status_print(struct sw_buf *out, const json_t *report, bool all, size_t lines, int64_t now_ns);
/** status_ties() - append a sentence without its period that names the labels for the first @most of @ties, the member "Ties"
 * of an element of Stacks.Survival; nothing if it is empty. It is not escaped. */
void status_ties(struct sw_buf *out, const json_t *ties, size_t most);
/** status_survival() - append a sentence without its period about @stack, an element of Stacks.Survival. It is not
 * escaped. @now_ns: the manager's time. Return: the command for its first cause, borrowed; "" if there is none. */
const char *status_survival(struct sw_buf *out, const json_t *stack, int64_t now_ns);

#endif
