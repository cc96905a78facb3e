/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/data/import.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/failover.h"
#include "cli/client/os.h"
#include "cli/cmd/pack.h"
#include "cli/cmd/resource/volume_cluster.h"
#include "cli/cmd/resource/volume_copy.h"
#include "cli/cmd/system/manager_list.h"
#include "cli/deploy/check/preview.h"
#include "cli/project/archive.h"
#include "cli/provision/destination.h"
#include "cli/render/escape.h"
#include "cli/render/gojson.h"
#include "cli/render/human.h"
#include "cli/render/progress.h"
#include "common/base/time.h"
#include "common/pax/pax.h"
#include "common/rules/service/project_files.h"

#define REDRAW_MS 200
#define LINE_MS   10000 /* without a terminal */

constexpr int64_t SECOND_LOGIN_BYTES = 32 << 20; /* for less, it would take longer than it saves */

#ifdef __linux__
#define TAR_OPTIONS " --sparse --xattrs"
#elifdef __APPLE__
#define TAR_OPTIONS " --no-mac-metadata" /* or it adds "._" files; bsdtar finds holes by itself */
#else
#define TAR_OPTIONS ""
#endif

/* ---- the source ------------------------------------------------------------------------------ */

struct reader {
    struct deploy_import *im;
    struct pack *pack; /* NULL for an archive */
    struct copy_plan names;
    int fd; /* of an archive */
    struct stat opened;
    struct sw_err why; /* the first failure of a read; code 0 if there is none */
    struct progress progress;
    uint64_t sent;
    int64_t shown_ms;
    struct sw_buf response;
};

static void reader_fini(struct reader *s)
{
    pack_close(s->pack);
    copy_plan_fini(&s->names);
    sw_close_ptr(&s->fd);
    progress_fini(&s->progress);
    sw_buf_fini(&s->response);
}

static enum pack_skip is_skipped(void *im, const char *below)
{
    return strv_has(&((struct deploy_import *)im)->skip, below) ? PACK_SKIP_ALL : PACK_TAKE;
}

static int reader_open(struct reader *s, struct sw_err *err)
{
    const char *given = s->im->source;
    char path[PATH_MAX];

    if (!s->im->is_tree) {
        if (volume_open_archive(given, &s->fd, err) < 0)
            return err->code;
        return fstat(s->fd, &s->opened) < 0 ? sw_err_errno(err, errno, "stat %s", given) : 0;
    }
    /* Like the source of a mount, it may be a symbolic link. */
    if (realpath(given, path) == NULL)
        return sw_err_errno(err, errno, "open %s", given);
    copy_cut(path, &s->names.folder, &s->names.from);
    s->names.to = cli_strdup(s->im->path != NULL ? SW_PROJECT_ROOT : ".");
    if (pack_open(&s->pack, path, &s->names, err) < 0)
        return err->code;
    pack_filter(s->pack, is_skipped, s->im);
    pack_exact(s->pack, &s->why);
    return 0;
}

static ssize_t read_archive(struct reader *s, char *out, size_t room)
{
    const ssize_t n = read(s->fd, out, room);
    struct stat st;

    if (n < 0 && errno != EINTR)
        return sw_err_errno(&s->why, errno, "read the archive");
    if (S_ISREG(s->opened.st_mode) && fstat(s->fd, &st) == 0 &&
        (st.st_size != s->opened.st_size ||
         memcmp(&OS_CTIME(&st), &OS_CTIME(&s->opened), sizeof(struct timespec)) != 0))
        return sw_err_set(&s->why, -EAGAIN, "the archive changed while it was read");
    return n;
}

static void show(struct reader *s, const char *verb, long total)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    sw_buf_printf(&text, "%s ", verb);
    human_size(&text, (double)s->sent, 3);
    if (total > 0) {
        sw_buf_puts(&text, " of ");
        human_size(&text, (double)total, 3);
    }
    progress_put(&s->progress, s->im->shown, sw_buf_str(&text), (long)s->sent,
                 s->progress.terminal ? total : 0);
    s->shown_ms = sw_mono_ms();
}

