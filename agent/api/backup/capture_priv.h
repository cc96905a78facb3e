/* SPDX-License-Identifier: Apache-2.0
 * capture_priv.h - declarations shared by capture.c and capture_routes.c. */
#ifndef SWARM_AGENT_API_BACKUP_CAPTURE_PRIV_H
#define SWARM_AGENT_API_BACKUP_CAPTURE_PRIV_H

#include "agent/api/backup/priv.h"
#include "agent/api/backup/sources.h"
#include "common/io/timer.h"

enum capture_state {
    CAPTURE_WAITING,
    CAPTURE_BEFORE,
    CAPTURE_SCANNING,
    CAPTURE_COPYING,
    CAPTURE_PAUSING,
    CAPTURE_PAUSED,
    CAPTURE_FINISHING,
    CAPTURE_READING,
    CAPTURE_COMPARING,
    CAPTURE_MARKING,
    CAPTURE_READING_PAUSED,
    CAPTURE_CHECKING,
    CAPTURE_MARKING_AGAIN,
    CAPTURE_AFTER,
    CAPTURE_READY,
    CAPTURE_STATES
};

struct capture {
    struct sw_list link; /* node_backup.captures */
    struct node_backup *b;
    char id[SW_ID_CHARS + 1];
    enum capture_state state;
    struct http_request *req; /* gets JSON lines; NULL while the client reads */

    /* What the client has asked for. */
    char *batch; /* or NULL */
    bool can_confirm;
    int64_t requested_s; /* wall clock */
    struct sw_strs names, previous;

    /* Renewed when the capture begins again. */
    struct sources *sources; /* in the order of @names */
    struct local_copy *copy; /* likewise */
    struct sw_strs paused_names;
    int64_t began_ns;        /* wall clock */
    struct sw_strs warnings; /* of the commands */
    bool exported;           /* the client reads archives, not directories */

    bool must_copy, copy_failed;    /* as in struct way_group */
    struct sw_work *step;           /* or NULL */
    unsigned restarts;              /* how often it has begun again */
    unsigned attempts;              /* failed pauses */
    bool owes_after;                /* node_backup.hooks belongs to this capture */
    struct archive_export *archive; /* or NULL */
    struct volume_pause *pause;     /* or NULL */
    struct sw_timer pause_limit;
    int64_t pause_began_ns, longest_pause_ns, pause_limit_ns;
    struct sw_timer tick;
    unsigned idle_s;
};

/* capture.c */
/** capture_new() - a capture without volumes, which is in no list. Release with capture_free(). */
struct capture *capture_new(struct node_backup *b);
void capture_free(struct capture *c);
/** capture_find_sources() - look up @c->names. Return: as sources_add(). */
[[nodiscard]] int capture_find_sources(struct capture *c, struct sw_err *err);
/** capture_start(), capture_confirm() - go on, with the progress and the result to the stream @c->req. */
void capture_start(struct capture *c);
void capture_confirm(struct capture *c);
/** capture_fail() - tell the client @why, now or at its next request, and free @c. */
void capture_fail(struct capture *c, const char *why);
/** capture_is_readable() - whether the client may read the volumes. */
bool capture_is_readable(const struct capture *c);

/* capture_routes.c */
/** capture_json() - the last line of a response. */
json_t *capture_json(const struct capture *c);
/** capture_note_dropped() - remember @why for later requests. */
void capture_note_dropped(const struct capture *c, const char *why);

#endif
