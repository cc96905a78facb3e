/* SPDX-License-Identifier: Apache-2.0
 * compose_container.c - create one container of a compose service. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/container/container.h"
#include "cli/cmd/container/container_body.h"
#include "cli/cmd/container/container_socket.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/path.h"
#include "common/base/time.h"

/* Returns the ID of the service's first container (borrowed). If there is none, returns the service
 * name, so that the daemon reports the missing container. */
static const char *first_id(const struct composing *x, const char *service)
{
    json_auto_t *replicas = compose_replicas(x, service, NULL);

    return json_array_size(replicas) > 0 ? js_str(json_array_get(replicas, 0), "Id") : service;
}

/* Returns a copy of @service in which references to other services are replaced by their
 * containers. @modes keeps suffixes like ":ro" in volumes_from. */
static json_t *resolved(const struct composing *x, const json_t *service, bool modes)
{
    static const char *const shared[] = { "network_mode", "ipc", "pid" };
    json_t *copy = json_deep_copy(service), *from;
    size_t i;

    for (i = 0; i < SW_ARRAY_LEN(shared); i++) {
        const char *mode = js_str(service, shared[i]);

        if (text_prefix(mode, "service:") && x->containers != NULL)
            js_set(copy, shared[i],
                   json_sprintf("container:%s", first_id(x, mode + strlen("service:"))));
    }
    json_array_foreach(js_get(service, "volumes_from"), i, from)
    {
        bool foreign = text_prefix(js_text(from), "container:");
        const char *rest = js_text(from) + (foreign ? strlen("container:") : 0);
        SW_CLEANUP(sw_free_ptr) char *name = cli_strndup(rest, strcspn(rest, ":"));

        if (x->containers != NULL)
            json_array_set_new(js_get(copy, "volumes_from"), i,
                               json_sprintf("%s%s", foreign ? name : first_id(x, name),
                                            modes ? rest + strlen(name) : ""));
    }
    return copy;
}

/* Source: docker/compose pkg/compose/hash.go. */
json_t *compose_hashed(const struct composing *x, const json_t *service)
{
    static const char *const excluded[] = { "build",    "depends_on",  "deploy.replicas",
                                            "profiles", "pull_policy", "scale" };
    json_t *copy = resolved(x, service, false);

    for (size_t i = 0; i < SW_ARRAY_LEN(excluded); i++)
        js_del(copy, excluded[i]);
    return copy;
}

/* ---- the request ----------------------------------------------------------------------------- */

static void find_links(const struct composing *x, const json_t *service, struct strv *out)
{
    const json_t *link;
    size_t i;

    json_array_foreach(js_get(service, "links"), i, link)
    {
        SW_CLEANUP(sw_free_ptr) char *other = NULL;
        const char *alias = text_cut(js_text(link), ':', &other);
        json_auto_t *replicas = compose_replicas(x, other, NULL);

        for (size_t k = 0; k < json_array_size(replicas); k++) {
            const char *name = js_str(json_array_get(replicas, k), "Name");

            strv_take(out, cli_printf("%s:%s", name, alias != NULL ? alias : other));
            strv_take(out, cli_printf("%s:%s-%zu", name, other, k + 1));
            strv_take(out, cli_printf("%s:%s-%s-%zu", name, x->name, other, k + 1));
        }
    }
    json_array_foreach(js_get(service, "external_links"), i, link)
    {
        const char *text = js_text(link);

        strv_take(out,
                  strchr(text, ':') != NULL ? cli_strdup(text) : cli_printf("%s:%s", text, text));
    }
}

static void set_labels(const struct composing *x, const struct compose_replica *r, json_t *body)
{
    const json_t *service = compose_service(x, r->service);
    json_auto_t *hashed = compose_hashed(x, service);
    SW_CLEANUP(sw_free_ptr) char *files = strv_join(&x->files, ",");
    SW_CLEANUP(sw_free_ptr) char *env_files = strv_join(&x->env_files, ",");
    SW_CLEANUP(sw_free_ptr) char *number = cli_printf("%lld", (long long)r->number);
    SW_CLEANUP(sw_buf_fini) struct sw_buf needs = SW_BUF_INIT;
    json_t *labels = js_obj(body, "Labels"), *how;
    const char *other;

    json_object_foreach(js_get(service, "depends_on"), other, how)
    {
        sw_buf_printf(&needs, "%s%s:%s:%s", needs.len > 0 ? "," : "", other,
                      js_str(how, "condition"), js_bool(how, "restart") ? "true" : "false");
    }
    compose_set_labels(x, body, "service", r->service, hashed);
    js_put(labels, COMPOSE_LABEL "depends_on", sw_buf_str(&needs));
    js_put(labels, COMPOSE_LABEL "image", js_text(json_object_get(x->images, r->service)));
    js_put(labels, COMPOSE_LABEL "oneoff", r->number == 0 ? "True" : "False");
    js_put(labels, COMPOSE_LABEL "project.config_files", files);
    js_put(labels, COMPOSE_LABEL "project.working_dir", x->dir);
    if (r->number != 0)
        js_put(labels, COMPOSE_LABEL "container-number", number);
    if (*env_files != '\0')
        js_put(labels, COMPOSE_LABEL "project.environment_file", env_files);
}

static json_t *with_target(const json_t *list, const char *key, const char *target)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (js_is(json_array_get(list, i), key, target))
            return json_array_get(list, i);
    }
    return NULL;
}