static ssize_t on_upload(void *arg, char *out, size_t room)
{
    struct reader *s = arg;
    ssize_t n = s->pack != NULL ? 0 : read_archive(s, out, room);

    /* Otherwise each header and each small file would be an HTTP chunk. */
    for (ssize_t more = 1; s->pack != NULL && more > 0 && (size_t)n < room; n += more)
        more = pack_read(s->pack, out + n, room - (size_t)n);
    if (s->why.code != 0)
        errno = EIO; /* the client repeats the call after EINTR */
    if (s->why.code != 0 || n < 0)
        return -1;
    s->sent = s->pack != NULL ? pack_content_size(s->pack) : s->sent + (uint64_t)n;
    if (sw_mono_ms() - s->shown_ms >= (s->progress.terminal ? REDRAW_MS : LINE_MS))
        show(s, "sent", (long)s->im->bytes);
    return n;
}

static int on_response(void *arg, const char *data, size_t n, struct sw_err *)
{
    sw_buf_add(&((struct reader *)arg)->response, data, n);
    return 0;
}

/* "sudo swarm" would have neither the user's context nor the keys for SSH. */
static void put_sudo(struct sw_buf *out, const struct deploy_import *im)
{
    const char *source = stack_shown_path(im->source);
    SW_CLEANUP(sw_free_ptr)
    char *whole = cli_printf("%s%s", source, import_is_directory(source) ? "/." : "");
    SW_CLEANUP(sw_free_ptr) char *dir = NULL;
    SW_CLEANUP(sw_free_ptr) char *name = NULL;

    copy_cut(whole, &dir, &name);
    SW_CLEANUP(sw_free_ptr) char *target = project_shell_word(im->shown);
    SW_CLEANUP(sw_free_ptr) char *dir_word = project_shell_word(dir);
    SW_CLEANUP(sw_free_ptr) char *name_word = project_shell_word(name);

    sw_buf_printf(out,
                  "\n  To read it as root, pass --import %s=- instead, and begin the command with: "
                  "sudo tar -cf -" TAR_OPTIONS,
                  target);
    for (size_t i = 0; i < im->skip.n; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *skipped = cli_printf("./%s", im->skip.v[i]);
        SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(skipped);

        sw_buf_printf(out, " --exclude=%s", word);
    }
    sw_buf_printf(out, " -C %s %s |", dir_word, name_word);
}

static void refuse_source(const struct deploy_command *c, const struct deploy_import *im,
                          const struct sw_err *why)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf remedy = SW_BUF_INIT;

    if (why->code == -EAGAIN)
        sw_buf_puts(&remedy, "\n  Stop the programs that write there, and repeat the deploy.");
    else if (why->code == -EACCES && im->is_tree)
        put_sudo(&remedy, im);
    else if (why->code == -EACCES)
        sw_buf_puts(&remedy,
                    "\n  To read it as root, pipe it in with \"sudo cat\", and name \"-\".");
    deploy_refuse(c, "--import %s: %s%s", im->shown, why->msg, sw_buf_str(&remedy));
}

/* SQLite's committed rows may be in the file beside the database. */
static int check_journals(const char *path, struct sw_err *err)
{
    static const char *const suffixes[] = { "-wal", "-journal", NULL };

    for (const char *const *suffix = suffixes; *suffix != NULL; suffix++) {
        SW_CLEANUP(sw_free_ptr) char *journal = cli_printf("%s%s", path, *suffix);
        struct stat st;

        if (stat(journal, &st) == 0 && S_ISREG(st.st_mode) && st.st_size > 0)
            return sw_err_set(
                err, SW_E_PRECONDITION,
                "%s has a part of its data\n  Stop the programs that use the database. "
                "If that file stays, read the database once with sqlite3.",
                stack_shown_path(journal));
    }
    return 0;
}

static int check_source(struct deploy_import *im, struct sw_err *err)
{
    SW_CLEANUP(reader_fini) struct reader s = { .im = im, .fd = -1 };
    uint64_t bytes = 0, entries = 0;
    struct stat st;

    /* Opening a FIFO would wait for its writer, and closing it would end that. */
    if (stat(im->source, &st) == 0 && S_ISFIFO(st.st_mode) && !im->is_tree)
        return 0;
    if (reader_open(&s, err) < 0 ||
        (s.pack != NULL &&
         (pack_measure(s.pack, &bytes, &entries, err) < 0 || check_journals(im->source, err) < 0)))
        return err->code;
    im->bytes = S_ISREG(s.opened.st_mode) ? s.opened.st_size : (int64_t)bytes;
    im->archive_bytes = im->bytes + (int64_t)entries * PAX_BLOCK;
    return 0;
}

/* ---- the volume ------------------------------------------------------------------------------ */

