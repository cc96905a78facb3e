/* SPDX-License-Identifier: Apache-2.0
 * node_object.c - nodes as the API shows them. */
#include <string.h>

#include "common/base/alloc.h"
#include "manager/api/api_priv.h"
#include "manager/status/problems/failed_drain.h"
#include "manager/status/problems/monitor.h"
#include "manager/status/why/text.h"
#include "manager/storage/move/left_behind.h"
#include "manager/view/names.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/problems.h"

static json_t *engine_json(const Swarm__V1__NodeDescription *d)
{
    json_t *plugins = json_array();

    for (size_t i = 0; i < d->n_plugins; i++)
        (void)json_array_append_new(plugins, json_pack("{s:s,s:s}", "Type", d->plugins[i]->type,
                                                       "Name", d->plugins[i]->name));
    return json_pack("{s:o*,s:o*,s:o}", "EngineVersion", json_string(d->engine_version), "Labels",
                     d->n_engine_labels > 0
                         ? codec_labels(d->n_engine_labels, (void *const *)d->engine_labels)
                         : NULL,
                     "Plugins", plugins);
}

static json_t *description_json(const struct api *a, const Swarm__V1__Node *n)
{
    const Swarm__V1__NodeDescription *d = n->description;
    json_t *o = json_object();

    if (d == NULL)
        return o;
    (void)json_object_set_new(o, "Hostname", json_string(d->hostname));
    (void)json_object_set_new(o, "Platform",
                              json_pack("{s:s,s:s}", "Architecture", d->arch, "OS", d->os));
    (void)json_object_set_new(o, "Resources",
                              d->resources != NULL ? codec_write(&codec_resources, d->resources)
                                                   : json_object());
    api_put_string(o, "Firewall",
                   d->firewall != NULL ? d->firewall->name : NULL); /* an extension */
    if (d->system_memory_bytes > 0)                                 /* an extension */
        (void)json_object_set_new(o, "SystemReservedMemoryBytes",
                                  json_integer(d->system_memory_bytes));
    (void)json_object_set_new(o, "Engine", engine_json(d));
    (void)json_object_set_new(o, "TLSInfo", api_tls_json(a->view, n));
    return o;
}

static json_t *program_json(const Swarm__V1__NodeProgram *p)
{
    json_t *o = json_pack("{s:b}", "Installed", p->installed);

    api_put_text(o, "Version", p->version);
    api_put_text(o, "Error", p->error);
    return o;
}

static json_t *software_json(const Swarm__V1__NodeDescription *d)
{
    const Swarm__V1__NodeSoftware *s = d->software;
    const struct {
        const char *name;
        const Swarm__V1__NodeProgram *program;
    } programs[] = { { "HAProxy", s->haproxy },
                     { "Restic", s->restic },
                     { "DRBDUtils", s->drbd_utils },
                     { "DRBD", s->drbd } };
    json_t *o = json_object();

    for (size_t i = 0; i < SW_ARRAY_LEN(programs); i++) {
        if (programs[i].program != NULL)
            (void)json_object_set_new(o, programs[i].name, program_json(programs[i].program));
    }
    (void)json_object_set_new(o, "Kernel", why_text(d->kernel));
    (void)json_object_set_new(o, "RebootRequired", json_boolean(s->reboot_reason[0] != '\0'));
    api_put_text(o, "RebootReason", s->reboot_reason);
    api_put_text(o, "NextKernel", s->next_kernel);
    if (s->next_kernel_drbd != SWARM__V1__NODE_SOFTWARE__MODULE__UNKNOWN)
        (void)json_object_set_new(
            o, "NextKernelDRBD",
            json_boolean(s->next_kernel_drbd == SWARM__V1__NODE_SOFTWARE__MODULE__PRESENT));
    return o;
}

json_t *api_node_add_software(json_t *object, const struct view_node *n,
                              const struct http_request *req)
{
    const Swarm__V1__NodeDescription *d = n->n->description;
    const Swarm__V1__NodeStatus *status = n->n->status;

    if (!http_query_bool(req, "software", false))
        return object;
    if (d != NULL && d->software != NULL)
        (void)json_object_set_new(json_object_get(object, "Description"), "Software",
                                  software_json(d));
    if (status != NULL)
        api_put_string(json_object_get(object, "Status"), "BootID", status->boot_id);
    return object;
}

static json_t *problem_json(const struct view *v, const Swarm__V1__NodeProblem *p)
{
    static const char *const bits[] = { "tasks", "overlays", "ingress", "network" };
    const struct view_object *network = view_object(v, p->network);
    json_t *o = json_pack("{s:s,s:s}", "Kind", p->kind, "Message", p->message);
    json_t *prevents = json_array();

    api_set_time(o, "Since", p->since_ns);
    for (size_t i = 0; i < SW_ARRAY_LEN(bits); i++) {
        if ((p->prevents & 1u << i) != 0)
            (void)json_array_append_new(prevents, json_string(bits[i]));
    }
    (void)json_object_set_new(o, "Prevents", prevents);
    if (network != NULL && network->kind == VIEW_NETWORK)
        (void)json_object_set_new(o, "NetworkID", json_string(network->id));
    return o;
}

