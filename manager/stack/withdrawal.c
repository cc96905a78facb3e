/* SPDX-License-Identifier: Apache-2.0
 * withdrawal.c - what a return to the last good revision means for the stack's data. verdict.c decides. */
#include <string.h>

#include "manager/stack/steps.h"
#include "manager/storage/check/check.h"
#include "manager/storage/claims/claims.h"
#include "proto/pb.h"

static constexpr size_t LEFT_DATA_MAX = 25; /* names in the record */

static Swarm__V1__StackClaims *new_claims(void)
{
    return pb_new(&swarm__v1__stack_claims__descriptor);
}

/* True if @s had a place for data before the failed request, which @old lacks. */
static bool had_other_data(const struct stack_step *x, const struct view_service *s,
                           const Swarm__V1__ServiceSpec *old)
{
    const Swarm__V1__StackMember *m = stack_member(x->view, s->s);
    const Swarm__V1__ServiceSpec *before =
        m != nullptr && m->pass == x->stack->pass ? s->s->previous_spec : s->s->spec;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__StackClaims *had = new_claims();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__StackClaims *gets = new_claims();

    if (before == nullptr)
        return false;
    claims_add_service(had, x->view, before);
    claims_add_service(gets, x->view, old);
    for (size_t i = 0; i < had->n_claims; i++) {
        const Swarm__V1__StackClaim *c =
            claims_find(gets, nullptr, had->claims[i]->source, CLAIM_STATE(MOUNTED));

        if (c == nullptr || strcmp(c->target, had->claims[i]->target) != 0)
            return true;
    }
    return false;
}

/* @wanted: the names of the good revision's services. */
static void list_dropped(const struct stack_step *x, const struct sw_map *wanted,
                         struct sw_buf *out)
{
    SW_CLEANUP(keys_fini) struct keys all = { 0 };

    stack_list_services(x->view, x->name, &all);
    for (size_t i = 0; i < all.n; i++) {
        const char *name = view_service(x->view, all.v[i])->s->spec->annotations->name;

        if (sw_strmap_get(wanted, name) == nullptr)
            sw_buf_printf(out, "%s%s", out->len > 0 ? "," : "", name);
    }
}

const char *stack_withdrawal_check(const struct stack_step *x)
{
    const Swarm__V1__StackManifest *m = stack_manifest(x->view, x->stack, x->stack->good);
    const size_t most = m->n_services + m->n_kept;
    SW_CLEANUP(sw_free_ptr) Swarm__V1__ServiceSpec **specs = sw_calloc(most + 1, sizeof(void *));
    SW_CLEANUP(sw_free_ptr) struct sw_strs *reasons = sw_calloc(most + 1, sizeof(*reasons));
    SW_CLEANUP(sw_map_fini) struct sw_map wanted = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf dropped = SW_BUF_INIT;
    const char *refused = nullptr;
    size_t n = 0;

    /* The good revision ran until this request, so only the failed one can have had other data. */
    if (x->stack->pass == x->stack->good_pass + 1)
        return nullptr;
    for (size_t i = 0; i < most; i++) {
        const Swarm__V1__StackService *item = stack_service_at(x->view, m, i);

        if (item == nullptr)
            continue;
        specs[n++] = item->spec;
        sw_strmap_set(&wanted, item->spec->annotations->name, item->spec);
    }
    list_dropped(x, &wanted, &dropped);
    data_refuse(&(struct data_deploy){ .view = x->view,
                                       .specs = specs,
                                       .n_specs = n,
                                       .dropped = sw_buf_str(&dropped),
                                       .prunes = true,
                                       .scope = DATA_DEPLOY_WHOLE },
                reasons);
    for (size_t i = 0; i < n; i++) {
        const char *name = specs[i]->annotations->name;
        const struct view_service *s = view_service_by_name(x->view, name);

        if (refused == nullptr && reasons[i].n > 0 &&
            (s == nullptr || had_other_data(x, s, specs[i])))
            refused = name;
        sw_strs_fini(&reasons[i]);
    }
    return refused;
}

void stack_withdrawal_note_data(const struct stack_step *x)
{
    const Swarm__V1__StackManifest *m = stack_manifest(x->view, x->stack, x->stack->good);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__StackClaims *had = new_claims();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__StackClaims *gets = new_claims();
    SW_CLEANUP(keys_fini) struct keys all = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs left = { 0 };
    Swarm__V1__StackAttempt *a = x->stack->attempt;

    for (size_t i = 0; i < m->n_services + m->n_kept; i++) {
        const Swarm__V1__StackService *item = stack_service_at(x->view, m, i);

        if (item != nullptr)
            claims_add_service(gets, x->view, item->spec);
    }
    stack_list_services(x->view, x->name, &all);
    for (size_t i = 0; i < all.n; i++)
        claims_add_service(had, x->view, view_service(x->view, all.v[i])->s->spec);
    for (size_t i = 0; i < had->n_claims && left.n < LEFT_DATA_MAX; i++) {
        const Swarm__V1__StackClaim *c = had->claims[i];
        SW_CLEANUP(sw_free_ptr) char *name = nullptr;
        struct claim_data data;

        if (claims_find(gets, nullptr, c->source, CLAIM_STATE(MOUNTED)) != nullptr ||
            (data = claim_data(x->view, c, 0)).node == 0)
            continue;
        name = source_in_slot(c->source, data.slot);
        sw_strs_insert(&left, name);
    }
    for (size_t i = 0; i < left.n; i++)
        pb_add(&a->n_left_data, &a->left_data, sw_strdup(left.v[i]));
}
