/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/node_files.h"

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

static void save_node(struct backup *b, const json_t *node)
{
    const char *id = sw_json_text(node, "ID");
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/files", id);
    const struct engine_request request = { .method = "GET", .path = path, .idle_s = ANSWER_S };
    json_auto_t *files = NULL;
    struct sw_err ignored;

    if (engine_send(b->op, &request, &files, &ignored) < 0) {
        for (size_t i = 0; b->previous != NULL && i < b->previous->n_node_files; i++) {
            if (node_file_has_node(b->previous->node_files[i], id))
                add(b, b->previous->node_files[i], node);
        }
    }
    for (size_t i = 0; i < json_array_size(files) && i < NODE_FILES_MAX; i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ManifestFile *file = NULL;

        if (codec_decode(&node_file_codec, json_array_get(files, i), &file, &ignored) == 0)
            add(b, file, node);
    }
}

static void warn_of(struct backup *b, const Swarm__V1__ManifestFile *file)
{
    SW_CLEANUP(sw_free_ptr)
    char *text = sw_asprintf("node %s%s: %s was not saved: %s", file->nodes[0]->value,
                             file->n_nodes > 1 ? " and others" : "", file->name, file->error);

    operation_warn(b->manifest, text);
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
            if ((json_object_get(node, "ManagerStatus") != NULL) == managers)
                save_node(b, node);
            if (operation_tick(b->op, err) < 0)
                return err->code;
        }
    }
    for (i = 0; i < b->manifest->n_node_files; i++) {
        if (b->manifest->node_files[i]->error[0] != '\0')
            warn_of(b, b->manifest->node_files[i]);
    }
    return 0;
}
