/* SPDX-License-Identifier: Apache-2.0
 * Each element of "imports" in d->wanted is
 *
 *   {"Name": of the volume, "Shown": for messages, "Path": of the project, absent for a declared volume,
 *    "Source": a path or "-", "IsTree": the source is not an archive, "Skip": [below the source], "Bytes",
 *    "ArchiveBytes": an estimate, with the headers,
 *    "Filled": NODE/NAME once it has the files, "Superseded": they have replaced an unused import,
 *    "State": of read_state() after that} */
#include "cli/cmd/stack/deploy_import.h"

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
#include "cli/cmd/stack/project_inputs.h"
#include "cli/cmd/system/manager_list.h"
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
#else
#define TAR_OPTIONS "" /* bsdtar finds holes by itself */
#endif

/* ---- the options ----------------------------------------------------------------------------- */

static bool is_directory(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

static bool is_mounted(const struct project_plan *plan, const char *path)
{
    for (size_t i = 0; i < plan->n_mounts; i++) {
        if (project_below(plan->mounts[i].path, path) != NULL)
            return true;
    }
    return false;
}

/* Return: NULL; or why @given is refused. */
static const char *parse(struct deploy *d, const struct project_plan *plan, const char *given,
                         json_t *im)
{
    SW_CLEANUP(sw_free_ptr) char *target = NULL;
    SW_CLEANUP(sw_free_ptr) char *whole = project_option_path(d, given);
    const char *source = text_cut(given, access(whole, F_OK) == 0 ? '\0' : '=', &target);
    SW_CLEANUP(sw_free_ptr) char *path = project_option_path(d, target);
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(d->project_dir, path);
    SW_CLEANUP(sw_free_ptr) char *name = project_volume_name(d->stack, relative);
    const json_t *declared = json_object_get(js_get(d->wanted, "volume_names"), target);
    const bool has_source = strcmp(target, given) != 0;

    if (*target == '\0' || (has_source && *source == '\0')) /* as from an unset variable */
        return "expected PATH, PATH=SOURCE or VOLUME=SOURCE";
    if (has_source && *target != '.' && strchr(target, '/') == NULL) {
        if (declared == NULL)
            return "no service mounts a declared volume with this name; a path begins with \"./\"";
        js_set_str(im, "Name", js_text(declared));
        js_set_str(im, "Shown", target);
    } else if (is_mounted(plan, path)) {
        js_set_str(im, "Name", name);
        js_set_str(im, "Shown", relative);
        js_set_str(im, "Path", path);
    } else {
        return declared != NULL ? "a volume needs a source, as in VOLUME=FILE or VOLUME=-"
                                : "no service mounts this path of the project";
    }
    js_set_str(im, "Source", has_source ? source : path);
    js_set_bool(im, "IsTree", !has_source || (strcmp(source, "-") != 0 && is_directory(source)));
    return NULL;
}

void deploy_import_read(struct deploy *d, struct project_plan *plan)
{
    const struct strv *given = args_list(d->args, "import");
    bool reads_stdin = strv_has(args_list(d->args, "file"), "-");
    SW_CLEANUP(strv_fini) struct strv names = { 0 };

    for (size_t i = 0; i < given->n; i++) {
        json_auto_t *im = json_object();
        const char *why = parse(d, plan, given->v[i], im);

        if (why == NULL && strv_has(&names, js_str(im, "Name")))
            why = "another --import fills the same volume";
        if (why == NULL && reads_stdin && js_is(im, "Source", "-"))
            why = "another option reads standard input";
        if (why != NULL) {
            stack_refuse(d, "--import \"%s\": %s", given->v[i], why);
            continue;
        }
        reads_stdin |= js_is(im, "Source", "-");
        strv_add(&names, js_str(im, "Name"));
        json_array_append(js_arr(d->wanted, "imports"), im);
        if (js_get(im, "Path") != NULL) {
            strv_add(&plan->imported, js_str(im, "Path"));
            json_object_set_new(js_obj(d->inputs, "Uploads"), js_str(im, "Shown"), json_false());
        }
    }
}

static void skip(json_t *im, const char *path)
{
    const char *rest = project_below(js_str(im, "Path"), path);

    if (rest == NULL || *rest == '\0' || !js_bool(im, "IsTree"))
        return;
    SW_CLEANUP(sw_free_ptr) char *in_source = cli_printf("%s%s", js_str(im, "Source"), rest);

    /* An entry in a directory that only root can search counts too, because of put_sudo(). */
    if (access(in_source, F_OK) == 0 || errno == EACCES)
        js_append_str(js_arr(im, "Skip"), rest + 1);
}

static void relate(struct deploy *d, const struct project_plan *plan, json_t *im)
{
    const char *path = js_str(im, "Path");
    SW_CLEANUP(sw_free_ptr) char *git = project_join(d->project_dir, ".git");
    SW_CLEANUP(sw_free_ptr) char *dotenv = project_join(d->project_dir, ".env");

    for (size_t i = 0; i < plan->volumes.n; i++) {
        const char *other = plan->volumes.v[i];
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(d->project_dir, other);

        skip(im, other);
        if (strv_has(&plan->imported, other))
            continue;
        if (project_below(other, path) != NULL && strv_has(&plan->written, other))
            stack_refuse(d, "--import %s: it is in the volume of %s, which has data",
                         js_str(im, "Shown"), relative);
        else if (project_below(path, other) != NULL && !strv_has(&plan->written, other))
            stack_refuse(d, "--import %s: %s has its own volume, so it needs its own --import",
                         js_str(im, "Shown"), relative);
    }
    for (size_t i = 0; i < d->private_files.n; i++)
        skip(im, d->private_files.v[i]);
    /* That of another source is not among the project's private files. */
    if (!js_is(im, "Source", path) && !strv_has(&d->private_files, dotenv))
        skip(im, dotenv);
    skip(im, git);
}

void deploy_import_relate(struct deploy *d, const struct project_plan *plan)
{
    json_t *im;
    size_t i;

    json_array_foreach(js_get(d->wanted, "imports"), i, im)
    {
        if (js_get(im, "Path") != NULL)
            relate(d, plan, im);
    }
}

/* ---- the source ------------------------------------------------------------------------------ */

struct source {
    json_t *im;
    struct pack *pack; /* NULL for an archive */
    struct copy_plan names;
    int fd; /* of an archive */
    struct stat opened;
    struct sw_err why; /* the first failure of a read; code 0 if there is none */
    struct progress progress;
    uint64_t sent;
    int64_t shown_ms;
};

static void source_fini(struct source *s)
{
    pack_close(s->pack);
    copy_plan_fini(&s->names);
    sw_close_ptr(&s->fd);
    progress_fini(&s->progress);
}

static enum pack_skip is_skipped(void *im, const char *below)
{
    return js_array_has(js_get(im, "Skip"), below) ? PACK_SKIP_ALL : PACK_TAKE;
}

static int source_open(struct source *s, struct sw_err *err)
{
    const char *given = js_str(s->im, "Source");
    char path[PATH_MAX];

    if (!js_bool(s->im, "IsTree")) {
        if (volume_open_archive(given, &s->fd, err) < 0)
            return err->code;
        return fstat(s->fd, &s->opened) < 0 ? sw_err_errno(err, errno, "stat %s", given) : 0;
    }
    /* Like the source of a mount, it may be a symbolic link. */
    if (realpath(given, path) == NULL)
        return sw_err_errno(err, errno, "open %s", given);
    copy_cut(path, &s->names.folder, &s->names.from);
    s->names.to = cli_strdup(js_get(s->im, "Path") != NULL ? SW_PROJECT_ROOT : ".");
    if (pack_open(&s->pack, path, &s->names, err) < 0)
        return err->code;
    pack_filter(s->pack, is_skipped, s->im);
    pack_exact(s->pack, &s->why);
    return 0;
}

static ssize_t read_archive(struct source *s, char *out, size_t room)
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

static void show(struct source *s, const char *verb, long total)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    sw_buf_printf(&text, "%s ", verb);
    human_size(&text, (double)s->sent, 3);
    if (total > 0) {
        sw_buf_puts(&text, " of ");
        human_size(&text, (double)total, 3);
    }
    progress_put(&s->progress, js_str(s->im, "Shown"), sw_buf_str(&text), (long)s->sent,
                 s->progress.terminal ? total : 0);
    s->shown_ms = sw_mono_ms();
}

