/* SPDX-License-Identifier: Apache-2.0
 * node_files.c - this node's hooks and swarmd.conf: read them for a backup, and add a hook in a restore.
 *
 * A manager can do no more than through a bind mount, so the node's policy for those applies. An existing hook
 * is never replaced. The files are small, and are read on the loop like the policy. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/api/backup/priv.h"
#include "agent/base/hook/hook.h"
#include "agent/container/policy.h"
#include "common/backup/node_files.h"
#include "common/base/text.h"
#include "common/io/file.h"

/* @allowed: the path that the policy must name. @why: if its code is set, the file is not read. */
static void add_file(json_t *list, const struct agent_api *a, const char *name, const char *path,
                     const char *allowed, struct sw_err why)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ManifestFile *file = pb_new(&swarm__v1__manifest_file__descriptor);
    SW_CLEANUP(sw_buf_fini) struct sw_buf content = SW_BUF_INIT;
    int r = why.code;

    if (r == 0)
        r = policy_check_read(a->policy, allowed, &why);
    if (r == 0)
        r = sw_file_read(path, NODE_FILE_MAX_BYTES, &content, &why);
    if (r == SW_FILE_ABSENT)
        return;
    sw_text_repair(why.msg);
    pb_set_string(&file->name, name);
    pb_set_string(&file->error, r == -EFBIG ? "it is larger than 64 KiB" : r < 0 ? why.msg : "");
    pb_set_bytes(&file->content, content.data, content.len);
    (void)json_array_append_new(list, codec_write(&node_file_codec, file));
}

/* Only what the node would run as a hook is saved. */
static void add_hooks(json_t *list, const struct agent_api *a)
{
    SW_CLEANUP(sw_close_ptr) int dir = open(a->hook_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    if (dir < 0 || sw_dir_names(dir, &names) < 0)
        return;
    for (size_t i = 0; i < names.n && json_array_size(list) < NODE_FILES_MAX; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf(NODE_FILE_HOOKS "%s", names.v[i]);
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", a->hook_dir, names.v[i]);
        struct sw_err why = { 0 };

        if (hook_check(a->hook_dir, names.v[i], &why) < 0)
            continue;
        if (json_array_size(list) == NODE_FILES_MAX - 1 && i + 1 < names.n)
            (void)sw_err_set(&why, SW_E_EXHAUSTED,
                             "the node has too many hooks, so the later ones are missing too");
        add_file(list, a, name, path, a->hook_dir, why);
    }
}

void backup_on_node_files(struct http_request *req, void *arg)
{
    const struct agent_api *a = ((const struct node_backup *)arg)->a;
    json_t *list = json_array();
    struct stat st;

    if (a->config != NULL && stat(a->config, &st) == 0 && S_ISREG(st.st_mode))
        add_file(list, a, NODE_FILE_CONFIG, a->config, a->config, (struct sw_err){ 0 });
    if (a->hook_dir != NULL)
        add_hooks(list, a);
    http_reply_json(req, 200, list);
}

static int add_hook(const struct agent_api *a, const Swarm__V1__ManifestFile *file,
                    struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf present = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    struct stat st;

    if (a->hook_dir == NULL || node_file_hook(file) == NULL || file->content.len == 0 ||
        file->content.len > NODE_FILE_MAX_BYTES)
        return sw_err_set(err, SW_E_INVALID, "expected the Name and the Content of a hook");
    if (policy_check_directory(a->policy, a->hook_dir, err) < 0)
        return err->code = SW_E_CONFLICT;
    path = sw_asprintf("%s/%s", a->hook_dir, node_file_hook(file));
    if (lstat(path, &st) < 0)
        return sw_dir_make(a->hook_dir, 0755, err) < 0
                   ? err->code
                   : sw_file_write(path, file->content.data, file->content.len, 0700, err);
    if (S_ISREG(st.st_mode) && sw_file_read(path, NODE_FILE_MAX_BYTES, &present, err) == 0 &&
        present.len == file->content.len &&
        memcmp(present.data, file->content.data, present.len) == 0)
        return 0;
    return sw_err_set(err, SW_E_CONFLICT, "%s exists with other contents", path);
}

void backup_on_add_hook(struct http_request *req, void *arg)
{
    const struct agent_api *a = ((const struct node_backup *)arg)->a;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManifestFile *file = NULL;
    struct sw_err err;

    if (backup_read_body(req, &node_file_codec, &file, &err) < 0 || add_hook(a, file, &err) < 0)
        http_reply_err(req, &err);
    else
        http_reply_empty(req, 204);
}
