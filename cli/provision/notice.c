/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/notice.h"

#include <string.h>

#include "cli/spec/labels.h"
#include "common/rules/host_ip.h"
#include "common/rules/label.h"
#include "common/rules/service/exclusive.h"
#include "common/rules/service/volume.h"

#define NAMES_MAX 20

enum change { WAITS, MOVES, EXCLUSIVE, HEALTH, ORDER, DATABASE_PORT, OTHER_PORT, LABELS, CHANGES };

static const char *const texts[CHANGES] = {
    [WAITS] = "These services wait for a node that is down, instead of starting without their "
              "volumes after ten minutes",
    [MOVES] = "A drain moves the volumes of these services, instead of leaving them behind",
    [EXCLUSIVE] =
        "These services become exclusive if their storage is on the network: a task stops "
        "after a minute without managers, and only then is it replaced. Until you run "
        "\"swarm service restart\" on them, the replacement of a task on a failed node waits for "
        "up to a day",
    [HEALTH] = "If these services have a health check, it does not stop a task that has not been "
               "healthy yet",
    [ORDER] =
        "The next update of these services is refused if start-first gives their data two writers",
    [DATABASE_PORT] =
        "These ports of databases stay public, but the next deploy is refused until you "
        "set the label swarm.host-ip.PORT to * or 127.0.0.1",
    [OTHER_PORT] =
        "If a node's firewall drops incoming connections by default, these ports stay open, "
        "but the next deploy is refused until you set swarm.host-ip.PORT to * or 127.0.0.1",
    [LABELS] = "The next deploy is refused until these labels are corrected",
};

/* Return: the service's label @key, otherwise the cluster's, otherwise "". */
static const char *setting(const json_t *cluster, const json_t *spec, const char *key)
{
    const json_t *own = json_object_get(js_get(spec, "Labels"), key);

    return js_text(own != NULL ? own : json_object_get(js_get(cluster, "Spec.Labels"), key));
}

static void add_once(struct strv *names, const char *name)
{
    if (names->n == 0 || strcmp(names->v[names->n - 1], name) != 0)
        strv_add(names, name);
}

static void check_mount(const json_t *cluster, const json_t *spec, const json_t *m,
                        struct strv found[CHANGES])
{
    SW_CLEANUP(labels_fini) struct sw_labels labels = labels_of(spec);
    const char *name = js_str(spec, "Name");
    const char *lost = setting(cluster, spec, SW_LABEL_LOST_VOLUME);
    const bool is_volume = strcmp(js_str(m, "Type"), "volume") == 0;
    const char *driver = js_str(m, "VolumeOptions.DriverConfig.Name");
    const bool is_external = js_len(m, "VolumeOptions.DriverConfig.Options") > 0 ||
                             (*driver != '\0' && strcmp(driver, "local") != 0);

    if (js_bool(m, "ReadOnly") || (!is_volume && strcmp(js_str(m, "Type"), "bind") != 0))
        return;
    add_once(&found[HEALTH], name); /* the image may have the check */
    if (strcmp(js_str(spec, "UpdateConfig.Order"), "start-first") == 0 &&
        *setting(NULL, spec, SW_LABEL_EXCLUSIVE) == '\0')
        add_once(&found[ORDER], name);
    if (js_get(spec, "Mode.Global") != NULL || js_get(spec, "Mode.GlobalJob") != NULL ||
        strcmp(driver, "replicated") == 0)
        return;
    if (is_external || sw_mount_use(&labels, js_str(m, "Target")) == SW_MOUNT_SHARED) {
        if (js_int(spec, "Mode.Replicated.Replicas") <= 1 &&
            *setting(NULL, spec, SW_LABEL_EXCLUSIVE) == '\0')
            add_once(&found[EXCLUSIVE], name);
    } else if (is_volume && *js_str(m, "Source") != '\0' &&
               strcmp(setting(NULL, spec, SW_LABEL_FOLLOW_VOLUME), "false") != 0) {
        if (*lost == '\0')
            add_once(&found[WAITS], name);
        if (*setting(cluster, spec, SW_LABEL_DRAIN_VOLUME) == '\0' && strcmp(lost, "new") != 0 &&
            js_get(cluster, "InitialDrainVolume") == NULL)
            add_once(&found[MOVES], name);
    }
}

static void check_port(const json_t *spec, const json_t *port, struct strv found[CHANGES])
{
    const int64_t number = js_int(port, "PublishedPort");
    const uint32_t target = (uint32_t)js_int(port, "TargetPort");
    SW_CLEANUP(sw_free_ptr) char *key = sw_asprintf(SW_LABEL_HOST_IP ".%d", (int)number);
    SW_CLEANUP(sw_free_ptr)
    char *name = sw_asprintf("%s:%d", js_str(spec, "Name"), (int)(number != 0 ? number : target));
    const bool tcp = strcmp(js_str(port, "Protocol"), "tcp") == 0;

    if (*js_str(port, "HostIP") == '\0' && *setting(NULL, spec, key) == '\0' &&
        *setting(NULL, spec, SW_LABEL_HOST_IP) == '\0')
        add_once(&found[sw_host_ip_database(target, tcp) != NULL ? DATABASE_PORT : OTHER_PORT],
                 name);
}

struct labeled {
    const char *service;
    struct strv *found;
};

static void on_mistake(void *arg, const char *key, const char *text)
{
    const struct labeled *l = arg;
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%s (%s)", l->service, key);

    (void)text;
    add_once(l->found, name);
}

static void check_labels(const json_t *spec, struct strv *found)
{
    SW_CLEANUP(labels_fini) struct sw_labels service = labels_of(spec);
    SW_CLEANUP(labels_fini)
    struct sw_labels container = labels_of(js_get(spec, "TaskTemplate.ContainerSpec"));
    struct labeled l = { js_str(spec, "Name"), found };

    sw_labels_check(&service, SW_ON_SERVICE,
                    &(struct sw_label_check){ on_mistake, &l, NULL, NULL });
    sw_labels_check(&container, SW_ON_CONTAINER,
                    &(struct sw_label_check){ on_mistake, &l, NULL, &service });
}

void notice_list(const json_t *cluster, const json_t *services, struct strv *out)
{
    struct strv found[CHANGES] = { 0 };
    const json_t *service, *each;
    size_t i, k;

    json_array_foreach(services, i, service)
    {
        const json_t *spec = js_get(service, "Spec");

        json_array_foreach(js_get(spec, "TaskTemplate.ContainerSpec.Mounts"), k, each)
            check_mount(cluster, spec, each, found);
        json_array_foreach(js_get(spec, "EndpointSpec.Ports"), k, each)
            check_port(spec, each, found);
        check_labels(spec, &found[LABELS]);
    }
    for (enum change c = 0; c < CHANGES; c++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

        for (i = 0; i < found[c].n && i < NAMES_MAX; i++)
            sw_buf_printf(&text, "%s%s %s", i == 0 ? texts[c] : "", i == 0 ? ":" : ",",
                          found[c].v[i]);
        if (found[c].n > NAMES_MAX)
            sw_buf_printf(&text, " and %zu more", found[c].n - NAMES_MAX);
        if (found[c].n > 0)
            strv_add(out, sw_buf_str(&text));
        strv_fini(&found[c]);
    }
    strv_add(out,
             "Containers cannot reach the cloud's metadata service. If they need the machine's "
             "role, first set drop-link-local = false in swarmd.conf");
    strv_add(out,
             "On loopback and without a password, the visualizer serves only those who may use "
             "the API");
    strv_add(
        out,
        "Deploys refuse more mistakes. Afterwards, run \"swarm deploy --dry-run\" in each project");
}