static ssize_t on_upload(void *arg, char *out, size_t room)
{
    struct source *s = arg;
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
        show(s, "sent", (long)js_int(s->im, "Bytes"));
    return n;
}

/* "sudo swarm" would have neither the user's context nor the keys for SSH. */
static void put_sudo(struct sw_buf *out, const json_t *im)
{
    const char *source = stack_shown_path(js_str(im, "Source"));
    SW_CLEANUP(sw_free_ptr)
    char *whole = cli_printf("%s%s", source, is_directory(source) ? "/." : "");
    SW_CLEANUP(sw_free_ptr) char *dir = NULL;
    SW_CLEANUP(sw_free_ptr) char *name = NULL;

    copy_cut(whole, &dir, &name);
    SW_CLEANUP(sw_free_ptr) char *target = project_shell_word(js_str(im, "Shown"));
    SW_CLEANUP(sw_free_ptr) char *dir_word = project_shell_word(dir);
    SW_CLEANUP(sw_free_ptr) char *name_word = project_shell_word(name);

    sw_buf_printf(out,
                  "\n  To read it as root, pass --import %s=- instead, and begin the command with: "
                  "sudo tar -cf -" TAR_OPTIONS,
                  target);
    for (size_t i = 0; i < js_len(im, "Skip"); i++) {
        SW_CLEANUP(sw_free_ptr)
        char *skipped = cli_printf("./%s", js_text(json_array_get(js_get(im, "Skip"), i)));
        SW_CLEANUP(sw_free_ptr) char *word = project_shell_word(skipped);

        sw_buf_printf(out, " --exclude=%s", word);
    }
    sw_buf_printf(out, " -C %s %s |", dir_word, name_word);
}

