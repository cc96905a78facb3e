/* SPDX-License-Identifier: Apache-2.0
 * probe.c - the state of a plugin.
 *
 *   ACTIVATING, FAILED, REFUSED --locate, Plugin.Activate, Capabilities--> READY
 *   READY --locate, Capabilities--> READY
 *
 * An error in any step leads to FAILED or REFUSED. Either a probe or its timer is always running. */
#include <netdb.h>
#include <string.h>

#include "agent/base/problem/problem.h"
#include "agent/volume/plugin/client/plugin_priv.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/log/log.h"
#include "common/rules/shown_text.h"

#define TIMEOUT_MS         10000
#define LOOKUP_MS          30000
#define INTERVAL_MS        10000
#define RETRY_MS           1000
#define RETRY_AWAITED_MS   100                      /* while calls wait */
#define PROBLEM_AFTER_MS   10000                    /* a restart of the plugin is not a problem */
#define TIMEOUT_PROBLEM_MS (PLUGIN_CALL_MS + 60000) /* repeated timeouts are one problem */

static void enter(struct plugin *p, enum plugin_state state, uint64_t next_probe_ms)
{
    const struct plugins_options *o = &p->all->o;
    const bool changed = (p->state == PLUGIN_READY) != (state == PLUGIN_READY);

    p->state = state;
    plugin_request_cancel(sw_steal(p->probe));
    sw_work_abandon(sw_steal(p->lookup));
    sw_timer_start(&p->next_probe, next_probe_ms);
    plugin_calls_resume(p);
    if (changed && o->on_change != NULL)
        o->on_change(o->arg);
}

void plugin_activate(struct plugin *p)
{
    enter(p, PLUGIN_ACTIVATING, 0);
}

void plugin_fail(struct plugin *p, const struct sw_err *err)
{
    p->error = *err;
    sw_shown_text(p->error.msg, sizeof(p->error.msg));
    if (p->failed_ms == 0) {
        p->failed_ms = plugin_now_ms();
        log_info("plugin is not available plugin=%s error=\"%s\"", p->name, p->error.msg);
    }
    if (err->code == SW_E_UNSUPPORTED)
        enter(p, PLUGIN_REFUSED, INTERVAL_MS);
    else
        enter(p, PLUGIN_FAILED, sw_list_empty(&p->calls) ? RETRY_MS : RETRY_AWAITED_MS);
}

void plugin_note_timeout(struct plugin *p, const char *method)
{
    p->timed_out = method;
    p->timed_out_ms = plugin_now_ms();
}

static void on_capabilities(void *arg, const json_t *reply, const struct sw_err *err)
{
    struct plugin *p = arg;

    p->probe = NULL;
    /* The method is optional, so any reply will do. */
    if (err != NULL && (err->code == SW_E_UNAVAILABLE || err->code == SW_E_DEADLINE)) {
        plugin_fail(p, err);
        return;
    }
    if (err == NULL)
        p->global = plugin_decode_is_global(reply);
    if (p->state != PLUGIN_READY)
        log_info("volume plugin is ready plugin=%s", p->name);
    p->was_ready = true;
    p->failed_ms = 0;
    enter(p, PLUGIN_READY, INTERVAL_MS);
}

static void ask_capabilities(struct plugin *p)
{
    p->probe = plugin_request(p, "VolumeDriver.Capabilities", NULL, TIMEOUT_MS, on_capabilities, p);
}

static void on_activated(void *arg, const json_t *reply, const struct sw_err *err)
{
    struct plugin *p = arg;
    struct sw_err refusal;

    p->probe = NULL;
    if (err != NULL)
        plugin_fail(p, err);
    else if (plugin_decode_activation(reply, &refusal) < 0)
        plugin_fail(p, &refusal);
    else
        ask_capabilities(p);
}

static void handshake(struct plugin *p)
{
    p->probe = plugin_request(p, "Plugin.Activate", NULL, TIMEOUT_MS, on_activated, p);
}

