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
    size_t n;
    struct sw_strs keys; /* copies of those of the labels */
};

static void add_label(void *arg, const char *key, size_t n, const char *value)
{
    struct attributes *a = arg;

    sw_strs_add_n(&a->keys, key, n);
    a->list[a->n] = (struct event_attribute){ a->keys.v[a->n], value };
    a->n++;
}

static void emit(const struct ctr *ctr, const struct image_config *image, const char *action,
                 const struct event_attribute *more, size_t n_more)
{
    struct event e = { .type = "container", .action = action, .id = ctr->id };
    const size_t n_labels =
        (image != NULL ? image->n_labels : 0) + ctr_spec(ctr)->container->n_labels;
    struct attributes a = { .list = sw_calloc(n_labels + n_more + 2, sizeof(*a.list)) };

    labels_each(image, ctr_spec(ctr), add_label, &a);
    for (size_t i = 0; i < n_more; i++)
        a.list[a.n++] = more[i];
    a.list[a.n++] = (struct event_attribute){ "image", ctr_spec(ctr)->container->image };
    a.list[a.n++] = (struct event_attribute){ "name", ctr_spec(ctr)->name };
    e.attributes = a.list;
    e.n_attributes = a.n;
    event_emit(ctr->table->o.events, &e);
    sw_strs_fini(&a.keys);
    sw_free(a.list);
}

void ctr_emit_event(const struct ctr *ctr, const char *action, const struct event_attribute *more,
                    size_t n)
{
    struct image_config *image = ctr_image(ctr);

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
    struct image_config *image = ctr_image(ctr);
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
    struct image_config *image = ctr_image(ctr);

    emit_kill(ctr, image, signo != 0 ? signo : stop_signal(ctr, image));
    image_config_free(image);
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

    if (!ctr->exit.started)
        return;
    image = ctr_image(ctr);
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

void ctr_emit_network_event(const struct ctr *ctr, bool connected, const struct ctr_network *n)
{
    const struct event_attribute a[] = { { "container", ctr->id },
                                         { "name", n->name },
                                         { "type", n->driver } };
    struct event e = { .type = "network",
                       .action = connected ? "connect" : "disconnect",
                       .id = n->id,
                       .attributes = a,
                       .n_attributes = SW_ARRAY_LEN(a) };

    event_emit(ctr->table->o.events, &e);
}

void ctr_emit_network_events(const struct ctr *ctr, bool connected)
{
    const Swarm__V1__NetworkAttachment__Kind kind = spec_network(ctr_spec(ctr));
    const struct net_result *r = net_result_of(ctr->table->o.net, ctr->id);
    const struct sw_predefined *own;
    size_t n = 0;

    for (size_t i = 0; r != NULL && i < r->n_ifaces; i++) {
        const Swarm__V1__NetworkTable *t = net_table_of(ctr->table->o.net, r->ifaces[i].network);

        if (t == NULL)
            continue;
        ctr_emit_network_event(
            ctr, connected,
            &(struct ctr_network){ t->name, t->id, t->local != NULL ? t->local->driver : "overlay",
                                   0 });
        n++;
    }
    if (n > 0 || (r == NULL && !ctr_has_no_interfaces(ctr)) || ctr_shares_network(ctr))
        return;
    own = sw_predefined_find(kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST   ? "host"
                             : kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE ? "none"
                                                                                 : "bridge");
    ctr_emit_network_event(ctr, connected,
                           &(struct ctr_network){ own->name, own->id, own->driver, 0 });
}