static void refuse_source(struct deploy *d, const json_t *im, const struct sw_err *why)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf remedy = SW_BUF_INIT;

    if (why->code == -EAGAIN)
        sw_buf_puts(&remedy, "\n  Stop the programs that write there, and repeat the deploy.");
    else if (why->code == -EACCES && js_bool(im, "IsTree"))
        put_sudo(&remedy, im);
    else if (why->code == -EACCES)
        sw_buf_puts(&remedy,
                    "\n  To read it as root, pipe it in with \"sudo cat\", and name \"-\".");
    stack_refuse(d, "--import %s: %s%s", js_str(im, "Shown"), why->msg, sw_buf_str(&remedy));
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

static int check_source(json_t *im, struct sw_err *err)
{
    SW_CLEANUP(source_fini) struct source s = { .im = im, .fd = -1 };
    uint64_t bytes = 0, entries = 0;
    struct stat st;

    /* Opening a FIFO would wait for its writer, and closing it would end that. */
    if (stat(js_str(im, "Source"), &st) == 0 && S_ISFIFO(st.st_mode) && !js_bool(im, "IsTree"))
        return 0;
    if (source_open(&s, err) < 0 ||
        (s.pack != NULL && (pack_measure(s.pack, &bytes, &entries, err) < 0 ||
                            check_journals(js_str(im, "Source"), err) < 0)))
        return err->code;
    js_set_int(im, "Bytes", S_ISREG(s.opened.st_mode) ? s.opened.st_size : (int64_t)bytes);
    js_set_int(im, "ArchiveBytes", js_int(im, "Bytes") + (int64_t)entries * PAX_BLOCK);
    return 0;
}

