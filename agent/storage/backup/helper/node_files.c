/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/backup.h"

#include <string.h>

#include "agent/storage/backup/helper/engine.h"
#include "common/backup/node_files.h"
#include "common/json/member.h"

#define ANSWER_S 20

static void add(struct backup *b, const Swarm__V1__ManifestFile *file, const json_t *node)
{
    (void)node_files_add(b->manifest, file, sw_json_text(node, "ID"),
                         sw_json_text(json_object_get(node, "Description"), "Hostname"));
}

/* A manifest that cannot be read must not prevent all further backups. */
static int keep_previous(struct backup *b, const json_t *node, struct sw_err *err)
{
    static char unreadable[] = "the node does not respond, and the previous backup cannot be read";
    struct catalog_backup *previous = b->catalog.backups;
    int r = 0;

    while (previous->manifest != b->previous)
        previous++;
    for (size_t i = 0; i < b->previous->n_node_files; i++) {
        Swarm__V1__ManifestFile file;

        if (!node_file_has_node(b->previous->node_files[i], sw_json_text(node, "ID")))
            continue;
        if (r == 0)
            r = catalog_read_contents(previous, b->op, err);
        file = *b->previous->node_files[i];
        if (r < 0)
            file.error = unreadable;
        add(b, &file, node);
    }
    return r == SW_E_DEADLINE ? r : 0;
}

static int save_node(struct backup *b, const json_t *node, struct sw_err *err)
{
    const char *id = sw_json_text(node, "ID");
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/files", id);
    const struct engine_request request = { .method = "GET", .path = path, .idle_s = ANSWER_S };
    json_auto_t *files = NULL;
    struct sw_err ignored;

    if (engine_send(b->op, &request, &files, &ignored) < 0 && b->previous != NULL)
        return keep_previous(b, node, err);
    for (size_t i = 0; i < json_array_size(files) && i < NODE_FILES_MAX; i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ManifestFile *file = NULL;

        if (codec_decode(&node_file_codec, json_array_get(files, i), &file, &ignored) == 0)
            add(b, file, node);
    }
    return 0;
}

/* Managers come first, so that no worker can use up the room for their files. */
int node_files_save(struct backup *b, struct sw_err *err)
{
    json_auto_t *nodes = json_loads(b->manifest->nodes, 0, NULL);
    const json_t *node;
    size_t i;

    for (int managers = 1; managers >= 0; managers--) {
        json_array_foreach(nodes, i, node)
        {
            if ((json_object_get(node, "ManagerStatus") != NULL) == managers &&
                save_node(b, node, err) < 0)
                return err->code;
            if (operation_tick(b->op, err) < 0)
                return err->code;
        }
    }
    for (i = 0; i < b->manifest->n_node_files; i++) {
        if (b->manifest->node_files[i]->error[0] != '\0') {
            SW_CLEANUP(sw_free_ptr)
            char *text = sw_asprintf(
                "node %s%s: %s was not saved: %s", b->manifest->node_files[i]->nodes[0]->value,
                b->manifest->node_files[i]->n_nodes > 1 ? " and others" : "",
                b->manifest->node_files[i]->name, b->manifest->node_files[i]->error);

            operation_warn(b->manifest, text);
        }
    }
    return 0;
}
