/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/why/volumes.h"

#include "manager/status/problems/diverged.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/placement.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"
#include "manager/volume/restored.h"

#define COPIES_NAMED_MAX 5

static void advise_on_node(const struct view_node *node, const char *volume, struct sw_buf *out)
{
    if (node == NULL) {
        sw_buf_printf(out, "no node is known to have the current copy of volume %s", volume);
        return;
    }
    sw_buf_printf(out, "the current copy of volume %s is on %s: ", volume, view_node_name(node));
    if (volume_node_is_down(node))
        sw_buf_puts(out, "bring that node back");
    else if (node_is_drained(view_node_msg(node)))
        sw_buf_puts(out, "make that node active, or "
                         "run \"swarm volume move\"");
    else
        sw_buf_puts(out, "the task starts when that node accepts it; to start it "
                         "elsewhere, "
                         "run \"swarm volume move\"");
}

/* If other replicas have their own copies, the name of the volume alone does not select one in the backup. */
static void advise_on_backup(const struct view *v, const Swarm__V1__Volume *record,
                             const struct inspect_volume *awaited, struct sw_buf *out)
{
    const char *source = NULL;
    size_t n_current = 0;

    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        n_current += copy->n_users > 0;
        if (copy->n_users > 0 && view_node(v, copy->node) == view_node(v, awaited->node))
            source = source == NULL ? diverged_node_name(v, copy) : "FORMER-NODE";
    }
    sw_buf_puts(out, "; to continue from a scheduled backup, run \"swarm volume restore ");
    if (n_current > (source != NULL ? 1 : 0))
        sw_buf_printf(out, "%s/", source != NULL ? source : "FORMER-NODE");
    sw_buf_printf(out,
                  "%s\", or from an export, \"swarm volume import --use -i FILE NODE/%s\"; both "
                  "lack the later writes",
                  awaited->name, awaited->name);
}

void why_volume_advice(const struct view *v, const struct inspect_volume *awaited,
                       struct sw_buf *out)
{
    const Swarm__V1__Volume *record = volume_record(v, awaited->name);
    const struct view_node *node = view_node(v, awaited->node);
    const char *choice = NULL;
    size_t n = 0;

    if (awaited->name[0] == '\0' || moving_volume_find(v, awaited->name, 0) != NULL)
        return;
    if (folder_is_name(awaited->name)) {
        sw_buf_printf(out,
                      "to run the task elsewhere, stop the service, copy folder %s there, run "
                      "\"swarm volume use NODE/%s\", and start the service",
                      awaited->name, awaited->name);
        return;
    }
    advise_on_node(node, awaited->name, out);
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];
        bool is_down = volume_copy_is_unavailable(v, copy);

        if (copy->node == awaited->node || view_node(v, copy->node) == NULL)
            continue;
        if (n++ < COPIES_NAMED_MAX)
            sw_buf_printf(out, "%s%s (%s%s)", n == 1 ? "; other copies: " : ", ",
                          diverged_node_name(v, copy),
                          copy->n_users > 0 ? "used by other tasks" : volume_copy_state(copy),
                          is_down ? ", down" : "");
        if (!is_down && copy->n_users == 0)
            choice = choice == NULL ? diverged_node_name(v, copy) : "NODE";
    }
    if (n > COPIES_NAMED_MAX)
        sw_buf_printf(out, " and %zu more", n - COPIES_NAMED_MAX);
    if (choice != NULL)
        sw_buf_printf(out,
                      "; to continue with another copy, run \"swarm volume use %s/%s\", which "
                      "leaves the current data behind",
                      choice, awaited->name);
    else if (volume_node_is_down(node))
        advise_on_backup(v, record, awaited, out);
}

/* True if @s waits for its copy on @node (NULL: a lost one) whatever its label says; see volume_policy_wait_ns(). */
static bool ignores_label(const struct view *v, const struct view_service *s,
                          const Swarm__V1__Volume *record, const struct view_node *node)
{
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (view_node(v, copy->node) == node && volume_restored_is_unused(v, copy) &&
            volume_users_find(copy->users, copy->n_users, s->o->name) != NULL)
            return true;
    }
    return node != NULL && node_reboot_of(v, node->o->key) != NULL;
}

/* These are the cases in which the label takes effect: a task still waits for a node that is full,
 * paused or disconnected. */
void why_volume_start_now(const struct view *v, const struct view_service *s,
                          const struct inspect_volume *awaited, struct sw_buf *out)
{
    const struct view_node *node = view_node(v, awaited->node);

    if (awaited->name[0] == '\0' || moving_volume_find(v, awaited->name, 0) != NULL ||
        (node != NULL && !volume_node_is_down(node) && !node_is_drained(view_node_msg(node))) ||
        volume_policy_wait_ns(v, s->s->spec, NULL, NULL) == 0 ||
        ignores_label(v, s, volume_record(v, awaited->name), node))
        return;
    sw_buf_printf(out,
                  "to start the task now without its data, run \"swarm service update "
                  "--label-add " SW_LABEL_LOST_VOLUME "=new %s\", and restore the label afterwards",
                  s->s->spec->annotations->name);
}
