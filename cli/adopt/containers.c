/* SPDX-License-Identifier: Apache-2.0
 * containers.c - adopt standalone containers (those that are not service tasks).
 *
 * A container is created under a temporary name and renamed once its files have been copied, so an
 * interrupted run never leaves an incomplete container under the real name. */
#include <string.h>

#include "cli/adopt/item.h"
#include "cli/base/text.h"
#include "common/base/ip.h"
#include "common/base/macro.h"

#define CONTAINER_MODE "container:"

/* The namespaces that a container can share with another one ("container:NAME"). */
static const char *const shared[] = { "HostConfig.NetworkMode", "HostConfig.PidMode",
                                      "HostConfig.IpcMode" };

/* Adds the containers of @s, oldest first, because compose creates them in dependency order. On the
 * swarmd side, only drafts whose original has been removed from dockerd are added. */
static int list_side(struct adopt *a, const struct side *s, struct sw_err *err)
{
    for (size_t i = json_array_size(s->containers); i-- > 0;) {
        const json_t *c = json_array_get(s->containers, i);
        const json_t *labels = js_get(c, "Labels");
        const char *name = listed_name(c);
        json_auto_t *inspected = NULL;

        if (json_object_get(labels, LABEL_SERVICE) != NULL || text_suffix(name, TEMP_SUFFIX))
            continue;
        if (s == &a->here &&
            (!adopt_is_draft(a, labels) || item_find(a, &kind_container, name) != NULL))
            continue;
        if (side_get(s, "/containers/*/json", js_str(c, "Id"), &inspected, err) < 0)
            return err->code;
        if (inspected != NULL)
            item_add(a, &kind_container, name, inspected, labels)->gone = s == &a->here;
    }
    return 0;
}

static int list(struct adopt *a, struct sw_err *err)
{
    return list_side(a, &a->there, err) < 0 ? err->code : list_side(a, &a->here, err);
}

/* Returns the name of the container whose namespace @it joins according to @mode, or "". */
static const char *shares_with(const struct adopt *a, const struct item *it, const char *mode)
{
    const char *text = js_str(it->object, mode);
    const json_t *other;

    if (!text_prefix(text, CONTAINER_MODE))
        return "";
    other = translate_find(it->gone ? a->here.containers : a->there.containers, "Id",
                           text + strlen(CONTAINER_MODE));
    return other != NULL ? listed_name(other) : text + strlen(CONTAINER_MODE);
}

/* Returns the static IP address of @endpoint if it cannot be kept, because the subnets of @network
 * in swarmd will not contain it. Otherwise returns NULL. */
static const char *lost_address(const struct adopt *a, const char *network, const json_t *endpoint)
{
    const char *ipv4 = js_str(endpoint, "IPAMConfig.IPv4Address");
    const char *text = ipv4[0] != '\0' ? ipv4 : js_str(endpoint, "IPAMConfig.IPv6Address");
    const json_t *here = translate_find(a->here.networks, "Name", network);
    const json_t *range;
    struct sw_prefix subnet;
    struct sw_ip ip;
    size_t i;

    if (!sw_ip_parse(text, &ip))
        return NULL;
    if (here == NULL)
        return translate_is_bridge(translate_find(a->there.networks, "Name", network)) ? text
                                                                                       : NULL;
    json_array_foreach(js_get(here, "IPAM.Config"), i, range)
    {
        if (sw_prefix_parse(js_str(range, "Subnet"), &subnet) && sw_prefix_has(subnet, ip))
            return NULL;
    }
    return text;
}

static void find_needs(struct adopt *a, struct item *it)
{
    const char *network;
    json_t *o;
    size_t i;

    item_need(a, it, &kind_image, js_str(it->object, "Image"));
    json_array_foreach(js_get(it->object, "Mounts"), i, o)
    {
        item_need(a, it, &kind_volume, js_str(o, "Name"));
    }
    json_object_foreach(js_get(it->object, "NetworkSettings.Networks"), network, o)
    {
        const char *lost = lost_address(a, network, o);

        item_need(a, it, &kind_network, network);
        if (lost != NULL)
            item_note(
                a, it,
                cli_printf("it cannot keep the IP address %s on the network %s", lost, network));
    }
    json_array_foreach(js_get(it->object, "HostConfig.Links"), i, o)
    {
        SW_CLEANUP(sw_free_ptr) char *link = translate_link(o);

        link[strcspn(link, ":")] = '\0';
        item_need(a, it, &kind_container, link);
    }
    for (i = 0; i < SW_ARRAY_LEN(shared); i++)
        item_need(a, it, &kind_container, shares_with(a, it, shared[i]));
}

