/* SPDX-License-Identifier: Apache-2.0
 * plugin_priv.h - declarations shared by the files of agent/volume/plugin/client. */
#ifndef SWARM_AGENT_VOLUME_PLUGIN_CLIENT_PLUGIN_PRIV_H
#define SWARM_AGENT_VOLUME_PLUGIN_CLIENT_PLUGIN_PRIV_H

#include "agent/volume/plugin/client/call.h"
#include "agent/volume/plugin/client/decode.h"
#include "common/base/list.h"
#include "common/io/timer.h"
#include "common/io/work.h"

struct plugin {
    struct sw_list link; /* plugins.list */
    struct plugins *all;
    char *name;
    /* From plugins_register(). @socket is NULL for a plugin from a directory. */
    char *socket, *propagated_mount, *propagated_host, *rootfs;

    enum plugin_state state;
    struct sw_err error;   /* why it is FAILED or REFUSED */
    uint64_t failed_ms;    /* time of the first failure since it was ready, or 0 */
    const char *timed_out; /* the last method that got no reply, or NULL */
    uint64_t timed_out_ms;
    bool was_ready;
    bool global;
    struct plugin_address address;
    struct sw_timer next_probe;
    struct plugin_request *probe; /* in progress, or NULL */
    struct sw_work *lookup;       /* of its host name, or NULL */
    unsigned lookups;             /* so far */
    struct sw_list calls;         /* call.c */
    uint64_t next_serial_ms;      /* call.c: no serial call is sent before this time */
};

struct plugins {
    struct plugins_options o;
    struct sw_list list;
    struct sw_timer scan;
};

/* table.c */
struct plugin *plugin_find(const struct plugins *all, const char *name); /* NULL: none */
void plugin_free(struct plugin *p);

/* discover.c */
/** plugin_discover() - add the names of the plugins in the directories to the sorted list @out. */
void plugin_discover(const struct plugins_options *o, struct sw_strs *out);
/** plugin_locate() - find the socket or spec file of @name. Return: 0; SW_E_NOT_FOUND;
 * SW_E_UNSUPPORTED if it cannot be used. */
[[nodiscard]] int plugin_locate(const struct plugins_options *o, const char *name,
                                struct plugin_address *out, struct sw_err *err);

/* probe.c */
void plugin_probe(void *arg); /* callback of plugin.next_probe; may free the plugin */
/** plugin_activate() - forget the plugin's state, and begin with a new handshake. */
void plugin_activate(struct plugin *p);
/** plugin_fail() - the plugin is not ready, because of @err (copied). It is probed again. */
void plugin_fail(struct plugin *p, const struct sw_err *err);
/** plugin_note_timeout() - a call of @method (static) got no reply, although probes may get one. */
void plugin_note_timeout(struct plugin *p, const char *method);
/** plugins_report_problem() - set or clear the node problem "volume-plugin". */
void plugins_report_problem(const struct plugins *all);

/* call.c */
/** plugin_calls_resume() - let the waiting calls of @p look at its state again. */
void plugin_calls_resume(struct plugin *p);
/** plugin_calls_abort() - fail the calls that have been sent, in a later iteration of the loop. */
void plugin_calls_abort(struct plugin *p);

/* request.c */
/** plugin_request() - one HTTP exchange with @p, whatever its state. @body is borrowed for the call, and
 * may be NULL. Return: a handle that is valid until @done is called. */
struct plugin_request *plugin_request(const struct plugin *p, const char *method,
                                      const json_t *body, uint64_t timeout_ms, plugin_done *done,
                                      void *arg);
/** plugin_request_abort() - close the connection; @done follows with SW_E_PROTOCOL. */
void plugin_request_abort(struct plugin_request *r);
void plugin_request_cancel(struct plugin_request *r); /* @r may be NULL */

#endif
