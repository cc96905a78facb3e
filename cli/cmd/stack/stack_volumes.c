/* SPDX-License-Identifier: Apache-2.0
 * A volume belongs to a stack if it has the stack's label. So does one that the stack's file defines and that has the
 * label of no stack, as after an import, on the nodes where its services have used it. One that the file calls external does not.
 * One that "stack claim" has passed on belongs to the stack that has taken it, whatever its label says. */
#include "cli/cmd/stack/stack_volumes.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/natural.h"
#include "cli/cmd/resource/volume_copy.h"
#include "cli/cmd/system/all_nodes.h"
#include "cli/render/escape.h"
#include "cli/stackfile/compose.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/rules/service/backup.h"

static const char *stack_of(const json_t *labels)
{
    return js_text(json_object_get(labels, STACK_LABEL));
}

/* Appends a pattern for fnmatch() that matches each name that the template @source can give in the service @spec,
 * on the node @hostname. */
static void add_pattern(struct sw_buf *out, const char *source, const json_t *spec,
                        const char *hostname)
{
    const bool slot_is_node_id =
        js_get(spec, "Mode.Global") != NULL || js_get(spec, "Mode.GlobalJob") != NULL;

    for (const char *action; (action = strstr(source, "{{")) != NULL;) {
        char field[32];
        int len = 0;

        sw_buf_add(out, source, (size_t)(action - source));
        if (sscanf(action, "{{ .%31[.A-Za-z] }}%n", field, &len) != 1 || len == 0) {
            /* After "if" and the like, only the text behind the last action is certain. */
            const char *end = strrchr(action, '}');

            sw_buf_printf(out, "*%s", end != NULL ? end + 1 : "");
            return;
        }
        const bool is_slot = strcmp(field, "Task.Slot") == 0;

        if (strcmp(field, "Service.Name") == 0) {
            sw_buf_puts(out, js_str(spec, "Name"));
        } else if (strcmp(field, "Task.Name") == 0) {
            sw_buf_printf(out, "%s.*", js_str(spec, "Name"));
        } else if (strcmp(field, "Node.Hostname") == 0) {
            sw_buf_puts(out, hostname);
        } else if (strcmp(field, "Node.ID") == 0 || strcmp(field, "Service.ID") == 0 ||
                   strcmp(field, "Task.ID") == 0 || (is_slot && slot_is_node_id)) {
            for (size_t i = 0; i < SW_ID_CHARS; i++)
                sw_buf_puts(out, "[0-9a-z]");
        } else {
            sw_buf_puts(out, is_slot ? "[0-9]*" : "*");
        }
        source = action + len;
    }
    sw_buf_puts(out, source);
}

static bool may_mount(const json_t *nodes, const json_t *spec, const json_t *mount,
                      const char *name)
{
    const char *source = js_str(mount, "Source");
    const size_t n = strstr(source, ".Node.Hostname") != NULL ? json_array_size(nodes) : 1;

    for (size_t i = 0; i < n && js_is(mount, "Type", "volume"); i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf pattern = SW_BUF_INIT;

        add_pattern(&pattern, source, spec, js_str(json_array_get(nodes, i), "Hostname"));
        if (fnmatch(sw_buf_str(&pattern), name, 0) == 0)
            return true;
    }
    return false;
}

static const json_t *find_mount(const json_t *nodes, const json_t *spec, const char *name)
{
    const json_t *mount;
    size_t i;

    json_array_foreach(js_get(spec, "TaskTemplate.ContainerSpec.Mounts"), i, mount)
    {
        if (may_mount(nodes, spec, mount, name))
            return mount;
    }
    return NULL;
}

/* True for "SERVICE.PATH.SLOT", and for the name of a task's container. */
static bool is_named_after(const json_t *services, const char *name)
{
    for (size_t i = 0; i < json_array_size(services); i++) {
        const char *service = js_str(json_array_get(services, i), "Spec.Name");

        if (text_prefix(name, service) && name[strlen(service)] == '.')
            return true;
    }
    return false;
}