/* Look up the host name in a spec file before each handshake. If it has several addresses,
 * each attempt uses the next one. */

struct lookup {
    struct sw_hostport name;
    unsigned attempt;
    struct sockaddr_storage found;
};

static int look_up(void *data, struct sw_err *err)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct lookup *l = data;
    struct addrinfo *list;
    const struct addrinfo *a;
    const int r = getaddrinfo(l->name.host, NULL, &hints, &list);

    if (r != 0)
        return sw_err_set(err, SW_E_UNAVAILABLE, "look up %s: %s", l->name.host, gai_strerror(r));
    a = list;
    for (unsigned i = 0; i < l->attempt % 256; i++)
        a = a->ai_next != NULL ? a->ai_next : list;
    (void)sw_ip_sockaddr(sw_ip_of_sockaddr(a->ai_addr), l->name.port, &l->found);
    freeaddrinfo(list);
    return 0;
}

static void on_looked_up(void *arg, void *data, const struct sw_err *err)
{
    const struct lookup *l = data;
    struct plugin *p = arg;

    p->lookup = NULL;
    if (err != NULL) {
        plugin_fail(p, err);
        return;
    }
    p->address.tcp = l->found;
    handshake(p);
}

static void resolve(struct plugin *p)
{
    const struct lookup l = { .name = p->address.name, .attempt = p->lookups++ };
    const struct sw_work_ops ops = { .work = look_up,
                                     .done = on_looked_up,
                                     .free = sw_free,
                                     .data = sw_memdup(&l, sizeof(l)),
                                     .arg = p,
                                     .deadline_ms = LOOKUP_MS,
                                     .what = "look up its host name" };
    struct sw_err err;

    if (sw_work_start(&p->lookup, p->all->o.loop, &ops, &err) == 0)
        return;
    sw_free(ops.data);
    plugin_fail(p, &err);
}

static void connect_to(struct plugin *p, const struct plugin_address *address)
{
    p->address = *address;
    if (address->name.host[0] != '\0')
        resolve(p);
    else
        handshake(p);
}

void plugin_probe(void *arg)
{
    struct plugin *p = arg;
    struct plugin_address address;
    struct sw_err err;
    const int r = p->socket != NULL ? plugin_address_unix(p->socket, &address, &err)
                                    : plugin_locate(&p->all->o, p->name, &address, &err);

    if (r < 0)
        plugin_fail(p, &err);
    else if (p->state != PLUGIN_READY)
        connect_to(p, &address);
    else if (strcmp(address.text, p->address.text) != 0)
        plugin_activate(p);
    else
        ask_capabilities(p);
    if (r == SW_E_NOT_FOUND && sw_list_empty(&p->calls) &&
        plugins_count_volumes(p->all, p->name) == 0)
        plugin_free(p);
}

/* A file that was left behind, or another program's network plugin, is not this node's problem. */
static bool is_needed(const struct plugin *p)
{
    return p->was_ready || p->socket != NULL || plugins_count_volumes(p->all, p->name) > 0;
}

void plugins_report_problem(const struct plugins *all)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    sw_list_each(l, &all->list)
    {
        const struct plugin *p = sw_list_entry(l, struct plugin, link);
        const char *separator = text.len > 0 ? "; " : "";

        if ((p->state == PLUGIN_FAILED || p->state == PLUGIN_REFUSED) &&
            plugin_now_ms() - p->failed_ms >= PROBLEM_AFTER_MS && is_needed(p))
            sw_buf_printf(&text, "%svolume plugin %s is not available: %s", separator, p->name,
                          p->error.msg);
        else if (p->timed_out != NULL && plugin_now_ms() - p->timed_out_ms < TIMEOUT_PROBLEM_MS)
            sw_buf_printf(&text, "%svolume plugin %s did not answer %s", separator, p->name,
                          p->timed_out);
    }
    if (text.len > 0)
        problem_set("volume-plugin", 0, PROBLEM_WARNING, "%s", sw_buf_str(&text));
    else
        problem_clear("volume-plugin", 0);
}