/* @out: returned; the value of SW_LABEL_PROJECT_IMPORTED of the volume @name on @node, or "". */
static int read_importer(const struct deploy_command *c, const char *node, const char *name,
                         char **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *volume = NULL;

    url_path(&url, "/nodes/", node, "");
    url_path(&url, "/volumes/", name, "");
    if (cli_get(c->cli, sw_buf_str(&url), &volume, err) < 0)
        return err->code;
    *out =
        cli_strdup(js_text(json_object_get(js_get(volume, "Labels"), SW_LABEL_PROJECT_IMPORTED)));
    return 0;
}

/* @out: returned; a text that changes when somebody else replaces or mounts the filled volume. */
static int read_state(const struct deploy_command *c, const struct deploy_import *im, char **out,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *importer = NULL;
    json_auto_t *found = NULL;

    if (volume_import_locate(c->cli, im->filled, c->args, &found, err) < 0 ||
        read_importer(c, js_str(found, "NodeID"), im->name, &importer, err) < 0)
        return err->code;
    *out = cli_printf("%s %s", js_str(found, "ImportedAt"), importer);
    return 0;
}

static int check_untouched(const struct deploy_command *c, const struct deploy_import *im,
                           struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *state = NULL;

    if (im->state == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "its state is not known");
    if (read_state(c, im, &state, err) < 0)
        return err->code;
    return strcmp(im->state, state) == 0
               ? 0
               : sw_err_set(err, SW_E_CONFLICT, "another command has replaced or mounted it");
}

/* Return: the leader's choice, borrowed from @preview; NULL after a refusal. */
static const json_t *place_of(const struct deploy_command *c, const struct deploy_preview *preview,
                              const struct deploy_import *im)
{
    const char *name = im->name;
    const json_t *place = preview_object(preview, "volume", name);
    SW_CLEANUP(sw_free_ptr) char *importer = NULL;
    struct sw_err why;

    if (place == NULL && !deploy_is_refused(c))
        deploy_refuse(c, "--import needs managers with swarmd of this release");
    if (!js_bool(place, "HasImport"))
        return place;
    if (read_importer(c, js_str(place, "NodeID"), name, &importer, &why) < 0)
        deploy_refuse(c, "--import %s: %s", im->shown, why.msg);
    else if (strcmp(importer, c->stack) == 0)
        return place;
    else
        deploy_refuse(c,
                      "volume %1$s has data on %2$s, from an earlier import\n"
                      "  To continue with that data, deploy without this --import.\n"
                      "  To delete it, run: swarm volume rm %2$s/%1$s",
                      name, js_str(place, "Node"));
    return NULL;
}

void imports_check(const struct deploy_command *c, const struct deploy_preview *preview,
                   struct deploy_imports *all)
{
    for (size_t i = 0; i < all->n; i++) {
        struct deploy_import *im = &all->v[i];
        const json_t *place = place_of(c, preview, im);
        struct sw_err why;

        if (check_source(im, &why) < 0)
            refuse_source(c, im, &why);
        else if (place != NULL)
            escape_print_line(stdout, "%s: to be imported into volume %s on %s%s", im->shown,
                              im->name, js_str(place, "Node"),
                              js_bool(place, "HasImport") ? ", in place of an unused import" : "");
        for (size_t k = 0; k < im->skip.n; k++)
            escape_print_line(stdout, "  left out (another volume, variables, secrets or .git): %s",
                              im->skip.v[k]);
    }
    fflush(stdout);
}

/* Appends the labels that the first task would have given the volume @name, and our own. */
static void add_labels(const struct deploy_plan *p, const char *name, struct sw_buf *url)
{
    json_auto_t *labels = json_object();
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const json_t *spec, *mount;
    size_t i, k;

    json_array_foreach(p->services, i, spec)
    {
        json_array_foreach(js_get(spec, PROJECT_MOUNTS), k, mount)
        {
            if (js_is(mount, "Source", name))
                (void)json_object_update(labels, js_get(mount, "VolumeOptions.Labels"));
        }
    }
    js_put(labels, SW_LABEL_PROJECT_IMPORTED, p->command->stack);
    gojson_compact(&text, labels, false);
    url_query(url, "labels", sw_buf_str(&text));
}

/* Appends what the node is to check and change in the extracted files. */
static void add_adjustments(const struct deploy_plan *p, const struct deploy_import *im,
                            struct sw_buf *url)
{
    SW_CLEANUP(sw_free_ptr) char *owner = cli_printf("%u", (unsigned)p->source->project.uid);
    json_auto_t *targets = json_array();

