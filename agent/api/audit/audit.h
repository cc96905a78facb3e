/* SPDX-License-Identifier: Apache-2.0
 * audit.h - log each change that is made through the API, with its author and its result.
 *
 * A request gets its line when its response is complete. A stream that only reads, and a hijacked
 * connection such as that of an exec, get it when the response begins, because they may stay open
 * for days. All functions run on the loop thread. */
#ifndef SWARM_AGENT_API_AUDIT_AUDIT_H
#define SWARM_AGENT_API_AUDIT_AUDIT_H

#include "agent/api/audit/log_file.h"

#define AUDIT_BYTES_MIN ((int64_t)64 << 10)

struct audit; /* opaque */
struct ctr_table;
struct http_request;
struct http_router;

struct audit_options { /* all borrowed; they must outlive the last request */
    struct uv_loop_s *loop;
    const char *state_dir; /* the log is in its subdirectory "audit" */
    const char *hostname;
    const struct ctr_table *containers; /* may be NULL */
    int64_t max_bytes; /* of all files; 0: write no log, but still tell the manager the authors */
};

/** audit_new() - @out: returned; release with audit_stop() and then audit_free().
 * Return: 0; the errors of audit_log_new(). */
[[nodiscard]] int audit_new(struct audit **out, const struct audit_options *o, struct sw_err *err);
/** audit_stop() - let the loop end. No request may arrive afterwards, but open ones may finish. */
void audit_stop(struct audit *a);
/** audit_free() - log the unfinished requests as interrupted, and sync the log. It blocks, so call it
 * after the loop has ended. No request may finish afterwards. */
void audit_free(struct audit *a);

/** Writes the name of the object that @req refers to into @out, which has @size bytes.
 * Return: false if the name is unknown. */
typedef bool audit_name_fn(void *arg, const struct http_request *req, char *out, size_t size);
/** audit_resolve_names() - call @fn for each logged request before its handler. A name that the
 * handler reports with http_set_object_name() takes precedence. @arg is borrowed. */
void audit_resolve_names(struct audit *a, audit_name_fn *fn, void *arg);

/** audit_watch_clients() - log the requests of @r, which clients send. Each one that is logged gets
 * DOCKER_AUTHOR_HEADER; the client's own is removed from all. */
void audit_watch_clients(struct audit *a, struct http_router *r);
/** audit_watch_managers() - log the requests of @r, which only managers can send. Their
 * DOCKER_AUTHOR_HEADER is trusted. */
void audit_watch_managers(struct audit *a, struct http_router *r);

/** audit_read() - like audit_log_read(). Return: also SW_E_CONFLICT if no log is written. */
[[nodiscard]] int audit_read(struct audit *a, const struct audit_query *q, audit_read_done *done,
                             void *arg, struct sw_err *err);

#endif