/* ---- the volume ------------------------------------------------------------------------------ */

/* @out: returned; the value of SW_LABEL_PROJECT_IMPORTED of the volume @name on @node, or "". */
static int read_importer(struct deploy *d, const char *node, const char *name, char **out,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *volume = NULL;

    url_path(&url, "/nodes/", node, "");
    url_path(&url, "/volumes/", name, "");
    if (cli_get(d->cli, sw_buf_str(&url), &volume, err) < 0)
        return err->code;
    *out =
        cli_strdup(js_text(json_object_get(js_get(volume, "Labels"), SW_LABEL_PROJECT_IMPORTED)));
    return 0;
}

/* @out: returned; a text that changes when somebody else replaces or mounts the filled volume. */
static int read_state(struct deploy *d, const json_t *im, char **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *importer = NULL;
    json_auto_t *found = NULL;

    if (volume_import_locate(d->cli, js_str(im, "Filled"), d->args, &found, err) < 0 ||
        read_importer(d, js_str(found, "NodeID"), js_str(im, "Name"), &importer, err) < 0)
        return err->code;
    *out = cli_printf("%s %s", js_str(found, "ImportedAt"), importer);
    return 0;
}

static int check_untouched(struct deploy *d, const json_t *im, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *state = NULL;

    if (js_get(im, "State") == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "its state is not known");
    if (read_state(d, im, &state, err) < 0)
        return err->code;
    return js_is(im, "State", state)
               ? 0
               : sw_err_set(err, SW_E_CONFLICT, "another command has replaced or mounted it");
}

/* Return: the leader's choice, borrowed until the next dry run; NULL after a refusal. */
static const json_t *place_of(struct deploy *d, const json_t *im)
{
    const char *name = js_str(im, "Name");
    const json_t *place = json_object_get(js_get(d->plan, "volume"), name);
    SW_CLEANUP(sw_free_ptr) char *importer = NULL;
    struct sw_err why;

    if (place == NULL && d->refusals.n == 0)
        stack_refuse(d, "--import needs managers with swarmd of this release");
    if (!js_bool(place, "HasImport"))
        return place;
    if (read_importer(d, js_str(place, "NodeID"), name, &importer, &why) < 0)
        stack_refuse(d, "--import %s: %s", js_str(im, "Shown"), why.msg);
    else if (strcmp(importer, d->stack) == 0)
        return place;
    else
        stack_refuse(d,
                     "volume %1$s has data on %2$s, from an earlier import\n"
                     "  To continue with that data, deploy without this --import.\n"
                     "  To delete it, run: swarm volume rm %2$s/%1$s",
                     name, js_str(place, "Node"));
    return NULL;
}

void deploy_import_check(struct deploy *d)
{
    json_t *im, *skipped;
    size_t i, k;

    json_array_foreach(js_get(d->wanted, "imports"), i, im)
    {
        const json_t *place = place_of(d, im);
        struct sw_err why;

        if (check_source(im, &why) < 0)
            refuse_source(d, im, &why);
        else if (place != NULL)
            escape_print_line(stdout, "%s: to be imported into volume %s on %s%s",
                              js_str(im, "Shown"), js_str(im, "Name"), js_str(place, "Node"),
                              js_bool(place, "HasImport") ? ", in place of an unused import" : "");
        json_array_foreach(js_get(im, "Skip"), k, skipped)
            escape_print_line(stdout, "  left out (another volume, variables, secrets or .git): %s",
                              js_text(skipped));
    }
    fflush(stdout);
}