static int examine(struct adopt *a, struct item *it, struct sw_err *err)
{
    json_auto_t *here = NULL;

    if (side_get(&a->here, "/containers/*/json", it->name, &here, err) < 0)
        return err->code;
    /* The API also matches ID prefixes, so a name like "db" may have found another container. */
    if (js_str(here, "Name")[0] == '/' && strcmp(js_str(here, "Name") + 1, it->name) == 0) {
        if (!adopt_is_draft(a, js_get(here, "Config.Labels")) ||
            strcmp(js_str(here, "State.Status"), "created") != 0) {
            it->step = STEP_NONE;
            return 0;
        }
        it->draft = sw_steal(here);
    }
    it->active = !it->gone && js_bool(it->object, "State.Running");
    it->runs = it->active || json_object_get(js_get(it->draft, "Config.Labels"), LABEL_RAN) != NULL;
    find_needs(a, it);
    item_note_socket(a, it, js_get(it->object, "Mounts"));
    if (it->active && js_bool(it->object, "HostConfig.AutoRemove"))
        item_note(a, it,
                  cli_strdup("it was started with --rm: when it stops, Docker removes it together "
                             "with everything that it has written outside of volumes"));
    return it->gone ? 0 : layer_examine(a, it, err);
}

/* Returns the body for POST /containers/create as a new reference. */
static json_t *create_request(const struct adopt *a, const struct item *it, const char *image)
{
    json_t *body = translate_container(it->object);
    json_t *labels = js_obj(body, "Labels");
    const char *network;
    json_t *endpoint;

    js_set_str(body, "Image", image);
    if (it->step == STEP_DRAFT)
        (void)json_object_set(labels, LABEL_DRAFT, js_get(a->there.info, "ID"));
    if (it->step == STEP_DRAFT && it->runs)
        (void)json_object_set_new(labels, LABEL_RAN, json_string("true"));
    json_object_foreach(js_get(body, "NetworkingConfig.EndpointsConfig"), network, endpoint)
    {
        if (lost_address(a, network, endpoint) != NULL)
            js_del(endpoint, "IPAMConfig");
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(shared); i++) {
        const char *other = shares_with(a, it, shared[i]);

        if (other[0] != '\0')
            js_set(body, shared[i], json_sprintf(CONTAINER_MODE "%s", other));
    }
    return body;
}

/* At its next start, dockerd would run a stopped container with the policy "always" beside its copy,
 * on the same bind mounts. */
static int keep_stopped(struct adopt *a, const struct item *it, struct sw_err *err)
{
    json_auto_t *body = json_pack("{s:{s:s}}", "RestartPolicy", "Name", "unless-stopped");

    if (it->gone || strcmp(js_str(it->object, "HostConfig.RestartPolicy.Name"), "always") != 0)
        return 0;
    return side_post(&a->there, "/containers/*/update", js_str(it->object, "Id"), body, err);
}

static int make(struct adopt *a, struct item *it, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *temp_name = cli_printf("%s" TEMP_SUFFIX, it->name);
    SW_CLEANUP(sw_free_ptr)
    char *rename_path = cli_printf("/containers/*/rename?name=%s", it->name);
    SW_CLEANUP(sw_free_ptr) char *image = NULL;
    json_auto_t *body = NULL;
    json_auto_t *base = NULL;

    if (images_name_here(a, js_str(it->object, "Config.Image"), js_str(it->object, "Image"), &image,
                         err) < 0 ||
        side_get(&a->here, "/images/*/json", image, &base, err) < 0)
        return err->code;
    body = create_request(a, it, image);
    if (js_len(body, "Entrypoint") == 0 && js_len(base, "Config.Entrypoint") > 0)
        js_set(body, "Entrypoint", json_pack("[s]", "")); /* same as --entrypoint "" */
    if (side_delete(&a->here, "/containers/*", temp_name, err) < 0 ||
        side_post(&a->here, "/containers/create?name=*", temp_name, body, err) < 0 ||
        (!it->gone && layer_copy(a, it, temp_name, err) < 0) ||
        (it->step == STEP_FINAL && keep_stopped(a, it, err) < 0) ||
        (it->draft != NULL &&
         side_delete(&a->here, "/containers/*", js_str(it->draft, "Id"), err) < 0) ||
        side_post(&a->here, rename_path, temp_name, NULL, err) < 0)
        return err->code;
    if (it->step == STEP_FINAL && it->runs &&
        side_post(&a->here, "/containers/*/start", it->name, NULL, err) < 0)
        return sw_err_wrap(err, "the container was copied, but 'swarm start' failed");
    return 0;
}

static int stop(struct adopt *a, struct item *it, struct sw_err *err)
{
    const char *id = js_str(it->object, "Id");
    int r = side_post(&a->there, "/containers/*/stop", id, NULL, err);

    if (r == 0 && js_bool(it->object, "HostConfig.AutoRemove"))
        r = side_post(&a->there, "/containers/*/wait?condition=removed", id, NULL, err);
    return r == SW_E_NOT_FOUND ? 0 : r;
}

const struct kind kind_container = { "container", list, examine, make, stop };
