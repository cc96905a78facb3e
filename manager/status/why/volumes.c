/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/why/volumes.h"

#include "manager/status/problems/diverged.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/record.h"

#define COPIES_NAMED_MAX 5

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
    sw_buf_puts(out, out->len > 0 ? "; " : "");
    sw_buf_puts(out, "to continue from a scheduled backup, run \"swarm volume restore ");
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
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];
        bool is_down = volume_copy_is_unavailable(v, copy);

        if (copy->node == awaited->node || view_node(v, copy->node) == NULL)
            continue;
        if (n++ < COPIES_NAMED_MAX)
            sw_buf_printf(out, "%s%s (%s%s)", n == 1 ? "other copies: " : ", ",
                          diverged_node_name(v, copy),
                          copy->n_users > 0 ? "used by other tasks" : volume_copy_state(copy),
                          is_down ? ", down" : "");
        if (!is_down && copy->n_users == 0 && volume_node_is_down(node))
            choice = choice == NULL ? diverged_node_name(v, copy) : "NODE";
    }
    if (n > COPIES_NAMED_MAX)
        sw_buf_printf(out, " and %zu more", n - COPIES_NAMED_MAX);
    if (choice != NULL)
        sw_buf_printf(out,
                      "; to continue with another copy, run \"swarm volume use %s/%s\", which "
                      "leaves the current data behind",
                      choice, awaited->name);
    else if (volume_node_is_down(node) && folder_is_name(awaited->name))
        sw_buf_printf(out,
                      "%sto continue with other files, put them into folder %s of another node and "
                      "run \"swarm volume use NODE/%s\"",
                      n > 0 ? "; " : "", awaited->name, awaited->name);
    else if (volume_node_is_down(node))
        advise_on_backup(v, record, awaited, out);
    if (choice != NULL && !volume_has_current_copy(record))
        sw_buf_printf(out, "; to start without data, run \"swarm volume use --empty NODE/%s\"",
                      awaited->name);
}
