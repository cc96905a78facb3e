/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/backup/cluster_restore/labels.h"

#include <string.h>

#include "manager/service/scheduler/constraint.h"
#include "manager/view/label/list.h"
#include "proto/pb.h"

#define SSH_LABEL "swarm.ssh" /* it would make "node upgrade" log in to the former machine */

/* No constraint can contain "," or "=", so such a value needs only to match none. */
static void add_value(struct sw_buf *alias, const char *prefix, const char *key, const char *value)
{
    if (strpbrk(key, ",=") == NULL)
        sw_buf_printf(alias, "%s%s%s=%s", alias->len > 0 ? "," : "", prefix, key,
                      strpbrk(value, ",=") == NULL ? value : "");
}

static bool is_alias(const Swarm__V1__Label *label)
{
    return strncmp(label->key, CONSTRAINT_ALIAS_PREFIX, strlen(CONSTRAINT_ALIAS_PREFIX)) == 0;
}

/* @earlier: an alias that @former had from an earlier restore, and that is extended; or "". */
static void add_alias(Swarm__V1__Node *n, const Swarm__V1__FormerNode *former, const char *key,
                      const char *earlier)
{
    SW_CLEANUP(sw_free_ptr) char *key_by_id = sw_asprintf("%s.%s", key, former->id);
    SW_CLEANUP(sw_buf_fini) struct sw_buf alias = SW_BUF_INIT;
    const Swarm__V1__Annotations *had = former->spec->annotations;
    Swarm__V1__Annotations *a = n->spec->annotations;

    sw_buf_puts(&alias, earlier);
    add_value(&alias, "node.", "hostname", former->hostname);
    add_value(&alias, "node.", "id", former->id);
    add_value(&alias, "node.", "ip", former->addr);
    /* A worker never passes for a manager, because such tasks need a manager's API. */
    if (former->spec->desired_role == SWARM__V1__NODE_ROLE__WORKER &&
        n->spec->desired_role != SWARM__V1__NODE_ROLE__WORKER)
        add_value(&alias, "node.", "role", "worker");
    for (size_t i = 0; i < a->n_labels; i++) {
        const char *name = a->labels[i]->key;
        const char *value = constraint_label(had->labels, had->n_labels, name);
        SW_CLEANUP(sw_free_ptr) char *entry = sw_asprintf(",node.labels.%s=", name);

        if (strncmp(name, "swarm.", strlen("swarm.")) != 0 && strstr(earlier, entry) == NULL &&
            strcmp(value, a->labels[i]->value) != 0)
            add_value(&alias, "node.labels.", name, value);
    }
    for (size_t i = 0; i < former->n_engine_labels; i++)
        add_value(&alias, "engine.labels.", former->engine_labels[i]->key,
                  former->engine_labels[i]->value);
    label_list_add(&a->n_labels, &a->labels, view_label(a, key) == NULL ? key : key_by_id,
                   sw_buf_str(&alias));
}

static void add_aliases(Swarm__V1__Node *n, const Swarm__V1__FormerNode *former)
{
    SW_CLEANUP(sw_free_ptr) char *key = sw_asprintf(CONSTRAINT_ALIAS_PREFIX "%s", former->hostname);
    const Swarm__V1__Annotations *had = former->spec->annotations;
    const size_t before = n->spec->annotations->n_labels;

    for (size_t i = 0; i < had->n_labels; i++) {
        if (is_alias(had->labels[i]))
            add_alias(n, former, had->labels[i]->key, had->labels[i]->value);
    }
    if (n->spec->annotations->n_labels == before)
        add_alias(n, former, key, "");
}

void restore_label_node(const struct view *v, const Swarm__V1__Restore *r,
                        const struct view_node *node, struct txn *x)
{
    Swarm__V1__Node *n = txn_edit_node(x, node);
    const Swarm__V1__FormerNode *last = NULL;
    size_t n_replaced = 0;

    n->spec_base = node->n->meta->version;
    if (n->spec->annotations == NULL)
        n->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    for (size_t i = 0; i < r->n_nodes; i++) {
        const Swarm__V1__Annotations *had = r->nodes[i]->spec->annotations;

        for (size_t k = 0; r->nodes[i]->replacement == node->o->key && k < had->n_labels; k++) {
            if (view_label(n->spec->annotations, had->labels[k]->key) == NULL &&
                strcmp(had->labels[k]->key, SSH_LABEL) != 0 && !is_alias(had->labels[k]))
                label_list_add(&n->spec->annotations->n_labels, &n->spec->annotations->labels,
                               had->labels[k]->key, had->labels[k]->value);
        }
    }
    for (size_t i = 0; i < r->n_nodes; i++) {
        if (r->nodes[i]->replacement == node->o->key) {
            last = r->nodes[i];
            n_replaced++;
            add_aliases(n, last);
        }
    }
    /* With fewer machines, all of them are needed for tasks. */
    if (n_replaced == 1 && view_count(v, VIEW_NODE) >= r->n_nodes)
        n->spec->availability = last->spec->availability;
}