    if (im->path != nullptr)
        url_query(url, "owner", owner);
    if (im->strip != nullptr)
        url_query(url, "strip", im->strip);
    if (im->is_tree || im->strip != nullptr)
        return;
    for (size_t i = 0; i < json_array_size(p->services); i++)
        volume_add_targets(targets, json_array_get(p->services, i), im->name);
    if (im->path != nullptr) /* as after "tar cf x.tar data" in the project */
        js_append_str(targets, im->path);
    volume_query_targets(url, targets, im->name);
}

/* Return: as imports_run(). */
static int report(const struct deploy_plan *p, struct reader *s)
{
    json_auto_t *response = json_loads(sw_buf_str(&s->response), 0, nullptr);
    SW_CLEANUP(sw_free_ptr)
    char *name =
        project_shell_word(s->im->path != nullptr ? stack_shown_path(s->im->path) : s->im->shown);
    SW_CLEANUP(sw_free_ptr) char *prefix = cli_printf("%s=", name);
    SW_CLEANUP(sw_free_ptr) char *refusal = volume_explain_leading(response, prefix);

    if (refusal != nullptr) {
        deploy_refuse(p->command, "--import %s: %s", s->im->shown, refusal);
        return deploy_print_refusals(p->command);
    }
    show(s, "imported", 0);
    if (js_bool(response, "ChangesOwner"))
        escape_print_line(stdout,
                          "%s: all files belong to the project's owner (UID %u), so they get the "
                          "container's user unless that is root",
                          s->im->shown, (unsigned)p->source->project.uid);
    return 0;
}

/* Tries a manager of the context's list, or else the node's label. A worker's own address is not tried, because it
 * may be private, and the worker chooses it.
 * @self_id: the ID of the manager in use. Return: as failover_try_node(). */
static struct client *try_node(const struct deploy_command *c, const char *self_id, const char *id)
{
    const json_t *listed = manager_list_find(c->cli->managers, id);
    SW_CLEANUP(sw_free_ptr) char *context = destination_of_url(c->cli->host);
    SW_CLEANUP(sw_free_ptr) char *user = NULL;
    SW_CLEANUP(sw_free_ptr) char *host = NULL;
    json_auto_t *node = NULL;
    json_auto_t *self = NULL;
    struct sw_err ignored;

    if (listed != NULL)
        return failover_try_node(c->cli->client, js_str(listed, "Host"), id);
    if (context == NULL || cmd_get(c->cli, "/nodes/", id, &node, &ignored) < 0 ||
        *destination_label(node) == '\0' ||
        cmd_get(c->cli, "/nodes/", self_id, &self, &ignored) < 0)
        return NULL;
    user = destination_own_user(context, self);
    host = manager_list_ssh_url(c->cli->host, user, node);
    return host != NULL ? failover_try_node(c->cli->client, host, id) : NULL;
}

/* Return: as imports_run(). */
static int fill(const struct deploy_plan *p, struct deploy_import *im, const json_t *place,
                struct sw_err *err)
{
    const struct deploy_command *c = p->command;
    SW_CLEANUP(sw_free_ptr) char *state = NULL;
    SW_CLEANUP(reader_fini) struct reader s = { .im = im, .fd = -1, .shown_ms = sw_mono_ms() };
    SW_CLEANUP(sw_free_ptr)
    char *ref = cli_printf("%s/%s", js_str(place, "NodeID"), im->name);
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *found = NULL;
    json_auto_t *info = NULL;
    SW_CLEANUP(client_free_ptr) struct client *direct = NULL;
    struct client_stream request = { .method = "POST",
                                     .upload_fd = -1,
                                     .on_upload = on_upload,
                                     .on_data = on_response,
                                     .content_type = "application/x-tar",
                                     .arg = &s };

    if (reader_open(&s, err) < 0 || cli_get(c->cli, "/info", &info, err) < 0)
        return err->code;
    /* The way through the leader would encrypt and copy every byte up to twice more. */
    const bool is_elsewhere = !js_is(info, "Swarm.NodeID", js_str(place, "NodeID"));
    const bool is_pipe = s.pack == NULL && !S_ISREG(s.opened.st_mode);

