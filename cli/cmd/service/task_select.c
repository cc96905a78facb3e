/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/service/task_select.h"

#include <string.h>

#include "cli/base/sort.h"
#include "cli/base/text.h"
#include "cli/cmd/common.h"
#include "cli/cmd/service/service.h"
#include "common/base/id.h"

static bool is_healthy(const json_t *task)
{
    return js_is(task, "Status.State", "running");
}

/* A task is "starting" until its first successful health check. One on a node that is down still has
 * the state "running", but has been told to shut down. */
static bool has_process(const json_t *task)
{
    const char *desired = js_str(task, "DesiredState");

    return (is_healthy(task) || js_is(task, "Status.State", "starting")) &&
           strcmp(desired, "shutdown") != 0 && strcmp(desired, "remove") != 0;
}

static int compare(const void *left, const void *right)
{
    const json_t *a = *(json_t *const *)left;
    const json_t *b = *(json_t *const *)right;
    const int64_t slot_a = js_int(a, "Slot");
    const int64_t slot_b = js_int(b, "Slot");

    if (is_healthy(a) != is_healthy(b))
        return is_healthy(a) ? -1 : 1;
    if (slot_a != slot_b)
        return slot_a < slot_b ? -1 : 1;
    return strcmp(js_str(a, "NodeID"), js_str(b, "NodeID"));
}

static int add_listed(struct cli *cli, const json_t *filters, json_t *out, struct sw_err *err)
{
    json_auto_t *tasks = NULL;

    if (cmd_list(cli, "/tasks", filters, &tasks, err) < 0)
        return err->code;
    sort_stable(tasks, compare);
    for (size_t i = 0; i < json_array_size(tasks); i++) {
        if (has_process(json_array_get(tasks, i)))
            json_array_append(out, json_array_get(tasks, i));
    }
    return 0;
}

/* @which: a slot, a node, or NULL for all tasks of @service. */
static int add_of_service(struct cli *cli, const json_t *service, const char *which, json_t *out,
                          struct sw_err *err)
{
    json_auto_t *filters = json_object();

    filters_set(filters, "service", js_str(service, "ID"));
    if (which != NULL && which[strspn(which, "0123456789")] == '\0') {
        SW_CLEANUP(sw_free_ptr)
        char *prefix = cli_printf("%s.%s.", js_str(service, "Spec.Name"), which);

        filters_set(filters, "name", prefix);
    } else if (which != NULL) {
        filters_set(filters, "node", which);
    }
    return add_listed(cli, filters, out, err);
}

static int add_by_id(struct cli *cli, const char *id, json_t *out, struct sw_err *err)
{
    json_t *task = NULL;

    if (cmd_get(cli, "/tasks/", id, &task, err) < 0)
        return err->code;
    json_array_append_new(out, task);
    return 0;
}

/* The name of a service has no dots, but that of a node may. */
int task_select(struct cli *cli, const char *operand, json_t *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    const char *which = text_cut(operand, '.', &name);
    const char *last = which != NULL ? strrchr(which, '.') : NULL;
    json_auto_t *service = NULL;
    struct sw_id id;
    int r;

    if (name[0] == '\0') {
        r = SW_E_NOT_FOUND;
    } else if (last != NULL && sw_id_parse(last + 1, &id)) {
        r = add_by_id(cli, last + 1, out, err);
    } else {
        r = cmd_get(cli, "/services/", name, &service, err);
        if (r == 0)
            return add_of_service(cli, service, which, out, err);
        if (r == SW_E_NOT_FOUND && which == NULL)
            r = add_by_id(cli, operand, out, err);
    }
    return r == SW_E_NOT_FOUND ? sw_err_set(err, r, "no such task or service: %s", operand) : r;
}

int task_select_some(struct cli *cli, const char *operand, json_t *out, struct sw_err *err)
{
    if (task_select(cli, operand, out, err) < 0)
        return err->code;
    if (json_array_size(out) == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "%s has no running task; see \"%s service ps %.*s\"",
                          operand, cli->program, (int)strcspn(operand, "."), operand);
    return 0;
}

int task_select_all(struct cli *cli, json_t *out, struct sw_err *err)
{
    json_auto_t *filters = json_object();

    return add_listed(cli, filters, out, err);
}

/* A manager finds a container by its name at once, but has to search all tasks for an ID. The name of
 * a removed service is not known here. */
char *task_container(struct names *names, const json_t *task)
{
    const char *service_id = js_str(task, "ServiceID");
    const char *service = names_service(names, service_id);
    const char *container_id = js_str(task, "Status.ContainerStatus.ContainerID");
    SW_CLEANUP(sw_free_ptr) char *slot = task_slot_name(service, task);

    if (strcmp(service, service_id) == 0 && container_id[0] != '\0')
        return cli_strdup(container_id);
    return cli_printf("%s.%s", slot, js_str(task, "ID"));
}