/* Appends the labels that the first task would have given the volume @name, and our own. */
static void add_labels(const struct deploy *d, const char *name, struct sw_buf *url)
{
    json_auto_t *labels = json_object();
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const json_t *spec, *mount;
    size_t i, k;

    json_array_foreach(js_get(d->wanted, "services"), i, spec)
    {
        json_array_foreach(js_get(spec, PROJECT_MOUNTS), k, mount)
        {
            if (js_is(mount, "Source", name))
                (void)json_object_update(labels, js_get(mount, "VolumeOptions.Labels"));
        }
    }
    js_put(labels, SW_LABEL_PROJECT_IMPORTED, d->stack);
    gojson_compact(&text, labels, false);
    url_query(url, "labels", sw_buf_str(&text));
}

/* Tries a manager of the context's list, or else the node's label. A worker's own address is not tried, because it
 * may be private, and the worker chooses it.
 * @self_id: the ID of the manager in use. Return: as failover_try_node(). */
static struct client *try_node(struct deploy *d, const char *self_id, const char *id)
{
    const json_t *listed = manager_list_find(d->cli->managers, id);
    SW_CLEANUP(sw_free_ptr) char *context = destination_of_url(d->cli->host);
    SW_CLEANUP(sw_free_ptr) char *user = NULL;
    SW_CLEANUP(sw_free_ptr) char *host = NULL;
    json_auto_t *node = NULL;
    json_auto_t *self = NULL;
    struct sw_err ignored;

    if (listed != NULL)
        return failover_try_node(d->client, js_str(listed, "Host"), id);
    if (context == NULL || cmd_get(d->cli, "/nodes/", id, &node, &ignored) < 0 ||
        *destination_label(node) == '\0' ||
        cmd_get(d->cli, "/nodes/", self_id, &self, &ignored) < 0)
        return NULL;
    user = destination_own_user(context, self);
    host = manager_list_ssh_url(d->cli->host, user, node);
    return host != NULL ? failover_try_node(d->client, host, id) : NULL;
}

