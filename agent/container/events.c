/* SPDX-License-Identifier: Apache-2.0
 * events.c - container events, and the connect and disconnect events of networks. As in dockerd, a
 * container event has the labels, image and name as attributes. Source: moby daemon/events.go. */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/spec/labels.h"
#include "agent/container/spec/spec.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/rules/predefined.h"
#include "common/rules/signal_name.h"

/* ---- containers ------------------------------------------------------------------------------ */

struct attributes {
    struct event_attribute *list;
    char **names; /* copies of the label keys */
    size_t n, capacity;
};

static void count_label(void *arg, const char *key, size_t n, const char *value)
{
    (void)key;
    (void)n;
    (void)value;
    ((struct attributes *)arg)->capacity++;
}

static void add_label(void *arg, const char *key, size_t n, const char *value)
{
    struct attributes *a = arg;

    a->names[a->n] = sw_strndup(key, n);
    a->list[a->n] = (struct event_attribute){ a->names[a->n], value };
    a->n++;
}

static void emit(const struct ctr *ctr, const struct image_config *image, const char *action,
                 const struct event_attribute *more, size_t n_more)
{
    struct event e = { .type = "container", .action = action, .id = ctr->id };
    struct attributes a = { .capacity = 0 };
    size_t n_labels;

    labels_each(image, ctr_spec(ctr), count_label, &a);
    a.list = sw_calloc(a.capacity + n_more + 2, sizeof(*a.list));
    a.names = sw_calloc(a.capacity + 1, sizeof(*a.names));
    labels_each(image, ctr_spec(ctr), add_label, &a);
    n_labels = a.n;
    for (size_t i = 0; i < n_more; i++)
        a.list[a.n++] = more[i];
    a.list[a.n++] = (struct event_attribute){ "image", ctr_spec(ctr)->container->image };
    a.list[a.n++] = (struct event_attribute){ "name", ctr_spec(ctr)->name };
    e.attributes = a.list;
    e.n_attributes = a.n;
    event_emit(ctr->table->o.events, &e);
    while (n_labels > 0)
        sw_free(a.names[--n_labels]);
    sw_free(a.names);
    sw_free(a.list);
}

static struct image_config *image_of(const struct ctr *ctr)
{
    struct image_config *image = NULL;
    struct sw_err ignored;

    return image_resolve(ctr->table->o.images, ctr->record->image, &image, &ignored) == 0 ? image
                                                                                          : NULL;
}

void ctr_emit_event(const struct ctr *ctr, const char *action, const struct event_attribute *more,
                    size_t n)
{
    struct image_config *image;

    if (ctr->table->o.events == NULL)
        return;
    image = image_of(ctr);
    emit(ctr, image, action, more, n);
    image_config_free(image);
}

void ctr_emit_action(const struct ctr *ctr, const char *action)
{
    ctr_emit_event(ctr, action, NULL, 0);
}

static int stop_signal(const struct ctr *ctr, const struct image_config *image)
{
    const char *name = ctr_spec(ctr)->container->stop_signal;
    int signo;

    if (name[0] == '\0' && image != NULL)
        name = image->stop_signal;
    signo = sw_signal(name);
    return signo != 0 ? signo : SIGTERM;
}

int ctr_stop_signal(const struct ctr *ctr)
{
    struct image_config *image = image_of(ctr);
    int signo = stop_signal(ctr, image);

    image_config_free(image);
    return signo;
}

static void emit_kill(const struct ctr *ctr, const struct image_config *image, int signo)
{
    char number[12];
    const struct event_attribute signal = { "signal", number };

    (void)snprintf(number, sizeof(number), "%d", signo);
    emit(ctr, image, "kill", &signal, 1);
}

void ctr_emit_kill(const struct ctr *ctr, int signo)
{
    struct image_config *image;

    if (ctr->table->o.events == NULL)
        return;
    image = image_of(ctr);
    emit_kill(ctr, image, signo != 0 ? signo : stop_signal(ctr, image));
    image_config_free(image);
}

void ctr_emit_stop_signal(const struct ctr *ctr)
{
    if (ctr->grace_ms != 0) /* otherwise ctr_emit_die() reports the SIGKILL */
        ctr_emit_kill(ctr, 0);
}

/* Whether the shim sent SIGKILL at the end of the grace period. */
static bool was_killed(const struct ctr *ctr, const struct image_config *image)
{
    return ctr->stopping && ctr->exit.signal == SIGKILL && !ctr->exit.oom_killed &&
           (ctr->grace_ms == 0 || stop_signal(ctr, image) != SIGKILL);
}

void ctr_emit_die(const struct ctr *ctr)
{
    char code[12];
    char seconds[24];
    const struct event_attribute more[] = { { "execDuration", seconds }, { "exitCode", code } };
    struct image_config *image;

    if (ctr->table->o.events == NULL || !ctr->exit.started)
        return;
    image = image_of(ctr);
    (void)snprintf(code, sizeof(code), "%d", ctr->exit.code);
    (void)snprintf(seconds, sizeof(seconds), "%lld",
                   (long long)((ctr->exit.finished_ns - ctr->exit.started_ns) / SW_NS_PER_S));
    if (ctr->exit.oom_killed)
        emit(ctr, image, "oom", NULL, 0);
    if (was_killed(ctr, image))
        emit_kill(ctr, image, SIGKILL);
    emit(ctr, image, "die", more, SW_ARRAY_LEN(more));
    image_config_free(image);
}

/* ---- networks -------------------------------------------------------------------------------- */

static void emit_network(const struct ctr *ctr, bool connected, const char *id, const char *name,
                         const char *driver)
{
    const struct event_attribute a[] = { { "container", ctr->id },
                                         { "name", name },
                                         { "type", driver } };
    struct event e = { .type = "network",
                       .action = connected ? "connect" : "disconnect",
                       .id = id,
                       .attributes = a,
                       .n_attributes = SW_ARRAY_LEN(a) };

    event_emit(ctr->table->o.events, &e);
}

static const char *predefined_network(const struct ctr *ctr)
{
    Swarm__V1__NetworkAttachment__Kind kind = spec_network(ctr_spec(ctr));

    if (kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST)
        return "host";
    return kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE ? "none" : "bridge";
}

void ctr_emit_network_event(const struct ctr *ctr, bool connected, const struct ctr_network *n)
{
    if (ctr->table->o.events != NULL)
        emit_network(ctr, connected, n->id, n->name, n->driver);
}

void ctr_emit_network_events(const struct ctr *ctr, bool connected)
{
    const struct net_result *r;
    const struct sw_predefined *own;
    size_t n = 0;

    if (ctr->table->o.events == NULL)
        return;
    r = net_result_of(ctr->table->o.net, ctr->id);
    for (size_t i = 0; r != NULL && i < r->n_ifaces; i++) {
        const Swarm__V1__NetworkTable *t = net_table_of(ctr->table->o.net, r->ifaces[i].network);

        if (t == NULL)
            continue;
        emit_network(ctr, connected, t->id, t->name,
                     t->local != NULL ? t->local->driver : "overlay");
        n++;
    }
    if (n > 0 || (r == NULL && !ctr_has_no_interfaces(ctr)) || ctr_shares_network(ctr))
        return;
    own = sw_predefined_find(predefined_network(ctr));
    emit_network(ctr, connected, own->id, own->name, own->driver);
}
