/* SPDX-License-Identifier: Apache-2.0
 * waits.c - see waits.h. */
#include "tests/sim/system/volume/waits.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/record.h"
#include "tests/sim/system/scenario.h"
#include "tests/sim/system/volume/tasks.h"

#define ATTEMPTS     20 /* a request may meet another change of its object */
#define COMMANDS_MAX 60
#define NO_RESPONSE  (-1)

static struct { /* the wait for which the last command was run */
    uint64_t service, slot;
    uint32_t reason;
    char *text;
    bool may_repeat; /* the command may have ended the same wait of another replica */
} last;
static bool is_unrestricted;

static const struct view_task *find_waiting(void)
{
    sw_list_each(l, view_list(cluster.committed, VIEW_TASK))
    {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));

        if (task_volume_wait(t->t) != SW_REASON_NONE)
            return t;
    }
    return NULL;
}

static bool is_down(uint64_t key)
{
    const struct view_node *n = view_node(cluster.committed, key);

    return n != NULL && node_is_down(n->n);
}

/* A service with a limited wait does wait for a drained node, from which its data is to be moved. */
static bool ends_by_itself(const struct view_task *t, uint32_t reason)
{
    if (reason == SW_REASON_VOLUME_NOT_REPORTED || reason == SW_REASON_VOLUME_HELD ||
        reason == SW_REASON_VOLUME_DOWN || reason == SW_REASON_VOLUME_MISSING)
        return is_unrestricted && data_service_named(t->service->o->name)->app->is_limited;
    return reason == SW_REASON_VOLUME_STOPPING;
}

static void check_at_rest(void)
{
    const Swarm__V1__VolumeMove *move;

    for (unsigned i = 0; i < cluster.n_nodes; i++)
        check_node_at_rest(cluster.nodes[i]);
    for (size_t i = 0; (move = moving_volume_at(cluster.committed, i)) != NULL; i++) {
        if (moving_volume_is_active(move) && !is_down(move->source) && !is_down(move->target))
            sim_fail("liveness: the move of volume %s does not end", move->volumes[0]);
    }
    sw_list_each(l, view_list(cluster.committed, VIEW_TASK))
    {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));
        const uint32_t reason = task_volume_wait(t->t);

        if (ends_by_itself(t, reason) ||
            (last.text != NULL && !last.may_repeat && t->t->service == last.service &&
             t->t->slot == last.slot && reason == last.reason &&
             strcmp(t->t->status->err, last.text) == 0))
            sim_fail("V5: task %" PRIu64 " still waits: %s", t->o->key, t->t->status->err);
        if (reason != SW_REASON_NONE &&
            data_service_named(t->service->o->name)->app->open_choices > 0)
            sim_fail("liveness: a choice has no outcome");
    }
    tasks_check_at_rest();
}

void waits_settle(void)
{
    scenario_settle_with(check_at_rest);
}

static bool try_use(const struct data_volume *v, const struct node *n, bool empty)
{
    const char *option = strstr(last.text, "--from ");
    char from[16];
    static int status;

    status = NO_RESPONSE;
    volume_workload_use(v, n, empty,
                        option != NULL && sscanf(option, "--from %15s", from) == 1 ? from : NULL,
                        &status);
    while (status == NO_RESPONSE) /* client_call() has a deadline */
        sim_run(SIM_MS(100));
    return status == 200;
}

/* The user takes any copy that a working node has of the volume in the message, or else starts empty. */
static bool use_a_copy(const struct data_service *d, uint64_t slot)
{
    const uint64_t first = sim_below(cluster.n_nodes);

    for (int empty = 0; empty <= 1; empty++) {
        for (const struct place *p = d->places; p->kind != PLACE_NONE; p++) {
            const struct data_volume *v = history_volume_at(d, p, slot);

            for (unsigned i = 0; strstr(last.text, v->name) != NULL && i < cluster.n_nodes; i++) {
                const struct node *n = cluster.nodes[(first + i) % cluster.n_nodes];
                const write_set found = history_on_disk(v, n);
                const bool is_own = (d->spreads ? found & v->of_slot[slot] : found) != 0;
                const bool fits = is_own || (empty && found == 0);

                if (!n->retired && node_object(n) != NULL && fits && try_use(v, n, empty))
                    return true;
            }
        }
    }
    return false;
}

/* The home of a replica that is spread may have no write of its own. */
static bool use_the_home(const struct data_service *d, uint64_t slot)
{
    const struct data_volume *v = history_volume_at(d, d->places, slot);
    const Swarm__V1__VolumeCopy *home = volume_copy_of(volume_record(cluster.committed, v->name),
                                                       (struct volume_slot){ d->name, slot });
    const struct node *n =
        home != NULL ? node_machine_of(view_node(cluster.committed, home->node)) : NULL;

    return n != NULL && !n->retired && try_use(v, n, false);
}

