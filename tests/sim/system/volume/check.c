/* SPDX-License-Identifier: Apache-2.0
 * check.c - what users are promised about their data, checked against the true writes. No check reads a record of
 * manager/volume. The rules are those of tests/sim/homes/model.py. */
#include "tests/sim/system/volume/check.h"

#include "manager/view/predicates.h"

#define REQUIRE(condition, text, v)                                                                \
    ((condition) ? (void)0 : sim_fail(text " (volume %s)", (v)->name))

void volume_check_observe(struct data_volume *v, const struct node *n)
{
    const write_set here = history_on_machine(v, n);
    const bool restored = cluster.restored_ns != 0;

    if ((history_on_disk(v, n) & ~v->reported) != 0 && copy_is_reported(copy_find(n, v->name))) {
        v->reported |= history_on_disk(v, n);
        v->shown |= v->reported;
        v->reported_index = view_index(cluster.committed);
    }
    /* Exception A, and rule 4: the leader may not know that an absent machine has data. */
    if (machine_is_absent(n) && (v->ties_when_written || restored))
        v->overlooked |= here;
    /* A report can be older than a write, and a restored state lacks the task that would tell of it. */
    if (restored && !machine_is_awaited(n))
        v->overlooked |= here & v->before_restore;
    if (restored && node_object(n) == NULL) /* its report is removed with a node */
        v->reported &= ~(here & v->before_restore);
    /* Rule 2: the user has limited the wait. */
    if (v->app->is_limited &&
        (restored || machine_is_absent(n) || (v->app->leaves_in_drain && machine_is_drained(n))))
        v->left |= here;
}

/* Rule 2 and exception B. The user gives up only data that was shown, and only for other data. */
void volume_check_choice(struct data_volume *v, const struct node *chosen, write_set kept,
                         bool empty)
{
    v->chosen_index = view_index(cluster.committed);
    v->was_chosen |= !empty;
    if (!empty && v->name[0] == '/') { /* the user says that this folder has data */
        v->shown |= history_on_machine(v, chosen);
        v->declared = chosen;
    }
    for (unsigned i = 0; i < cluster.n_nodes; i++) {
        const write_set here = history_on_machine(v, cluster.nodes[i]);
        const write_set other = here & ~kept & (cluster.nodes[i] == chosen ? v->written : here);
        const bool unseen = v->ties_when_written && (here & v->overlooked) != 0 &&
                            (here & v->written & (v->shown | ~v->overlooked)) == 0;

        v->left |= other;
        v->accepted |= empty ? other : 0;
        v->given_up |= unseen || (empty && (kept | history_on_disk(v, chosen)) == 0) ? 0 : other;
    }
}

/* Whoever leaves the identity to one of two copies of a machine decides against the writes that it lacks. */
void volume_check_identity(struct data_volume *v, const struct node *n)
{
    v->left |= history_on_machine(v, n->twin) & ~history_on_disk(v, n);
    v->was_copied |=
        copy_find(n->twin, v->name) != nullptr || v->of_machine[n->twin->host.index] != 0;
}

void volume_check_set_back(struct data_volume *v, const struct node *n)
{
    const struct copy *image = copy_find_image(v->name);
    const write_set lost = history_on_machine(v, n) & ~(image != nullptr ? image->writes : 0);

    v->left |= lost;
    v->given_up |= lost;
    v->was_copied |= copy_find(n, v->name) != nullptr;
}

/* Rules 1, 3 and 4: a task is due every write so far, unless the leader had no way to know of it. */
void volume_check_assignment(struct mount *m)
{
    struct data_volume *v = m->volume;
    const write_set known = v->reported_index <= cluster.decided_index ? v->reported : 0;

    m->expected = history_needed(m) & (known | ~v->overlooked);
    v->shown |= m->node == v->declared ? m->write : 0;
    if (v->chosen_index >
        cluster.decided_index) { /* the choice also covers a task that was placed meanwhile */
        v->left |= m->write;
        v->given_up |= m->write;
    }
    /* Rule 2: with a limited wait, a replica may take over the home of one that was scaled away. */
    for (uint64_t slot = mode_replicas(data_service_object(m->service)->s->spec) + 1;
         v->app->is_limited && m->service->spreads && slot <= REPLICAS_MAX; slot++)
        v->taken_over |= slot != m->slot ? v->of_slot[slot] & history_on_machine(v, m->node) : 0;
    v->left |= v->taken_over;
}

void volume_check_start(const struct mount *m, write_set found)
{
    const struct data_volume *v = m->volume;

    REQUIRE((m->expected & ~found & ~v->left) == 0 || v->app->open_choices > 0,
            "V1: a task starts without its data", v);
}

/* Rule 3: all machines have reported, so only a decision explains a missing write. */
void volume_check_at_rest(const struct mount *m, write_set found)
{
    const struct data_volume *v = m->volume;
    const write_set lacking = history_needed(m) & ~found & ~v->given_up;
    /* With a limited wait, a restored state may make any copy the home of another replica. */
    const write_set taken_over =
        m->service->spreads && v->app->is_limited ? v->before_restore | v->taken_over : 0;

    REQUIRE((lacking & ~v->left) == 0, "V2: a task runs without data, and nobody has decided", v);
    REQUIRE((lacking & ~taken_over & ~v->accepted) == 0 || m->service->read_only ||
                service_has_diverged(m->service),
            "V2: data was left behind, and no problem says so", v);
}

void volume_check_deletion(const struct copy *c)
{
    const struct data_volume *v = c->volume;
    write_set lost = c->writes & ~v->given_up;

    for (unsigned i = 0; i < cluster.n_nodes; i++)
        lost &= ~history_on_disk(v, cluster.nodes[i]);
    REQUIRE(lost == 0 || v->app->open_choices > 0, "V3: the only copy of a write is deleted", v);
}

void volume_check_wait(const struct data_service *d, uint64_t slot, uint32_t reason)
{
    const bool restored = cluster.restored_ns != 0;
    bool written = false;
    bool tied = false;
    bool forked = restored || d->app->open_choices > 0;

    for (const struct data_volume *v = volumes; v != NULL; v = v->next) {
        if (v->app != d->app || (v->slot != 0 && v->slot != slot))
            continue;
        if (v->was_copied) /* an image may have any data, or lack it */
            return;
        written |= v->written != 0;
        tied |= v->written != 0 || (!v->ties_when_written && v->had_writer);
        tied |= v->name[0] == '/' && v->was_chosen; /* the user says that it has data */
        forked |= (v->overlooked | v->left) != 0;
    }
    if ((reason == SW_REASON_VOLUME_NOT_REPORTED && !restored) ||
        (reason == SW_REASON_VOLUME_HELD && !(written && forked)) ||
        (reason == SW_REASON_VOLUME_SPLIT && !tied) || (reason == SW_REASON_VOLUME_DOWN && !tied) ||
        (reason == SW_REASON_VOLUME_MISSING && !(tied && forked)))
        sim_fail("V4: service %s waits with the reason %u, which has no cause", d->name, reason);
}
