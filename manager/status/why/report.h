/* SPDX-License-Identifier: Apache-2.0
 * report.h - the report on one service, as JSON, made in bounded steps while the view changes.
 *
 * The manual's API reference describes the members. No event loop, socket or clock is used. */
#ifndef SWARM_MANAGER_STATUS_WHY_REPORT_H
#define SWARM_MANAGER_STATUS_WHY_REPORT_H

#include "common/base/buf.h"
#include "manager/view/view.h"

struct sw_strs;

struct why_options {
    uint64_t service; /* key */
    size_t max_nodes; /* that are listed; the others are only counted. 0: no limit */
    bool output;      /* include what tasks and health probes have printed */
    bool labels;      /* include the names and values of labels */

    bool node_failure; /* make the report of node_failure.h instead, with the following options */
    uint64_t node;     /* the key of the only node to report; 0: all */
    /** images_only_on() - as image_copies_only_on() of the dispatcher. May be NULL. */
    bool (*images_only_on)(void *arg, uint64_t node, struct sw_strs *out);
    void *arg;
};

struct why_report; /* opaque */

/** why_report_new() - @v is borrowed and observed until why_report_free(); @o is copied. */
struct why_report *why_report_new(struct view *v, const struct why_options *o);

#define WHY_MORE 1
/**
 * why_report_step() - do a few milliseconds of work
 * @now_ns: wall clock
 * @json:   must be empty; receives the report when 0 is returned
 *
 * Return: WHY_MORE; 0 at the end; SW_E_NOT_FOUND if the service has been removed; -ENOMEM. It may
 * be called again only after WHY_MORE.
 */
[[nodiscard]] int why_report_step(struct why_report *r, int64_t now_ns, struct sw_buf *json,
                                  struct sw_err *err);

/** why_report_release_some() - free a bounded part of @r, after which it can no longer step.
 * Return: true when why_report_free() has little left to do. */
bool why_report_release_some(struct why_report *r);
/** why_report_free() - legal at any time, and with NULL. */
void why_report_free(struct why_report *r);

#endif