/* If all machines have the data of other replicas, this one needs a further machine. */
static void choose(const struct data_service *d, uint64_t slot)
{
    if (use_a_copy(d, slot))
        return;
    if (d->spreads && cluster.n_nodes < MACHINES_MAX) {
        node_start(node_add(false));
        sim_run(SIM_S(10));
    }
    if (!use_a_copy(d, slot) && !use_the_home(d, slot))
        sim_fail("V5: no \"volume use\" is accepted for service %s: %s", d->name, last.text);
}

static void on_response(void *arg, int status, json_t *body)
{
    (void)body;
    *(int *)arg = status;
}

static const struct node *machine_named(const char *hostname)
{
    for (unsigned i = 0; i < cluster.n_nodes; i++) {
        if (strcmp(cluster.nodes[i]->host.name, hostname) == 0)
            return cluster.nodes[i];
    }
    return NULL;
}

/* Runs the "volume move" in the message. If the target has data under that name, the refusal advises to choose that.
 * Return: false if both are refused. */
static bool move_together(void)
{
    const char *command = strstr(last.text, "swarm volume move ");
    char name[64], hostname[16];
    const struct node *target;
    static int status;

    if (command == NULL ||
        sscanf(command, "swarm volume move %63s %15[^\"]", name, hostname) != 2 ||
        (target = machine_named(hostname)) == NULL)
        sim_fail("V5: the wait names no move: %s", last.text);
    status = NO_RESPONSE;
    client_call(client_any_manager(), json_pack("{s:s,s:s}", "Volume", name, "Node", hostname),
                on_response, &status, "POST", "/nodes/volumes/moves");
    while (status == NO_RESPONSE)
        sim_run(SIM_MS(100));
    return status == 201 ||
           (node_object(target) != NULL && try_use(history_volume(name), target, false));
}

/* A folder cannot be moved, so its message has a "volume use" instead. Return: false if that is refused. */
static bool use_folder_together(void)
{
    const char *command = strstr(last.text, "swarm volume use ");
    char name[64], hostname[16];
    const struct node *target;

    if (command == NULL ||
        sscanf(command, "swarm volume use %15[^/]/%63[^\"]", hostname, name) != 2 ||
        (target = machine_named(hostname)) == NULL)
        sim_fail("V5: the wait names no node: %s", last.text);
    return node_object(target) != NULL && try_use(history_volume(name), target, false);
}

static void remove_absent_nodes(void)
{
    view_each_node(o, cluster.committed)
    {
        if (node_machine_of(o)->retired)
            client_call(client_any_manager(), NULL, NULL, NULL, "DELETE", "/nodes/%s?force=1",
                        o->o->id);
    }
}

static void end_wait(const struct view_task *t)
{
    const uint32_t reason = task_volume_wait(t->t);
    const struct data_service *d = data_service_named(t->service->o->name);

    sw_free(last.text);
    last.service = t->t->service;
    last.slot = t->t->slot;
    last.reason = reason;
    last.may_repeat = d->spreads;
    last.text = sw_strdup(t->t->status->err);
    sim_note("the operator ends the wait of task %" PRIu64 ": %s", t->o->key, last.text);
    if (reason == SW_REASON_VOLUME_NOT_REPORTED || reason == SW_REASON_VOLUME_MOVE_FAILED ||
        reason == SW_REASON_VOLUME_MOVING)
        remove_absent_nodes();
    else if (reason != SW_REASON_VOLUME_SPLIT ||
             !(strstr(last.text, "waiting for folder ") != NULL ? use_folder_together()
                                                                : move_together()))
        choose(d, last.slot);
    waits_settle();
    sw_free(sw_steal(last.text));
    volume_counts.waits_ended++;
}

void waits_end_all(void)
{
    const struct view_task *t;

    is_unrestricted = false;
    waits_settle();
    for (int attempts = 1; !volume_workload_is_unrestricted(); attempts++) {
        if (attempts > ATTEMPTS)
            sim_fail("liveness: a node or a constraint cannot be changed");
        waits_settle();
    }
    is_unrestricted = true;
    if (find_waiting() != NULL)
        waits_settle();
    for (int commands = 1; (t = find_waiting()) != NULL; commands++) {
        if (commands > COMMANDS_MAX)
            sim_fail("V5: each command causes another wait: %s", t->t->status->err);
        end_wait(t);
    }
}