static bool is_declared(json_t *volumes, const char *target)
{
    const char *path;
    json_t *nothing;

    json_object_foreach(volumes, path, nothing)
    {
        SW_CLEANUP(sw_free_ptr) char *clean = sw_path_clean(path);

        if (strcmp(clean, target) == 0)
            return true;
    }
    return false;
}

/* Wherever the compose file or the image asks for an anonymous volume, reuses the one that the
 * container @older had there. */
static void inherit_volumes(const json_t *older, const json_t *service, json_t *body)
{
    const json_t *had;
    size_t i;

    json_array_foreach(js_get(older, "Mounts"), i, had)
    {
        const char *target = js_str(had, "Destination");
        const json_t *declared = with_target(js_get(service, "volumes"), "target", target);
        json_t *mount = with_target(js_get(body, "HostConfig.Mounts"), "Target", target);

        if (!js_is(had, "Type", "volume") ||
            json_object_get(js_get(body, "HostConfig.Tmpfs"), target) != NULL)
            continue;
        if (js_is(mount, "Type", "volume") && *js_str(mount, "Source") == '\0')
            js_set_str(mount, "Source", js_str(had, "Name"));
        else if (declared == NULL && is_declared(js_get(older, "Config.Volumes"), target))
            json_array_append_new(js_arr(body, "HostConfig.Mounts"),
                                  json_pack("{s:s,s:s,s:s}", "Type", "volume", "Source",
                                            js_str(had, "Name"), "Target", target));
    }
}

static int set_security(const struct composing *x, const json_t *service, json_t *body,
                        struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv options = { 0 };
    const json_t *option;
    size_t i;

    json_array_foreach(js_get(service, "security_opt"), i, option)
    {
        const char *text = js_text(option);
        const char *value = text_prefix(text, "seccomp=") || text_prefix(text, "seccomp:")
                                ? text + strlen("seccomp=")
                                : NULL;
        SW_CLEANUP(sw_free_ptr)
        char *file =
            value != NULL && strcmp(value, "unconfined") != 0 && strcmp(value, "builtin") != 0
                ? normalize_path(value, x->dir)
                : NULL;

        strv_take(&options, file != NULL ? cli_printf("seccomp=%s", file) : cli_strdup(text));
    }
    return container_security(body, &options, err);
}

int compose_body(struct composing *x, const struct compose_replica *r, json_t **out,
                 struct sw_err *err)
{
    json_auto_t *service = resolved(x, compose_service(x, r->service), true);
    struct request_names names = { .container = r->name };
    json_auto_t *body = NULL;
    int done;

    if (r->number != 0 || args_bool(x->args, "use-aliases"))
        names.service = r->service;
    find_links(x, service, &names.links);
    done = request_container(x->model, service, &names, &body, err);
    strv_fini(&names.links);
    if (done < 0 || set_security(x, service, body, err) < 0)
        return sw_err_wrap(err, "service %s", r->service);
    row_take(body, "Image", compose_image_name(x, r->service));
    set_labels(x, r, body);
    inherit_volumes(r->predecessor, service, body);
    container_proxies(x->cli, body);
    *out = json_incref(body);
    return 0;
}

/* ---- the container --------------------------------------------------------------------------- */

static int write_files(struct composing *x, const json_t *service, const char *section,
                       const char *id, struct sw_err *err)
{
    const json_t *use;
    size_t i;

    json_array_foreach(js_get(service, section), i, use)
    {
        SW_CLEANUP(sw_free_ptr) char *target = request_file_target(section, use);
        struct tar_entry e = {
            .type = TAR_FILE, .path = target + 1, .mode = 0444, .mtime_s = sw_now_ns() / SW_NS_PER_S
        };
        const char *content = "";

        if (js_get(project_get(x->model, section, js_str(use, "source")), "file") != NULL)
            continue;
        if (compose_content(x, section, js_str(use, "source"), &content, err) < 0 ||
            (js_get(use, "mode") != NULL && text_mode(js_str(use, "mode"), &e.mode, err) < 0))
            return err->code;
        e.uid = (uint32_t)sw_int_or(js_str(use, "uid"), 0);
        e.gid = (uint32_t)sw_int_or(js_str(use, "gid"), 0);
        e.size = strlen(content);
        if (container_put_file(x->client, id, &e, content, err) < 0)
            return sw_err_wrap(err, "write %s", target);
    }
    return 0;
}

int compose_make(struct composing *x, const struct compose_replica *r, json_t *body, char **id,
                 struct sw_err *err)
{
    const json_t *service = compose_service(x, r->service);
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *answer = NULL;
    json_auto_t *auths = NULL;
    struct sw_err ignored;
    const char *made;

    sw_buf_puts(&url, "/containers/create");
    url_query(&url, "name", r->interim != NULL ? r->interim : r->name);
    if (js_get(service, "platform") != NULL)
        url_query(&url, "platform", js_str(service, "platform"));
    if ((js_bool(service, "use_api_socket") && socket_prepare(x->cli, body, &auths, err) < 0) ||
        client_call(x->client, "POST", sw_buf_str(&url), body, &answer, err) < 0)
        return sw_err_wrap(err, "service %s", r->service);
    cmd_warnings(answer);
    made = js_str(answer, "Id");
    if (write_files(x, service, "secrets", made, err) < 0 ||
        write_files(x, service, "configs", made, err) < 0 ||
        (auths != NULL && socket_put_credentials(x->client, made, auths, err) < 0)) {
        (void)cmd_call(x->cli, "DELETE /containers/{}", made, NULL, NULL, &ignored);
        return sw_err_wrap(err, "service %s", r->service);
    }
    *id = cli_strdup(made);
    return 0;
}
