/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/policy/policy.h"

#include <ctype.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/service/scheduler/policy/affinity_names.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"

void policies_init(struct policies *all)
{
    *all = (struct policies){ 0 };
    sw_list_init(&all->all);
}

void policies_clear(struct policies *all)
{
    sw_map_fini(&all->names);
    policies_init(all);
}

static void unlink_policy(struct policy *p)
{
    memset(p->affinity, 0, sizeof(p->affinity));
    memset(p->anti_affinity, 0, sizeof(p->anti_affinity));
    p->next_member = NULL;
    p->choice = (struct node_group_choice){ 0 };
    sw_free(p->followers.v);
    sw_free(p->avoiders.v);
    p->followers = p->avoiders = (struct policy_list){ 0 };
}

void policy_free(struct policy *p)
{
    if (p == NULL)
        return;
    p->svc->policy = NULL;
    sw_list_del(&p->link);
    sw_list_del(&p->mover.link);
    unlink_policy(p);
    sw_free(p);
}

static void unlink_all(struct policies *all)
{
    if (all->unlinked)
        return;
    all->unlinked = true;
    sw_map_fini(&all->names);
    sw_list_each(l, &all->all) unlink_policy(sw_list_entry(l, struct policy, link));
}

/* Return: the policy of @svc, which is made without labels if it has none. */
static struct policy *policy_of(struct policies *all, struct service_specs *svc)
{
    struct policy *p = svc->policy;

    if (p != NULL)
        return p;
    p = sw_calloc(1, sizeof(*p));
    p->svc = svc;
    sw_list_init(&p->mover.link);
    sw_list_push_back(&all->all, &p->link);
    svc->policy = p;
    return p;
}

static uint64_t hash_name(const char *name)
{
    uint64_t hash = 0;

    for (; *name != '\0'; name++)
        hash = sw_hash_u64(hash + (uint64_t)tolower((unsigned char)*name));
    return hash;
}

void policies_put(struct policies *all, struct service_specs *svc, bool is_new)
{
    struct sw_labels labels = service_labels(svc->msg->spec);
    struct sw_label_err ignored;
    struct sw_placement parsed;

    if (is_new && sw_map_get(&all->names, hash_name(labels.service)) != NULL)
        unlink_all(all);
    (void)sw_placement_parse(&labels, &parsed, &ignored);
    if (sw_placement_is_default(&parsed) &&
        (svc->policy == NULL || sw_placement_is_default(&svc->policy->labels)))
        return;
    (void)policy_of(all, svc);
    /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): the parser zeroes the padding */
    if (memcmp(&svc->policy->labels, &parsed, sizeof(parsed)) != 0) {
        memcpy(&svc->policy->labels, &parsed, sizeof(parsed));
        unlink_all(all);
    }
}

void policies_del(struct policies *all, struct service_specs *svc)
{
    if (svc == NULL || svc->policy == NULL)
        return;
    unlink_all(all);
    policy_free(svc->policy);
}

/* ---- links ----------------------------------------------------------------------------------- */

struct linker {
    struct policies *all;
    const struct specs *specs;
    const struct view *view;
};

/* Sets @out to the policy of the service that @p calls @name, if there is such a service. */
static void resolve(const struct linker *k, const struct policy *p, const char *name,
                    struct policy **out)
{
    const struct view_object *o = affinity_names_find(k->view, &p->labels, name);
    struct service_specs *svc = o != NULL ? specs_service(k->specs, o->key) : NULL;
    char full[SW_AFFINITY_NAME_SIZE];

    sw_map_set(&k->all->names, hash_name(name), k->all);
    if (sw_placement_stack_name(&p->labels, name, full))
        sw_map_set(&k->all->names, hash_name(full), k->all);
    if (svc != NULL)
        *out = policy_of(k->all, svc);
}

static void link_policy(const struct linker *k, struct policy *p)
{
    for (size_t i = 0; i < p->labels.affinity.n; i++) {
        struct policy **other = &p->affinity[i];

        resolve(k, p, p->labels.affinity.v[i], other);
        if (*other != NULL)
            pb_add(&(*other)->followers.n, &(*other)->followers.v, p);
    }
    for (size_t i = 0; i < p->labels.anti_affinity.n; i++) {
        struct policy **other = &p->anti_affinity[i];

        resolve(k, p, p->labels.anti_affinity.v[i], other);
        if (*other != NULL && *other != p)
            pb_add(&(*other)->avoiders.n, &(*other)->avoiders.v, p);
    }
}

/* @first: name of a group -> one of its members. */
static void join_group(struct sw_map *first, struct policy *p)
{
    struct policy *other = sw_strmap_get(first, p->labels.group);

    if (p->labels.group[0] == '\0')
        return;
    p->next_member = other != NULL ? other->next_member : p;
    if (other != NULL)
        other->next_member = p;
    else
        sw_strmap_set(first, p->labels.group, p);
}

void policies_link(struct policies *all, const struct specs *specs, const struct view *v)
{
    SW_CLEANUP(sw_map_fini) struct sw_map groups = { 0 };
    const struct linker k = { all, specs, v };

    sw_list_each_safe(l, &all->all)
    {
        struct policy *p = sw_list_entry(l, struct policy, link);

        if (sw_placement_is_default(&p->labels))
            policy_free(p); /* it is made again below if a label still names it */
    }
    sw_list_each(l, &all->all)
    {
        link_policy(&k, sw_list_entry(l, struct policy, link));
        join_group(&groups, sw_list_entry(l, struct policy, link));
    }
    all->unlinked = false;
}