/* The same for any service that @stack may have had. */
static bool is_named_after_stack(const char *stack, const char *name)
{
    return text_prefix(name, stack) && name[strlen(stack)] == '_' && strchr(name, '.') != NULL;
}

const char *stack_volumes_user(const json_t *nodes, const json_t *services, const char *stack,
                               const char *name)
{
    const json_t *s;
    size_t i;

    json_array_foreach(services, i, s)
    {
        if (strcmp(stack_of(js_get(s, "Spec.Labels")), stack) != 0 &&
            (find_mount(nodes, js_get(s, "Spec"), name) != NULL ||
             find_mount(nodes, js_get(s, "PreviousSpec"), name) != NULL))
            return js_str(s, "Spec.Name");
    }
    return NULL;
}

struct search {
    const char *stack;
    const json_t *own;
    json_t *services; /* of the cluster */
    const json_t *recorded;
    json_t *nodes; /* with all their volumes */
    json_t *copies;
    const json_t *taken; /* the response to GET /stacks/claims/taken */
};

/* Return: the stack that has an alias for the volume @name, and this one before others; or NULL. */
static const char *taker_of(const struct search *s, const char *name)
{
    const char *found = nullptr;
    const json_t *each;
    size_t i;

    json_array_foreach(s->taken, i, each)
    {
        SW_CLEANUP(sw_buf_fini) struct sw_buf pattern = SW_BUF_INIT;

        add_pattern(&pattern, js_str(each, "Source"), nullptr, "");
        if (fnmatch(sw_buf_str(&pattern), name, 0) == 0 &&
            (found == nullptr || js_is(each, "Stack", s->stack)))
            found = js_str(each, "Stack");
    }
    return found;
}

/* True if the cluster records the volume @name on @node as a copy of one of the stack's services. */
static bool is_recorded(const struct search *s, const json_t *node, const char *name)
{
    const json_t *copy, *user;
    size_t i, k;

    json_array_foreach(s->recorded, i, copy)
    {
        if (!js_is(copy, "Name", name) || !js_is(copy, "NodeID", js_str(node, "ID")))
            continue;
        json_array_foreach(js_get(copy, "Services"), k, user)
        {
            for (size_t n = 0; n < json_array_size(s->own); n++) {
                if (js_is(json_array_get(s->own, n), "Spec.Name", js_text(user)))
                    return true;
            }
        }
    }
    return false;
}

/* True if @container is of a task that is ending, because its service has been removed from the stack. */
static bool is_of_removed_service(const struct search *s, const char *container)
{
    struct sw_id task;

    return is_named_after_stack(s->stack, container) && !is_named_after(s->services, container) &&
           sw_id_parse(strrchr(container, '.') + 1, &task);
}

/* Such a volume has no label of a stack. */
static bool has_replaced_files(const char *stack, const char *volume)
{
    const size_t len = strlen(stack);

    return sw_backup_is_replaced(volume) && strncmp(volume, stack, len) == 0 &&
           (volume[len] == '.' || volume[len] == '_');
}

/* @owner: the stack whose label it has; "" if none, and any other text for another stack.
 * @node: NULL for a replicated volume. @path: for DELETE. */