    if (is_elsewhere && (is_pipe || im->archive_bytes >= SECOND_LOGIN_BYTES)) {
        SW_CLEANUP(sw_free_ptr) char *unused = NULL;

        /* If the node's policy refuses the leader, the import could be neither checked nor undone. */
        if (read_importer(c, js_str(place, "NodeID"), im->name, &unused, err) < 0 &&
            err->code != SW_E_NOT_FOUND)
            return err->code;
        direct = try_node(c, js_str(info, "Swarm.NodeID"), js_str(place, "NodeID"));
    }
    /* After the login, which takes time: on the direct route, the leader does not check again. */
    if ((js_bool(place, "Unwritten") && volume_copy_delete(c->cli, ref, false, err) < 0 &&
         err->code != SW_E_NOT_FOUND) ||
        volume_import_locate(c->cli, ref, c->args, &found, err) < 0)
        return err->code;
    if (is_elsewhere && direct == NULL)
        url_path(&url, "/nodes/", js_str(place, "NodeID"), "");
    url_path(&url, "/volumes/", im->name, "/import");
    url_query(&url, "node", js_str(place, "NodeID")); /* the context may fail over meanwhile */
    if (js_bool(place, "HasImport"))
        url_query(&url, "supersede", c->stack);
    add_labels(p, im->name, &url);
    add_adjustments(p, im, &url);
    if (s.pack == NULL && im->path != NULL &&
        (import_is_directory(im->path) || access(im->path, F_OK) < 0))
        url_query(&url, "content", "1");
    if (js_bool(found, "Use"))
        url_query(&url, "use", "1");
    request.path = sw_buf_str(&url);
    progress_init(&s.progress, stdout, args_bool(c->args, "quiet"));
    show(&s, "sent", (long)im->bytes);
    if (client_stream(direct != NULL ? direct : c->cli->client, &request, err) < 0) {
        if (js_bool(place, "HasImport") && s.why.code == 0 && err->code != SW_E_CONFLICT)
            escape_printf(
                stderr,
                "The earlier import is removed only after the new one is complete. If the "
                "disk is too small for both, run: swarm volume rm %s/%s\n",
                js_str(place, "Node"), im->name);
        if (s.why.code == 0)
            return err->code;
        refuse_source(c, im, &s.why);
        return deploy_print_refusals(c);
    }
    if (report(p, &s) != 0)
        return 1;
    im->filled = cli_strdup(ref);
    im->supersedes = js_bool(place, "HasImport");
    /* Without the node's report, the first task could start elsewhere with an empty volume. */
    if ((js_bool(found, "Use") ? volume_use_imported(c->cli, c->args, found, err)
                               : volume_await_report(c->cli, found, err)) < 0 ||
        read_state(c, im, &state, err) < 0)
        return err->code;
    im->state = cli_strdup(state);
    return 0;
}

int imports_run(const struct deploy_request *request, struct deploy_imports *all,
                struct sw_err *err)
{
    const struct deploy_command *c = request->plan->command;
    int r = 0;

    for (size_t i = 0; r == 0 && i < all->n; i++) {
        SW_CLEANUP(preview_fini) struct deploy_preview preview = { 0 };
        struct deploy_import *im = &all->v[i];
        const json_t *place;

        /* A build or an import takes long, and may decide the node of the next one. */
        r = preview_read(request, &preview, err);
        place = r == 0 ? place_of(c, &preview, im) : NULL;
        r = r != 0 ? r : deploy_print_refusals(c);
        r = r != 0 ? r : fill(request->plan, im, place, err);
        if (r < 0)
            (void)sw_err_wrap(err, "--import %s", im->shown);
    }
    /* No service needs the earlier volumes yet, so a prune or another deploy may have removed them. */
    for (size_t i = 0; r == 0 && i < all->n; i++) {
        if (check_untouched(c, &all->v[i], err) < 0)
            r = sw_err_wrap(err, "volume %s, after its import", all->v[i].name);
    }
    for (size_t i = 0; r != 0 && i < all->n && all->v[i].filled != NULL; i++) {
        const struct deploy_import *im = &all->v[i];
        const char *name = im->name;
        struct sw_err why;

        if (im->supersedes)
            escape_printf(stderr, "Volume %s keeps the new import in place of the earlier one.\n",
                          name);
        else if (check_untouched(c, im, &why) < 0 ||
                 volume_copy_delete(c->cli, im->filled, false, &why) < 0)
            escape_printf(stderr, "WARNING: the import into volume %s was not undone: %s\n", name,
                          why.msg);
        else
            escape_printf(stderr, "The import into volume %s was undone.\n", name);
    }
    return r;
}
