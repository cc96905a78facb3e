/* SPDX-License-Identifier: Apache-2.0
 * advice.c - the next step for the administrator of a volume that is not well. */
#include "manager/storage/replication/loop.h"
#include "manager/view/node/argument.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/record.h"
#include "proto/pb.h"
#include "proto/replica_config.h"

#define RESTORE                                                                                    \
    "\"swarm volume restore --node NODE %s\", which loses the writes since the backup and needs "  \
    "a further node with DRBD"

static bool is_down(const struct review *w, uint64_t node)
{
    return node != 0 && volume_node_is_down(view_node(w->r->view, node));
}

/* What is left if the copy on the node other than @node is gone. */
static void add_last_resort(const struct review *w, uint64_t node, struct sw_buf *out)
{
    const struct view_node *n = view_node(w->r->view, node);
    const Swarm__V1__ReplicaReport *copy = replicator_copy(w->r, node, w->record->id);

    if (n == NULL || (copy != NULL && (copy->inconsistent || copy->image_bytes == 0)))
        sw_buf_printf(out, "run " RESTORE, w->volume->name);
    else
        sw_buf_printf(out, "run \"swarm volume promote --accept-data-loss %s/%s\"",
                      node_argument(w->r->view, n), w->volume->name);
}

static void advise_on_lost_node(const struct review *w, const struct replica_input *in,
                                struct sw_buf *out)
{
    const Swarm__V1__ReplicatedVolume *record = w->record;
    const Swarm__V1__ReplicaConfig c = replica_in_effect(record->config);
    const bool was_paired = c.state != REPLICA_STATE(SINGLE) && c.state != REPLICA_STATE(SYNCING);
    const bool primary_down = is_down(w, c.primary);
    const bool needs_both =
        was_paired && (is_down(w, c.standby) || c.state == REPLICA_STATE(RECOVERING) ||
                       !replicated_volume_is_confirmed(w->r->view, record) ||
                       replica_status(&c, in->standby) == REPLICA_STATUS(DETACHED));

    if (was_paired && !needs_both && !c.doubted)
        return; /* the standby is taking over */
    if (needs_both)
        sw_buf_printf(out, "both %s and %s are needed to find the newer copy: ",
                      record->primary_hostname, record->standby_hostname);
    sw_buf_printf(out, "start %s; if it is gone for good, ",
                  primary_down ? record->primary_hostname : record->standby_hostname);
    add_last_resort(w, primary_down ? c.standby : c.primary, out);
}

static void advise_on_unavailable(const struct review *w, const struct replica_input *in,
                                  struct sw_buf *out)
{
    const Swarm__V1__ReplicatedVolume *record = w->record;
    const Swarm__V1__ReplicaConfig *c = record->config;
    const bool awaits_standby = replica_status(c, in->primary) == REPLICA_STATUS(EXAMINED);
    const Swarm__V1__ReplicaReport *copy = awaits_standby ? in->standby : in->primary;
    const char *hostname = awaits_standby ? record->standby_hostname : record->primary_hostname;
    const Swarm__V1__ReplicaReport__Status status = replica_status(c, copy);
    const struct view_node *unreported = view_node(w->r->view, w->r->unreported.node);

    if (is_down(w, c->primary) ||
        (is_down(w, c->standby) &&
         (status == REPLICA_STATUS(DETACHED) || c->state == REPLICA_STATE(RECOVERING) ||
          (c->state != REPLICA_STATE(SINGLE) &&
           !replicated_volume_is_confirmed(w->r->view, record))))) {
        advise_on_lost_node(w, in, out);
    } else if (!replicated_volume_is_confirmed(w->r->view, record) && unreported != nullptr &&
               volume_node_is_down(unreported)) {
        sw_buf_printf(out, "start %s; if it is gone for good, run \"swarm node rm %s\"",
                      view_node_name(unreported), node_argument(w->r->view, unreported));
    } else if (record->damaged) {
        sw_buf_printf(out, "run \"swarm volume repair %s\", which can lose files, or " RESTORE,
                      w->volume->name, w->volume->name);
    } else if (status == REPLICA_STATUS(SET_BACK) || status == REPLICA_STATUS(UNUSABLE)) {
        sw_buf_printf(out, "give %s its latest disk back, or ", hostname);
        add_last_resort(w, awaits_standby ? c->primary : c->standby, out);
    } else if (status == REPLICA_STATUS(EXAMINED)) {
        sw_buf_printf(
            out,
            "neither copy is known to be the better one, so first save the one that you give up "
            "(replicated/%s/data.img in its node's state directory); if the disk of %s has "
            "neither failed nor been set back, ",
            record->id, record->primary_hostname);
        add_last_resort(w, c->primary, out);
        sw_buf_puts(out, "; otherwise ");
        add_last_resort(w, c->standby, out);
    } else if (copy != NULL && (copy->disk_hangs || (copy->error[0] != '\0' && !copy->in_use))) {
        sw_buf_printf(out, "check the disk and the journal of %s; if its copy is lost, ", hostname);
        add_last_resort(w, awaits_standby ? c->primary : c->standby, out);
    }
}

static void advise_on_pinned(const struct review *w, struct sw_buf *out)
{
    const char *name = choose_pinning_data(w);
    const char *separate = plan_separate_member(w);

    if (separate != NULL)
        sw_buf_printf(out,
                      "it is used together with volume %s, which is on other nodes: one of their "
                      "standbys must be active, and have a working disk with room for them all",
                      separate);
    else if (name == NULL || !choose_allows(w, w->record->config->standby))
        sw_buf_printf(out,
                      "change the constraints of its services to allow %s, or another node that "
                      "can hold a copy",
                      w->record->standby_hostname);
    else
        sw_buf_printf(out,
                      "after a failover, a task would wait for %s %s on %s: keep those files in a "
                      "replicated volume, or to continue without them, set the service label "
                      "swarm.lost-volume=new",
                      folder_noun(name), name, w->record->primary_hostname);
}

static void advise_on_working(const struct review *w, struct sw_buf *out)
{
    const Swarm__V1__ReplicatedVolume *record = w->record;
    const Swarm__V1__ReplicaConfig c = replica_in_effect(record->config);
    const bool paired = replicated_volume_is_paired(record);

    if (c.standby == 0)
        sw_buf_puts(out, "add a node that can hold a copy, with \"swarm node add --replication\"");
    else if (is_down(w, c.standby))
        sw_buf_printf(out, "start %s; after ten minutes, another node replaces it if one can",
                      record->standby_hostname);
    else if (paired && c.keep != 0 && c.keep == record->kept)
        sw_buf_printf(
            out, "free disk space on %s, which must keep the blocks that the repair overwrites",
            record->standby_hostname);
    else if (record->differing_blocks != 0)
        sw_buf_printf(
            out, "check the data and both disks, then run \"swarm volume verify --discard %s\"",
            w->volume->name);
    else if (record->pinned)
        advise_on_pinned(w, out);
    else if (record->growth_error[0] != '\0')
        sw_buf_puts(out, record->growth_error);
    else if (record->nearly_full_ns != 0 && !record->grows)
        sw_buf_printf(out, "enlarge it with \"swarm volume resize %s SIZE\"", w->volume->name);
}

void advice_update(struct review *w)
{
    const struct replica_input in = review_reports(w);
    const bool has_data = w->record->config->state > REPLICA_STATE(CREATING);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (has_data && replicated_volume_is_lost(w->record))
        advise_on_unavailable(w, &in, &text);
    else if (has_data)
        advise_on_working(w, &text);
    pb_set_string(&w->record->next_step, sw_buf_str(&text));
}