/* Return: as deploy_import_run(). */
static int fill(struct deploy *d, json_t *im, const json_t *place, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *state = NULL;
    SW_CLEANUP(source_fini) struct source s = { .im = im, .fd = -1, .shown_ms = sw_mono_ms() };
    SW_CLEANUP(sw_free_ptr)
    char *ref = cli_printf("%s/%s", js_str(place, "NodeID"), js_str(im, "Name"));
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *found = NULL;
    json_auto_t *info = NULL;
    SW_CLEANUP(client_free_ptr) struct client *direct = NULL;
    struct client_stream request = { .method = "POST",
                                     .upload_fd = -1,
                                     .on_upload = on_upload,
                                     .content_type = "application/x-tar",
                                     .arg = &s };

    if (source_open(&s, err) < 0 || cli_get(d->cli, "/info", &info, err) < 0)
        return err->code;
    /* The way through the leader would encrypt and copy every byte up to twice more. */
    const bool is_elsewhere = !js_is(info, "Swarm.NodeID", js_str(place, "NodeID"));
    const bool is_pipe = s.pack == NULL && !S_ISREG(s.opened.st_mode);

    if (is_elsewhere && (is_pipe || js_int(im, "ArchiveBytes") >= SECOND_LOGIN_BYTES)) {
        SW_CLEANUP(sw_free_ptr) char *unused = NULL;

        /* If the node's policy refuses the leader, the import could be neither checked nor undone. */
        if (read_importer(d, js_str(place, "NodeID"), js_str(im, "Name"), &unused, err) < 0 &&
            err->code != SW_E_NOT_FOUND)
            return err->code;
        direct = try_node(d, js_str(info, "Swarm.NodeID"), js_str(place, "NodeID"));
    }
    /* After the login, which takes time: on the direct route, the leader does not check again. */
    if ((js_bool(place, "Unwritten") && volume_copy_delete(d->cli, ref, false, err) < 0 &&
         err->code != SW_E_NOT_FOUND) ||
        volume_import_locate(d->cli, ref, d->args, &found, err) < 0)
        return err->code;
    if (is_elsewhere && direct == NULL)
        url_path(&url, "/nodes/", js_str(place, "NodeID"), "");
    url_path(&url, "/volumes/", js_str(im, "Name"), "/import");
    url_query(&url, "node", js_str(place, "NodeID")); /* the context may fail over meanwhile */
    if (js_bool(place, "HasImport"))
        url_query(&url, "supersede", d->stack);
    add_labels(d, js_str(im, "Name"), &url);
    if (s.pack == NULL && js_get(im, "Path") != NULL &&
        (is_directory(js_str(im, "Path")) || access(js_str(im, "Path"), F_OK) < 0))
        url_query(&url, "content", "1");
    if (js_bool(found, "Use"))
        url_query(&url, "use", "1");
    request.path = sw_buf_str(&url);
    progress_init(&s.progress, stdout, args_bool(d->args, "quiet"));
    show(&s, "sent", (long)js_int(im, "Bytes"));
    if (client_stream(direct != NULL ? direct : d->client, &request, err) < 0) {
        if (js_bool(place, "HasImport") && s.why.code == 0 && err->code != SW_E_CONFLICT)
            escape_printf(
                stderr,
                "The earlier import is removed only after the new one is complete. If the "
                "disk is too small for both, run: swarm volume rm %s/%s\n",
                js_str(place, "Node"), js_str(im, "Name"));
        if (s.why.code == 0)
            return err->code;
        refuse_source(d, im, &s.why);
        return stack_print_refusals(d);
    }
    js_set_str(im, "Filled", ref);
    js_set_bool(im, "Superseded", js_bool(place, "HasImport"));
    show(&s, "imported", 0);
    /* Without the node's report, the first task could start elsewhere with an empty volume. */
    if ((js_bool(found, "Use") ? volume_use_imported(d->cli, d->args, found, err)
                               : volume_await_report(d->cli, found, err)) < 0 ||
        read_state(d, im, &state, err) < 0)
        return err->code;
    js_set_str(im, "State", state);
    return 0;
}

int deploy_import_run(struct deploy *d, struct sw_err *err)
{
    const json_t *all = js_get(d->wanted, "imports");
    int r = 0;

    for (size_t i = 0; r == 0 && i < json_array_size(all); i++) {
        json_t *im = json_array_get(all, i);
        const json_t *place;

        /* A build or an import takes long, and may decide the node of the next one. */
        r = stack_dry_run(d, err);
        place = r == 0 ? place_of(d, im) : NULL;
        r = r != 0 ? r : stack_print_refusals(d);
        r = r != 0 ? r : fill(d, im, place, err);
        if (r < 0)
            (void)sw_err_wrap(err, "--import %s", js_str(im, "Shown"));
    }
    /* No service needs the earlier volumes yet, so a prune or another deploy may have removed them. */
    for (size_t i = 0; r == 0 && i < json_array_size(all); i++) {
        if (check_untouched(d, json_array_get(all, i), err) < 0)
            r = sw_err_wrap(err, "volume %s, after its import",
                            js_str(json_array_get(all, i), "Name"));
    }
    for (size_t i = 0; r != 0 && js_get(json_array_get(all, i), "Filled") != NULL; i++) {
        const json_t *im = json_array_get(all, i);
        const char *name = js_str(im, "Name");
        struct sw_err why;

        if (js_bool(im, "Superseded"))
            escape_printf(stderr, "Volume %s keeps the new import in place of the earlier one.\n",
                          name);
        else if (check_untouched(d, im, &why) < 0 ||
                 volume_copy_delete(d->cli, js_str(im, "Filled"), false, &why) < 0)
            escape_printf(stderr, "WARNING: the import into volume %s was not undone: %s\n", name,
                          why.msg);
        else
            escape_printf(stderr, "The import into volume %s was undone.\n", name);
    }
    return r;
}