/* What a node last reported says nothing about it once it is down. */
static bool shows_problems(const Swarm__V1__Node *n)
{
    return node_problem_at(n, 0) != NULL && !node_is_down(n);
}

/* "Problems" is an extension. Other clients show "Message". */
static void add_problems(const struct view *v, const Swarm__V1__Node *n, json_t *status)
{
    const Swarm__V1__NodeProblem *p;
    json_t *list;

    if (!shows_problems(n))
        return;
    list = json_array();
    for (size_t i = 0; (p = node_problem_at(n, i)) != NULL; i++)
        (void)json_array_append_new(list, problem_json(v, p));
    (void)json_object_set_new(status, "Problems", list);
    if (json_object_get(status, "Message") == NULL)
        (void)json_object_set_new(status, "Message", json_string(node_problem_worst(n)->message));
}

/* "DrainError" and "DrainWarning" are extensions. Other clients show "Message". */
static void add_drain_warning(const struct view *v, const struct view_node *n, json_t *status)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (failed_drain_find(v, n, &text) != NULL)
        (void)json_object_set_new(status, "DrainError", why_text(sw_buf_str(&text)));
    sw_buf_clear(&text);
    left_behind_describe(v, n, &text);
    if (text.len == 0)
        return;
    (void)json_object_set_new(status, "DrainWarning", why_text(sw_buf_str(&text)));
    if (json_object_get(status, "Message") == NULL)
        (void)json_object_set_new(status, "Message", why_text(sw_buf_str(&text)));
}

static json_t *reboot_json(const Swarm__V1__Node *n)
{
    const Swarm__V1__NodeReboot *r = n->reboot;
    json_t *o = json_pack("{s:s,s:s}", "Stage",
                          !node_reboot_is_planned(n)           ? "returned"
                          : r->stage == REBOOT_STAGE(STOPPING) ? "stopping"
                          : r->stage == REBOOT_STAGE(PREPARED) ? "prepared"
                                                               : "preparing",
                          "BootID", r->boot_id);

    api_set_time(o, "Since", r->since_ns);
    api_set_time(o, "Until", r->until_ns);
    api_put_text(o, "Error", r->error);
    return o;
}

const struct unconfirmed *api_unconfirmed(const struct api *a)
{
    return a->o.problems != NULL ? problem_monitor_unconfirmed(a->o.problems) : NULL;
}

json_t *api_node_json(const struct api *a, const struct view_node *n)
{
    const Swarm__V1__Node *node = n->n;
    const char *trouble = node->manager != NULL && a->o.trouble != NULL
                              ? a->o.trouble(a->o.arg, node->manager->raft_id)
                              : NULL;
    json_t *o = api_head(n->o);
    json_t *status = json_pack("{s:s}", "State", node_state_name(node_state(node)));

    (void)json_object_set_new(o, "Spec", codec_write(&codec_node_spec, node->spec));
    (void)json_object_set_new(o, "Description", description_json(a, node));
    api_put_string(status, "Message",
                   node->status != NULL && node->status->message[0] != '\0' ? node->status->message
                                                                            : trouble);
    if (node_reason(node) != NODE_REASON(OTHER)) /* an extension */
        api_put_string(status, "Reason",
                       node_reason(node) == NODE_REASON(LEFT) ? "left" : "release-refused");
    (void)json_object_set_new(status, "Addr",
                              json_string(node->status != NULL ? node->status->addr : ""));
    api_put_flag(status, "Unconfirmed",
                 unconfirmed_node(api_unconfirmed(a), node)); /* an extension */
    add_problems(a->view, node, status);
    add_drain_warning(a->view, n, status);
    (void)json_object_set_new(o, "Status", status);
    if (node->reboot != NULL) /* an extension */
        (void)json_object_set_new(o, "Reboot", reboot_json(node));
    if (node->manager != NULL) {
        bool leader = a->o.leader(a->o.arg) == node->manager->raft_id;
        json_t *m = json_object();

        api_put_flag(m, "Leader", leader);
        api_put_string(m, "Reachability",
                       leader ? "reachable" : a->o.reachability(a->o.arg, node->manager->raft_id));
        (void)json_object_set_new(m, "Addr", json_string(node->manager->addr));
        api_put_string(m, "Message", trouble); /* an extension, shown by our client only */
        (void)json_object_set_new(o, "ManagerStatus", m);
    }
    return o;
}

bool api_is_docker_program(const struct http_request *req)
{
    static const char prefix[] = "Docker-Client/";
    const char *agent = http_header(req, "User-Agent");

    return agent != NULL && strncmp(agent, prefix, sizeof(prefix) - 1) == 0;
}

json_t *api_listed_node_json(const struct api *a, const struct view_node *n, bool for_docker)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf kinds = SW_BUF_INIT;
    json_t *o = api_node_json(a, n);
    json_t *status = json_object_get(o, "Status");
    const char *state = json_string_value(json_object_get(status, "State"));

    if (for_docker && shows_problems(n->n))
        node_problem_kinds(n->n, false, &kinds);
    if (kinds.len > 0 && state != NULL)
        (void)json_object_set_new(status, "State",
                                  json_sprintf("%s (%s)", state, sw_buf_str(&kinds)));
    return o;
}
