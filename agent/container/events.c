/* SPDX-License-Identifier: Apache-2.0
 * events.c - events of containers and of the networks they join, as dockerd tells them: with the
 * container's labels, its image and its name. Source: moby daemon/events.go. */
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
    char **names; /* of labels: copies */
    size_t n, room;
};

static void count_label(void *arg, const char *key, size_t n, const char *value)
{
    (void)key;
    (void)n;
    (void)value;
    ((struct attributes *)arg)->room++;
}

static void add_label(void *arg, const char *key, size_t n, const char *value)
{
    struct attributes *a = arg;

    a->names[a->n] = sw_strndup(key, n);
    if (a->names[a->n] == NULL)
        return;
    a->list[a->n] = (struct event_attribute){ a->names[a->n], value };
    a->n++;
}

static void tell(const struct ctr *b, const struct image_config *image, const char *action,
                 const struct event_attribute *more, size_t n_more)
{
    struct event e = { .type = "container", .action = action, .id = b->id };
    struct attributes a = { .room = 0 };
    size_t n_labels;

    labels_each(image, ctr_spec(b), count_label, &a);
    a.list = sw_calloc(a.room + n_more + 2, sizeof(*a.list));
    a.names = sw_calloc(a.room + 1, sizeof(*a.names));
    if (a.list != NULL && a.names != NULL) {
        labels_each(image, ctr_spec(b), add_label, &a);
        n_labels = a.n;
        for (size_t i = 0; i < n_more; i++)
            a.list[a.n++] = more[i];
        a.list[a.n++] = (struct event_attribute){ "image", ctr_spec(b)->container->image };
        a.list[a.n++] = (struct event_attribute){ "name", ctr_spec(b)->name };
        e.attributes = a.list;
        e.n_attributes = a.n;
        event_emit(b->all->o.events, &e);
        while (n_labels > 0)
            sw_free(a.names[--n_labels]);
    }
    sw_free(a.names);
    sw_free(a.list);
}

static struct image_config *image_of(const struct ctr *b)
{
    struct image_config *image = NULL;
    struct sw_err ignored;

    return image_resolve(b->all->o.images, b->record->image, &image, &ignored) == 0 ? image : NULL;
}

void ctr_emit_event(const struct ctr *b, const char *action, const struct event_attribute *more,
                    size_t n)
{
    struct image_config *image;

    if (b->all->o.events == NULL)
        return;
    image = image_of(b);
    tell(b, image, action, more, n);
    image_config_free(image);
}

void ctr_happened(const struct ctr *b, const char *action)
{
    ctr_emit_event(b, action, NULL, 0);
}

static int stop_signal(const struct ctr *b, const struct image_config *image)
{
    const char *name = ctr_spec(b)->container->stop_signal;
    int signo;

    if (name[0] == '\0' && image != NULL)
        name = image->stop_signal;
    signo = sw_signal(name);
    return signo != 0 ? signo : SIGTERM;
}

static void tell_signal(const struct ctr *b, const struct image_config *image, int signo)
{
    char number[12];
    const struct event_attribute signal = { "signal", number };

    (void)snprintf(number, sizeof(number), "%d", signo);
    tell(b, image, "kill", &signal, 1);
}

void ctr_sent(const struct ctr *b, int signo)
{
    struct image_config *image;

    if (b->all->o.events == NULL)
        return;
    image = image_of(b);
    tell_signal(b, image, signo != 0 ? signo : stop_signal(b, image));
    image_config_free(image);
}

void ctr_signaled(const struct ctr *b)
{
    if (b->grace_ms != 0) /* else it is killed at once, which is told with its death */
        ctr_sent(b, 0);
}

/* Its grace was over: the shim sent the last signal by itself. */
static bool was_killed(const struct ctr *b, const struct image_config *image)
{
    return b->stopping && b->exit.signal == SIGKILL && !b->exit.oom_killed &&
           (b->grace_ms == 0 || stop_signal(b, image) != SIGKILL);
}

void ctr_died(const struct ctr *b)
{
    char code[12];
    char seconds[24];
    const struct event_attribute more[] = { { "execDuration", seconds }, { "exitCode", code } };
    struct image_config *image;

    if (b->all->o.events == NULL || !b->exit.started)
        return;
    image = image_of(b);
    (void)snprintf(code, sizeof(code), "%d", b->exit.code);
    (void)snprintf(seconds, sizeof(seconds), "%lld",
                   (long long)((b->exit.finished_ns - b->exit.started_ns) / SW_NS_PER_S));
    if (b->exit.oom_killed)
        tell(b, image, "oom", NULL, 0);
    if (was_killed(b, image))
        tell_signal(b, image, SIGKILL);
    tell(b, image, "die", more, SW_ARRAY_LEN(more));
    image_config_free(image);
}

/* ---- networks -------------------------------------------------------------------------------- */

static void tell_network(const struct ctr *b, bool joined, const char *id, const char *name,
                         const char *driver)
{
    const struct event_attribute a[] = { { "container", b->id },
                                         { "name", name },
                                         { "type", driver } };
    struct event e = { .type = "network",
                       .action = joined ? "connect" : "disconnect",
                       .id = id,
                       .attributes = a,
                       .n_attributes = SW_ARRAY_LEN(a) };

    event_emit(b->all->o.events, &e);
}

static const char *own_network(const struct ctr *b)
{
    Swarm__V1__NetworkAttachment__Kind kind = spec_network(ctr_spec(b));

    if (kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST)
        return "host";
    return kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE ? "none" : "bridge";
}

void ctr_emit_network_event(const struct ctr *b, bool joined, const struct ctr_network *n)
{
    if (b->all->o.events != NULL)
        tell_network(b, joined, n->id, n->name, n->driver);
}

void ctr_joined(const struct ctr *b, bool joined)
{
    const struct net_result *r;
    const struct sw_predefined *own;
    size_t n = 0;

    if (b->all->o.events == NULL)
        return;
    r = net_result_of(b->all->o.net, b->id);
    for (size_t i = 0; r != NULL && i < r->n_ifaces; i++) {
        const Swarm__V1__NetworkTable *t = net_table_of(b->all->o.net, r->ifaces[i].network);

        if (t == NULL)
            continue;
        tell_network(b, joined, t->id, t->name, t->local != NULL ? t->local->driver : "overlay");
        n++;
    }
    if (n > 0 || (r == NULL && !ctr_is_apart(b)) || ctr_shares_network(b))
        return;
    own = sw_predefined_find(own_network(b));
    tell_network(b, joined, own->id, own->name, own->driver);
}
