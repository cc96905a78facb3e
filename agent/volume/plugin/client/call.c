/* SPDX-License-Identifier: Apache-2.0
 * call.c - a call waits until its plugin is ready. It is sent again only if the connection was
 * refused, because Mount and Unmount need not be idempotent. */
#include "agent/volume/plugin/client/call.h"

#include <string.h>

#include "agent/volume/plugin/client/plugin_priv.h"
#include "common/base/alloc.h"

#define SERIAL_PAUSE_MS 100

struct plugin_call {
    struct sw_list link;   /* plugin.calls */
    struct plugin *plugin; /* NULL if there is none with @name */
    char *name;
    const char *method;
    json_t *body;
    bool no_retry;
    bool serial;              /* see is_serial() */
    bool queued;              /* it has been waiting for an earlier serial call */
    uint64_t queued_until_ms; /* the limit for that */
    struct sw_timer wake;
    uint64_t wait_until_ms;         /* by plugin_now_ms() */
    struct plugin_request *request; /* NULL while it waits */
    plugin_done *done;
    void *arg;
};

void plugin_call_cancel(struct plugin_call *c)
{
    if (c == NULL)
        return;
    plugin_request_cancel(c->request);
    sw_list_del(&c->link);
    if (c->plugin != NULL && c->serial) {
        c->plugin->next_serial_ms = plugin_now_ms() + SERIAL_PAUSE_MS;
        plugin_calls_resume(c->plugin);
    }
    sw_timer_fini(&c->wake);
    json_decref(c->body);
    sw_free(c->name);
    sw_free(c);
}

static void finish(struct plugin_call *c, const json_t *reply, const struct sw_err *err)
{
    c->done(c->arg, reply, err);
    plugin_call_cancel(c);
}

static void on_reply(void *arg, const json_t *reply, const struct sw_err *failed)
{
    struct plugin_call *c = arg;
    struct sw_err err;

    c->request = NULL;
    if (failed == NULL) {
        finish(c, reply, NULL);
        return;
    }
    if (failed->code == SW_E_UNAVAILABLE) {
        plugin_fail(c->plugin, failed); /* this call waits again */
        return;
    }
    err = *failed;
    (void)sw_err_wrap(&err, "%s", c->method);
    if (err.code == SW_E_DEADLINE)
        plugin_note_timeout(c->plugin, c->method);
    (void)sw_err_wrap(&err, "volume plugin %s", c->name);
    finish(c, NULL, &err);
}

static void refuse(struct plugin_call *c)
{
    const struct plugin *p = c->plugin;
    struct sw_err err;

    if (p == NULL)
        (void)sw_err_set(&err, SW_E_NOT_FOUND,
                         "error looking up volume plugin %s: plugin \"%s\" not found", c->name,
                         c->name);
    else if (p->state == PLUGIN_REFUSED)
        (void)sw_err_set(&err, SW_E_UNSUPPORTED, "plugin %s cannot be used: %s", c->name,
                         p->error.msg);
    else
        (void)sw_err_set(&err, SW_E_UNAVAILABLE, "volume plugin %s is not available: %s", c->name,
                         p->state == PLUGIN_FAILED ? p->error.msg : "it is still starting");
    finish(c, NULL, &err);
}

/* rclone's plugin (1.60) deadlocks for good if these calls overlap or follow each other closely, even
 * for different volumes. It handles them under one lock, so sending one at a time costs only the pauses. */
static bool is_serial(const char *name, const char *method)
{
    return strstr(name, "rclone") != NULL && (strcmp(method, "VolumeDriver.Mount") == 0 ||
                                              strcmp(method, "VolumeDriver.Unmount") == 0);
}

static bool follows_serial_call(const struct plugin_call *c)
{
    for (struct sw_list *l = c->link.prev; l != &c->plugin->calls; l = l->prev) {
        if (sw_list_entry(l, struct plugin_call, link)->serial)
            return true;
    }
    return false;
}

/* The end of each earlier call resumes this one. A Mount may thus be sent after its task was stopped, which
 * is harmless because rclone does not attach a volume to one node. */
static void send_in_order(struct plugin_call *c, uint64_t now_ms)
{
    const struct plugin *p = c->plugin;
    const bool pauses = now_ms < p->next_serial_ms;
    struct sw_err err;

    c->queued = c->serial && (pauses || follows_serial_call(c));
    if (!c->queued) {
        c->request = plugin_request(p, c->method, c->body, PLUGIN_CALL_MS, on_reply, c);
    } else if (now_ms < c->queued_until_ms) {
        sw_timer_start(&c->wake, (pauses ? p->next_serial_ms : c->queued_until_ms) - now_ms);
    } else {
        (void)sw_err_set(&err, SW_E_UNAVAILABLE, "volume plugin %s is busy with other volumes",
                         c->name);
        finish(c, NULL, &err);
    }
}

static void on_wake(void *arg)
{
    struct plugin_call *c = arg;
    const uint64_t now_ms = plugin_now_ms();
    const struct plugin *p = c->plugin;

    if (c->queued)
        c->wait_until_ms = now_ms + PLUGIN_WAIT_MS;
    c->queued = false;
    if (p == NULL || p->state == PLUGIN_REFUSED || (p->state == PLUGIN_FAILED && c->no_retry) ||
        now_ms >= c->wait_until_ms)
        refuse(c);
    else if (p->state == PLUGIN_READY)
        send_in_order(c, now_ms);
    else
        sw_timer_start(&c->wake, c->wait_until_ms - now_ms);
}

void plugin_calls_resume(struct plugin *p)
{
    sw_list_each(l, &p->calls)
    {
        struct plugin_call *c = sw_list_entry(l, struct plugin_call, link);

        if (c->request == NULL)
            sw_timer_start(&c->wake, 0);
    }
}

void plugin_calls_abort(struct plugin *p)
{
    sw_list_each(l, &p->calls)
    {
        struct plugin_call *c = sw_list_entry(l, struct plugin_call, link);

        if (c->request != NULL)
            plugin_request_abort(c->request);
    }
}

struct plugin_call *plugin_call(struct plugins *all, const char *name, const char *method,
                                json_t *body, plugin_done *done, void *arg)
{
    struct plugin_call *c = sw_malloc(sizeof(*c));

    if (plugin_find(all, name) == NULL)
        plugins_scan(all);
    *c = (struct plugin_call){ .plugin = plugin_find(all, name),
                               .name = sw_strdup(name),
                               .method = method,
                               .body = body,
                               .wait_until_ms = plugin_now_ms() + PLUGIN_WAIT_MS,
                               .done = done,
                               .arg = arg };
    sw_list_init(&c->link);
    sw_timer_init(&c->wake, all->o.loop, on_wake, c);
    sw_timer_start(&c->wake, 0);
    if (c->plugin == NULL)
        return c;
    c->serial = is_serial(name, method);
    c->queued_until_ms = plugin_now_ms() + PLUGIN_CALL_MS;
    sw_list_push_back(&c->plugin->calls, &c->link);
    if (c->plugin->state == PLUGIN_REFUSED) /* its spec file may have been corrected */
        plugin_activate(c->plugin);
    else if (c->plugin->state == PLUGIN_FAILED && c->plugin->probe == NULL &&
             c->plugin->lookup == NULL)
        sw_timer_start(&c->plugin->next_probe, 0);
    return c;
}

struct plugin_call *plugin_call_now(struct plugins *all, const char *name, const char *method,
                                    plugin_done *done, void *arg)
{
    struct plugin_call *c = plugin_call(all, name, method, NULL, done, arg);

    c->no_retry = true;
    return c;
}
