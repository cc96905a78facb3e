/* SPDX-License-Identifier: Apache-2.0
 * images.c - see images.h. */
#include "tests/sim/system/volume/images.h"

#include "tests/sim/system/recovery.h"
#include "tests/sim/system/volume/check.h"

static struct node *original;
static bool is_used;

/* The copies in the image are on no node. */
static void take(struct node *n)
{
    sim_note("the disk of %s is copied", n->host.name);
    original = n;
    for (const struct copy *c = copies; c != nullptr; c = c->next) {
        if (c->node == n && c->state == COPY_LISTED) {
            struct copy *image = copy_clone(c, nullptr);

            image->token = c->token;
            image->origin = c;
        }
    }
}

static void install(const struct node *n)
{
    for (struct copy *c = copies; c != nullptr; c = c->next) {
        if (c->node == nullptr) {
            c->node = n;
            c->volume->was_copied = true;
            copy_install(c);
        }
    }
}

static void start_clone(void)
{
    struct node *clone = node_add(false);

    sim_note("fault: %s is a clone of %s", clone->host.name, original->host.name);
    volume_counts.clones++;
    clone->machine_key = original->machine_key;
    clone->twin = original;
    original->twin = clone;
    install(clone);
    if (sim_chance(60)) {
        node_power_off(original);
        node_start_after(original, sim_between(SIM_S(5), SIM_S(60)));
    }
    node_start(clone);
}

static void set_back(void)
{
    sim_note("fault: %s is restored from the image", original->host.name);
    volume_counts.set_backs++;
    recovery_rejoin(original);
    for (struct data_volume *v = volumes; v != nullptr; v = v->next)
        volume_check_set_back(v, original);
    for (struct copy *c = copies; c != nullptr; c = c->next) {
        if (c->node == original) {
            c->state = COPY_DELETED;
            c->moved_to = nullptr;
            c->removal = 0;
        }
    }
    install(original);
}

void images_act(void)
{
    struct node *n = original != nullptr ? original : cluster.nodes[sim_below(cluster.n_nodes)];

    if (is_used || n->is_manager || cluster.plan.mounts)
        return;
    is_used = original != nullptr;
    if (original == nullptr)
        take(n);
    else if (sim_chance(60))
        start_clone();
    else
        set_back();
}
