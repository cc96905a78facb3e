/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/webhook.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/rules/name.h"
#include "manager/api/control/submit.h"
#include "manager/status/alerts/policy/format.h"
#include "manager/status/alerts/policy/heartbeat.h"
#include "proto/pb.h"

static int set_interval(Swarm__V1__AlertWebhook *w, int64_t ns, struct sw_err *err)
{
    if (!alert_is_heartbeat(w))
        return ns == 0 ? 0 : sw_err_set(err, SW_E_INVALID, "only a heartbeat has an interval");
    if (ns < 0 || ns % SW_NS_PER_S != 0 || ns / SW_NS_PER_S > ALERT_PING_MAX_S)
        return sw_err_set(err, SW_E_INVALID,
                          "a heartbeat's interval must be whole seconds, from 1s to 24h");
    w->interval_s = ns == 0 ? ALERT_PING_DEFAULT_S : (uint32_t)(ns / SW_NS_PER_S);
    return 0;
}

/* Both end up in the head of an HTTP request. */
static int check_text(const char *what, const char *s, struct sw_err *err)
{
    if (strlen(s) > CONTROL_WEBHOOK_TEXT_MAX)
        return sw_err_set(err, SW_E_INVALID, "the webhook's %s is longer than %d bytes", what,
                          CONTROL_WEBHOOK_TEXT_MAX);
    for (; *s != '\0'; s++) {
        if ((unsigned char)*s <= ' ' || (unsigned char)*s > '~')
            return sw_err_set(err, SW_E_INVALID,
                              "the webhook's %s may contain only printable ASCII without spaces",
                              what);
    }
    return 0;
}

static bool is_http_url(const char *url)
{
    size_t scheme = strncmp(url, "https://", 8) == 0 ? 8 : strncmp(url, "http://", 7) == 0 ? 7 : 0;
    const char *end = url + scheme + strcspn(url + scheme, "/?#");
    const char *host = end;

    while (host > url + scheme && host[-1] != '@')
        host--;
    return scheme > 0 && host < end && *host != ':';
}

static int build(const struct control_webhook *from, Swarm__V1__AlertWebhook *w, struct sw_err *err)
{
    unsigned type = 0;
    struct sw_id id;

    if (!sw_name_is_data(from->name))
        return sw_err_set(err, SW_E_INVALID,
                          "a webhook's name must have 1 to 64 letters and digits, with \"-\", "
                          "\"_\" and \".\" allowed inside");
    while (alert_type_name(type) != NULL && strcmp(alert_type_name(type), from->type) != 0)
        type++;
    if (alert_type_name(type) == NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "a webhook's type must be json, slack, ntfy, discord or heartbeat");
    if (check_text("URL", from->url, err) < 0 || check_text("token", from->token, err) < 0)
        return err->code;
    if (!is_http_url(from->url))
        return sw_err_set(err, SW_E_INVALID,
                          "the webhook's URL must begin with https:// or http:// and a host");
    sw_id_random(&id);
    w->type = (Swarm__V1__AlertWebhook__Type)type;
    if (set_interval(w, from->interval_ns, err) < 0)
        return err->code;
    w->created_ms = sw_now_ms();
    pb_set_bytes(&w->id, id.b, sizeof(id.b));
    pb_set_string(&w->name, from->name);
    pb_set_string(&w->url, from->url);
    pb_set_string(&w->token, from->token);
    return 0;
}

static int add_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                    struct sw_err *err)
{
    Swarm__V1__AlertWebhook *w = op;
    const Swarm__V1__Cluster *cur = o->msg;
    Swarm__V1__Cluster *copy;

    (void)c;
    if (alert_webhook_by_name(cur->alerts, w->name) != NULL)
        return sw_err_set(err, SW_E_CONFLICT,
                          "webhook %s already exists; to test it, use \"swarm alert test\"; to "
                          "change it, remove it first with \"swarm alert rm %s\"",
                          w->name, w->name);
    if (cur->alerts != NULL && cur->alerts->n_webhooks >= ALERT_WEBHOOKS_MAX)
        return sw_err_set(err, SW_E_PRECONDITION, "a swarm can have at most %d webhooks",
                          ALERT_WEBHOOKS_MAX);
    copy = txn_edit(x, o);
    if (copy->alerts == NULL)
        copy->alerts = pb_new(&swarm__v1__alerts__descriptor);
    w = pb_clone(w);
    pb_add(&copy->alerts->n_webhooks, &copy->alerts->webhooks, w);
    w->finished = copy->alerts->sequence;
    /* Alerts change the object at any time, which must not make "swarm update" out of sequence. */
    if (copy->spec_base == 0)
        copy->spec_base = cur->meta->version;
    return 0;
}

int control_webhook_add(struct control *c, const struct control_webhook *w, control_done *done,
                        void *arg, struct sw_err *err)
{
    static const struct control_change how = { VIEW_CLUSTER, add_make, pb_free };
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__AlertWebhook *op = pb_new(&swarm__v1__alert_webhook__descriptor);

    if (build(w, op, err) < 0)
        return err->code;
    return control_change_cluster(c, &how, sw_steal(op), done, arg, err);
}

const Swarm__V1__AlertWebhook *control_webhook_find(const struct view *v, const char *name,
                                                    struct sw_err *err)
{
    const Swarm__V1__Cluster *c = view_cluster(v);
    const Swarm__V1__AlertWebhook *w = alert_webhook_by_name(c != NULL ? c->alerts : NULL, name);

    if (w == NULL)
        (void)sw_err_set(err, SW_E_NOT_FOUND, "no such webhook: %s",
                         sw_name_is_data(name) ? name : "invalid name");
    return w;
}

static int remove_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                       struct sw_err *err)
{
    Swarm__V1__Cluster *copy;

    if (control_webhook_find(c->view, op, err) == NULL)
        return err->code;
    copy = txn_edit(x, o);
    alert_webhook_remove(copy->alerts, alert_webhook_by_name(copy->alerts, op));
    if (copy->alerts->n_webhooks == 0)
        pb_free(sw_steal(copy->alerts));
    return 0;
}

int control_webhook_remove(struct control *c, const char *name, control_done *done, void *arg,
                           struct sw_err *err)
{
    static const struct control_change how = { VIEW_CLUSTER, remove_make, sw_free };
    char *op = sw_strdup(name);

    return control_change_cluster(c, &how, op, done, arg, err);
}