static void consider(const struct search *s, const json_t *volume, const char *owner,
                     const json_t *node, const char *path)
{
    const char *name = js_str(volume, "Name");
    const char *user = stack_volumes_user(s->nodes, s->services, s->stack, name);
    const char *taker = taker_of(s, name);
    bool is_defined = false, is_external = false, is_mounted = false;
    json_t *copy;

    for (size_t i = 0; i < json_array_size(s->own); i++) {
        const json_t *mount = find_mount(s->nodes, js_get(json_array_get(s->own, i), "Spec"), name);
        const bool has_label =
            strcmp(stack_of(js_get(mount, "VolumeOptions.Labels")), s->stack) == 0;

        is_defined |= has_label && js_is(mount, "Source", name);
        is_external |= mount != NULL && !has_label;
        is_mounted |= mount != NULL;
    }
    if (taker != nullptr && strcmp(taker, s->stack) == 0)
        owner = s->stack;
    if (strcmp(owner, s->stack) != 0 && !(is_defined && *owner == '\0')) {
        if (node != NULL && has_replaced_files(s->stack, name))
            json_array_append_new(
                s->copies, json_pack("{s:s,s:s,s:s,s:s}", "Name", name, "Node",
                                     js_str(node, "Hostname"), "Path", path, "Kept",
                                     "it has files that a refresh or a restore has replaced"));
        return;
    }
    for (size_t i = 0; user == NULL && i < js_len(volume, "Users"); i++) {
        const char *container = js_str(json_array_get(js_get(volume, "Users"), i), "Name");

        if (!is_named_after(s->own, container) && !is_of_removed_service(s, container))
            user = *container != '\0' ? container : "a standalone container";
    }
    copy = json_pack("{s:s,s:s,s:s}", "Name", name, "Node",
                     node != NULL ? js_str(node, "Hostname") : "both of its nodes", "Path", path);
    if (user != NULL || is_external)
        js_set(copy, "Kept",
               user != NULL ? json_sprintf("%s uses it", user) : json_string("it is external"));
    else if (taker != nullptr && strcmp(taker, s->stack) != 0 && !is_mounted)
        js_set(copy, "Kept", json_sprintf("stack %s has taken it over", taker));
    else if (*owner == '\0' && node != NULL && !is_recorded(s, node, name))
        js_set_str(copy, "Kept", "it is not known to belong to the stack");
    else
        js_set_bool(copy, "MayBeExternal", !is_mounted && !is_named_after(s->own, name));
    json_array_append_new(s->copies, copy);
}

/* @label: a filter, or NULL. @out: returned. */
static int ask_nodes(struct cli *cli, const char *label, json_t **out, struct sw_err *err)
{
    json_auto_t *filters = json_object();

    if (label != NULL)
        filters_set(filters, "label", label);
    return all_nodes_volumes(cli, filters, false, out, err);
}

/* Return: -1 if @node has not answered; otherwise whether it lists the volume @name. */
static int lists(const json_t *nodes, const json_t *node, const char *name)
{
    const json_t *each, *volume;
    size_t i, k;

    json_array_foreach(nodes, i, each)
    {
        if (!js_is(each, "ID", js_str(node, "ID")) || !all_nodes_answered(each))
            continue;
        json_array_foreach(js_get(each, "Volumes"), k, volume)
        {
            if (js_is(volume, "Name", name))
                return 1;
        }
        return js_len(each, "Warnings") > 0 ? -1 : 0;
    }
    return -1;
}

/* The nodes' lists have no labels, so three filters tell them apart. */
static int add_local(struct cli *cli, const struct search *s, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *label = cli_printf(STACK_LABEL "=%s", s->stack);
    json_auto_t *of_stack = NULL;
    json_auto_t *of_any = NULL;
    json_t *node, *volume;
    size_t i, k;

    if (ask_nodes(cli, label, &of_stack, err) < 0 || ask_nodes(cli, STACK_LABEL, &of_any, err) < 0)
        return err->code;
    json_array_foreach(s->nodes, i, node)
    {
        json_array_foreach(js_get(node, "Volumes"), k, volume)
        {
            SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
            SW_CLEANUP(sw_free_ptr)
            char *before = cli_printf("/nodes/%s/volumes/", js_str(node, "ID"));
            const char *name = js_str(volume, "Name");
            const int is_own = lists(of_stack, node, name), has_stack = lists(of_any, node, name);

            if (is_own < 0 || has_stack < 0) {
                js_append_str(js_arr(node, "Warnings"),
                              "it has not listed the labels of its volumes");
                break;
            }
            url_path(&url, before, name, "");
            consider(s, volume, is_own ? s->stack : has_stack ? "/" : "", node, sw_buf_str(&url));
        }
    }
    return 0;
}

