/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/snapshot/restore_data.h"

#include <string.h>
#include <unistd.h>

#include "cli/cmd/common.h"
#include "common/backup/node_files.h"
#include "common/rules/shown_text.h"

struct former {
    struct cli *cli;
    const Swarm__V1__Manifest *manifest;
    const json_t *plan;
    const json_t *node; /* of the plan */
};

static void say_how_to_read(const struct former *f, const Swarm__V1__ManifestFile *file)
{
    restore_say(stderr, "  \"swarm snapshot inspect --file %s/%s %s\" prints the saved file.",
                js_str(f->node, "Hostname"), file->name, f->manifest->id);
}

/* ---- hooks ---- */

/* A hook runs as root, and a worker chooses what its backup contains. That may go only to a machine which takes
 * the place of that worker and of no other node, unless a manager had the same file. */
static bool may_install(const struct former *f, const Swarm__V1__ManifestFile *file,
                        bool on_manager)
{
    const char *target = js_str(f->node, "Target.NodeID");
    bool shared = on_manager;
    const json_t *other;
    size_t i;

    json_array_foreach(js_get(f->plan, "Nodes"), i, other)
    {
        if (js_bool(other, "Manager") && node_file_has_node(file, js_str(other, "NodeID")))
            return true;
        shared |= other != f->node && js_is(other, "Target.NodeID", target);
    }
    return !shared;
}

static int install_hook(const struct former *f, const Swarm__V1__ManifestFile *file,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *node = cli_printf("/nodes/%s", js_str(f->node, "Target.NodeID"));
    SW_CLEANUP(sw_free_ptr) char *path = cli_printf("%s/hooks", node);
    json_auto_t *body = codec_write(&node_file_codec, file);
    json_auto_t *target = NULL;

    if (cli_get(f->cli, node, &target, err) < 0)
        return err->code;
    if (!may_install(f, file, !js_is(target, "Spec.Role", "worker")))
        return sw_err_set(err, SW_E_PERMISSION,
                          "it is from a worker, and this machine is a manager or also replaces "
                          "another node; check it, and install it by hand");
    return cmd_post(f->cli, path, body, err);
}

static void restore_hook(const struct former *f, const Swarm__V1__ManifestFile *file)
{
    const char *former = js_str(f->node, "Hostname");
    const char *target = js_str(f->node, "Target.Hostname");
    struct sw_err err;

    if (install_hook(f, file, &err) == 0) {
        restore_say(stdout, "%s has the hook %s of %s.", target, node_file_hook(file), former);
        return;
    }
    restore_say(stderr, "WARNING: the hook %s of %s was not installed on %s: %s",
                node_file_hook(file), former, target, err.msg);
    say_how_to_read(f, file);
}

/* ---- options ---- */

/* @out: returned; it is empty if the machine has no such file. */
static int read_config(const struct former *f, Swarm__V1__ManifestFile **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = cli_printf("/nodes/%s/files", js_str(f->node, "Target.NodeID"));
    json_auto_t *files = NULL;
    const json_t *file;
    size_t i;

    if (cli_get(f->cli, path, &files, err) < 0)
        return err->code;
    json_array_foreach(files, i, file)
    {
        if (!js_is(file, "Name", NODE_FILE_CONFIG))
            continue;
        if (*js_str(file, "Error") != '\0')
            return sw_err_set(err, SW_E_PERMISSION, "%s", js_str(file, "Error"));
        return codec_decode(&node_file_codec, file, out, err);
    }
    *out = pb_new(&swarm__v1__manifest_file__descriptor);
    return 0;
}

/* Only the names are shown, because a value may be a credential. */
static void compare_options(const struct former *f, const Swarm__V1__ManifestFile *saved)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManifestFile *present = NULL;
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    SW_CLEANUP(sw_free_ptr) char *list = NULL;
    const char *former = js_str(f->node, "Hostname");
    const char *target = js_str(f->node, "Target.Hostname");
    struct sw_err err = { 0 };

    if (read_config(f, &present, &err) != 0 || present == NULL) {
        restore_say(stderr, "WARNING: swarmd.conf of %s cannot be compared with that of %s: %s",
                    target, former, err.msg);
    } else {
        node_files_compare_options(saved->content, present->content, &names);
        if (names.n == 0)
            return;
        list = strv_join(&names, ", ");
        restore_say(stderr, "WARNING: swarmd.conf of %s differs from that of %s in: %s", target,
                    former, list);
    }
    say_how_to_read(f, saved);
}

void restore_node_files(struct cli *cli, const Swarm__V1__Manifest *m, const json_t *plan)
{
    struct former f = { .cli = cli, .manifest = m, .plan = plan };
    size_t i;

    json_array_foreach(js_get(plan, "Nodes"), i, f.node)
    {
        for (size_t k = 0; k < m->n_node_files; k++) {
            const Swarm__V1__ManifestFile *file = m->node_files[k];

            if (!node_file_has_node(file, js_str(f.node, "NodeID")))
                continue;
            if (file->error[0] != '\0')
                restore_say(stderr, "WARNING: %s of %s is not in the backup: %s", file->name,
                            js_str(f.node, "Hostname"), file->error);
            else if (node_file_hook(file) != NULL)
                restore_hook(&f, file);
            else
                compare_options(&f, file);
        }
    }
}

/* ---- snapshot inspect --file ---- */

static bool is_meant(const Swarm__V1__ManifestFile *file, const char *reference)
{
    for (size_t i = 0; i < file->n_nodes; i++) {
        SW_CLEANUP(sw_free_ptr) char *by_id = cli_printf("%s/%s", file->nodes[i]->key, file->name);
        SW_CLEANUP(sw_free_ptr)
        char *by_name = cli_printf("%s/%s", file->nodes[i]->value, file->name);

        if (strcmp(by_id, reference) == 0 || strcmp(by_name, reference) == 0)
            return true;
    }
    return false;
}

/* On a terminal, control characters could hide a part of a hook from the user who checks it. */
static void print_content(ProtobufCBinaryData content)
{
    const bool terminal = isatty(STDOUT_FILENO);

    for (size_t i = 0; i < content.len; i++) {
        const uint8_t c = content.data[i];

        putchar(terminal && (c < ' ' || c > '~') && c != '\n' && c != '\t' ? '?' : c);
    }
}

int snapshot_print_node_file(const json_t *manifest, const char *reference, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *m = NULL;
    const Swarm__V1__ManifestFile *found = NULL;

    if (codec_decode(&manifest_codec, manifest, &m, err) < 0)
        return err->code;
    for (size_t i = 0; i < m->n_node_files; i++) {
        if (!is_meant(m->node_files[i], reference))
            continue;
        if (found != NULL)
            return sw_err_set(err, SW_E_INVALID, "several nodes had that hostname: use the ID");
        found = m->node_files[i];
    }
    if (found == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "backup %s has no file %s: expected NODE/swarmd.conf or NODE/hooks/NAME",
                          m->id, reference);
    if (found->error[0] != '\0') {
        SW_CLEANUP(sw_free_ptr) char *shown = sw_shown_copy(found->error);

        return sw_err_set(err, SW_E_NOT_FOUND, "%s was not saved: %s", reference, shown);
    }
    print_content(found->content);
    return 0;
}
