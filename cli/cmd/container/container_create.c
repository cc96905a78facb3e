/* SPDX-License-Identifier: Apache-2.0
 * container_create.c - create a container, pulling its image if necessary. */
#include "cli/cmd/container/container.h"

#include <errno.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/config.h"
#include "cli/cmd/container/container_body.h"
#include "cli/cmd/container/container_socket.h"
#include "cli/cmd/image/image.h"
#include "cli/cmd/output_file.h"
#include "cli/render/escape.h"

int container_print_error(const struct cli *cli, const char *command, int status,
                          const struct sw_err *err)
{
    (void)fflush(stdout);
    escape_printf(stderr, "%s: %s\n\nRun '%s %s --help' for more information\n", cli->program,
                  cli_error(cli, err), cli->program, command);
    return status;
}

/* ---- --cidfile ------------------------------------------------------------------------------- */

static int open_id_file(const char *path, struct output_file *f, struct sw_err *err)
{
    if (*path == '\0' || output_file_open(f, path, OUTPUT_EXCLUSIVE, err) == 0)
        return 0;
    if (err->code == -EEXIST)
        return sw_err_set(err, SW_E_CONFLICT,
                          "container ID file found, make sure the other container isn't running or "
                          "delete %s",
                          path);
    return sw_err_wrap(err, "failed to create the container ID file");
}

static int write_id_file(struct output_file *f, const char *id, struct sw_err *err)
{
    if (f->path != NULL &&
        (output_file_write(f, id, strlen(id), err) < 0 || output_file_commit(f, err) < 0))
        return sw_err_wrap(err, "failed to write the container ID");
    return 0;
}

/* ---- the request ----------------------------------------------------------------------------- */

static void set_console(json_t *body)
{
    struct winsize size;

    if (ioctl(1, TIOCGWINSZ, &size) == 0)
        js_set(body, "HostConfig.ConsoleSize", json_pack("[i,i]", size.ws_row, size.ws_col));
}

void container_proxies(const struct cli *cli, json_t *body)
{
    SW_CLEANUP(strv_fini) struct strv env = { 0 };
    json_auto_t *config = config_load();

    cmd_append_texts(&env, js_get(body, "Env"));
    config_proxies(config, cli->host, &env);
    if (env.n > 0)
        js_set(body, "Env", js_strings(&env));
}

static void warn(const json_t *body, const json_t *answer)
{
    const json_t *text;
    size_t i;

    cmd_warn_each(answer);
    json_array_foreach(js_get(body, "HostConfig.Dns"), i, text)
    {
        const char *ip = json_string_value(text);

        if (text_prefix(ip, "127.") || strcmp(ip, "::1") == 0)
            fprintf(stderr, "WARNING: Localhost DNS (%s) may fail in containers.\n", ip);
    }
}

static bool lacks_image(int r, const struct sw_err *err)
{
    return r == SW_E_NOT_FOUND && strstr(err->msg, "No such image") != NULL;
}

/* Tries to create the container first and pulls only if that fails, since the image is usually
 * there. */
static int create_or_pull(struct cli *cli, const struct args *args, const json_t *body,
                          const struct imageref *ref, json_t **answer, struct sw_err *err)
{
    const char *pull = args_str(args, "pull");
    const char *platform = image_default_platform(args);
    bool quiet = args_bool(args, "quiet");
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    int r;

    sw_buf_puts(&url, "/containers/create");
    cmd_query_value(&url, "name", args, "name");
    if (*platform != '\0')
        url_query(&url, "platform", platform);
    if (strcmp(pull, "always") == 0 && image_pull(cli, ref, platform, stderr, quiet, err) < 0)
        return err->code;
    r = cli_call(cli, "POST", sw_buf_str(&url), body, answer, err);
    if (!lacks_image(r, err) || ref->path == NULL || strcmp(pull, "never") == 0 ||
        strcmp(pull, "always") == 0)
        return r;
    if (!quiet) {
        SW_CLEANUP(sw_free_ptr) char *name = imageref_familiar(ref);

        fprintf(stderr, "Unable to find image '%s' locally\n", name);
    }
    if (image_pull(cli, ref, platform, stderr, quiet, err) < 0)
        return err->code;
    return cli_call(cli, "POST", sw_buf_str(&url), body, answer, err);
}

static bool is_id(const char *image)
{
    return strlen(image) == 64 && strspn(image, "0123456789abcdef") == 64;
}

int container_create(struct cli *cli, const struct args *args, json_t *body, char **id,
                     struct sw_err *err)
{
    const char *image = args->pos.v[0];
    SW_CLEANUP(imageref_fini) struct imageref ref = { 0 };
    SW_CLEANUP(output_file_fini) struct output_file id_file = { 0 };
    json_auto_t *answer = NULL;
    json_auto_t *auths = NULL;
    int r;

    container_proxies(cli, body);
    if (args_bool(args, "use-api-socket") && socket_prepare(cli, body, &auths, err) < 0)
        return err->code;
    if (open_id_file(args_str(args, "cidfile"), &id_file, err) < 0)
        return err->code;
    if (!is_id(image) && !imageref_parse(image, &ref)) {
        r = image_bad_name(image, err);
    } else {
        if (ref.path != NULL && ref.tag == NULL && ref.digest == NULL)
            ref.tag = cli_strdup("latest");
        set_console(body);
        r = create_or_pull(cli, args, body, &ref, &answer, err);
    }
    if (r == 0)
        warn(body, answer);
    if (r == 0 && auths != NULL)
        r = socket_put_credentials(cli->client, js_str(answer, "Id"), auths, err);
    if (r == 0)
        r = write_id_file(&id_file, js_str(answer, "Id"), err);
    if (r < 0)
        return r;
    *id = cli_strdup(js_str(answer, "Id"));
    return 0;
}

int container_run_create(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *id = NULL;
    json_auto_t *body = NULL;

    if (container_body(cli, args, &body, err) < 0)
        return container_print_error(cli, "create", EXIT_DAEMON, err);
    if (container_create(cli, args, body, &id, err) < 0)
        return err->code;
    printf("%s\n", id);
    return 0;
}