int stack_volumes_find(struct cli *cli, const char *stack, const json_t *own,
                       const struct stack_volumes *before, struct stack_volumes *out,
                       struct sw_err *err)
{
    json_auto_t *filters = json_object();
    json_auto_t *services = NULL;
    json_auto_t *replicated = NULL;
    json_auto_t *taken = nullptr;
    struct search s = { .stack = stack, .own = own, .copies = out->copies = json_array() };
    const json_t *volume;
    size_t i;

    filters_set(filters, "driver", "replicated");
    if (cli_get(cli, "/services", &services, err) < 0 ||
        cmd_list(cli, "/volumes", filters, &replicated, err) < 0 ||
        ask_nodes(cli, NULL, &out->nodes, err) < 0)
        return err->code;
    /* A manager of the previous release lacks the route. */
    if (cli_get(cli, "/stacks/claims/taken", &taken, err) < 0 && err->code != SW_E_NOT_FOUND)
        return err->code;
    s.taken = taken;
    if (before != NULL)
        out->recorded = json_incref(before->recorded);
    else if (volume_copies_get(cli, NULL, &out->recorded, err) < 0)
        return err->code;
    s.recorded = out->recorded;
    s.services = services;
    s.nodes = out->nodes;
    json_array_foreach(js_get(replicated, "Volumes"), i, volume)
    {
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

        url_path(&url, "/replicated-volumes/", js_str(volume, "Name"), "");
        consider(&s, volume, stack_of(js_get(volume, "Labels")), NULL, sw_buf_str(&url));
    }
    if (add_local(cli, &s, err) < 0)
        return err->code;
    natural_sort(out->copies, "Name");
    return 0;
}

void stack_volumes_fini(struct stack_volumes *v)
{
    json_decref(v->copies);
    json_decref(v->nodes);
    json_decref(v->recorded);
}

bool stack_volumes_confirm(const char *stack, const struct stack_volumes *v, bool force)
{
    bool is_certain = true;
    const json_t *copy;
    size_t i;

    escape_print_line(stdout, "Stack %s is removed, and this data is deleted:", stack);
    json_array_foreach(v->copies, i, copy)
    {
        if (js_get(copy, "Kept") == NULL)
            escape_print_line(stdout, "  volume %s on %s", js_str(copy, "Name"),
                              js_str(copy, "Node"));
    }
    puts("  whatever else its tasks have written to a VOLUME of their images");
    json_array_foreach(v->copies, i, copy)
    {
        if (js_get(copy, "Kept") != NULL)
            escape_print_line(stdout, "Volume %s on %s is not deleted, because %s",
                              js_str(copy, "Name"), js_str(copy, "Node"), js_str(copy, "Kept"));
        if (js_bool(copy, "MayBeExternal"))
            escape_print_line(stdout,
                              "No service of the stack mounts %s on %s, so it is not known whether "
                              "it is external",
                              js_str(copy, "Name"), js_str(copy, "Node"));
        is_certain &= !js_bool(copy, "MayBeExternal");
    }
    if (force && !is_certain)
        puts("Therefore --force does not apply.");
    return (force && is_certain) || cmd_confirm("Are you sure you want to continue?");
}

const json_t *stack_volumes_get(const struct stack_volumes *v, const json_t *copy)
{
    for (size_t i = 0; i < json_array_size(v->copies); i++) {
        if (js_is(json_array_get(v->copies, i), "Path", js_str(copy, "Path")))
            return json_array_get(v->copies, i);
    }
    return NULL;
}

/* A VOLUME of an image gets its name only once it is written, and many programs first write when they are stopped. */
bool stack_volumes_is_confirmed(const struct stack_volumes *confirmed, const char *stack,
                                const json_t *own, const json_t *copy)
{
    const json_t *listed = stack_volumes_get(confirmed, copy);
    const char *name = js_str(copy, "Name");

    return js_get(copy, "Kept") == NULL &&
           (listed != NULL ? js_get(listed, "Kept") == NULL
                           : is_named_after(own, name) || is_named_after_stack(stack, name));
}
