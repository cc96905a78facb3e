/* SPDX-License-Identifier: Apache-2.0
 * The volumes of a node: atomic creation and removal, protection of volumes in use, and volumes
 * created by earlier versions. */
#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/base/event/event.h"
#include "agent/volume/describe.h"
#include "agent/volume/local.h"
#include "agent/volume/replicated.h"
#include "agent/volume/slot.h"
#include "agent/volume/staging.h"
#include "agent/volume/volume.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "common/rules/name.h"
#include "proto/pb.h"

#define TEXT(s) ((char[]){ s })

struct fixture {
    uv_loop_t loop;
    char dir[64];
    struct event_log *events;
    struct volumes *all;
    const char *used; /* name of the volume that the containers "c1" and "c2" use */
    bool unreadable;  /* pretend that some container records are unreadable */
    struct sw_err err;
    char heard[256]; /* "data:5, " */
    unsigned answers;
    bool ended; /* the containers belong to tasks that have ended */
    Swarm__V1__NodeDescription *described;
};

/* ---- fixture --------------------------------------------------------------------------------- */

static bool users(void *arg, const char *name, void (*seen)(void *seen_arg, const char *id),
                  void *seen_arg)
{
    const struct fixture *f = arg;

    if (f->used != NULL && strcmp(f->used, name) == 0) {
        seen(seen_arg, "c1");
        seen(seen_arg, "c2");
    }
    return !f->unreadable;
}

static bool has_ended(void *arg, const char *id)
{
    (void)id;
    return ((const struct fixture *)arg)->ended;
}

static void begin(struct fixture *f)
{
    const struct volumes_options o = { .loop = &f->loop,
                                       .dir = f->dir,
                                       .events = f->events,
                                       .users = users,
                                       .has_ended = has_ended,
                                       .arg = f };

    assert_int_equal(volumes_new(&f->all, &o, &f->err), 0);
}

/* Removed volumes are deleted by a thread that the loop does not wait for. */
static void settle(struct fixture *f)
{
    char pattern[96];
    glob_t found;

    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    (void)snprintf(pattern, sizeof(pattern), "%s/.gone-*", f->dir);
    for (int i = 0; f->all != NULL && i < 20000 && glob(pattern, 0, NULL, &found) == 0; i++) {
        globfree(&found);
        (void)usleep(1000);
    }
}

static void end(struct fixture *f)
{
    volumes_free(f->all);
    f->all = NULL;
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));

    assert_non_null(f);
    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/swarm-volume-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    assert_int_equal(uv_loop_init(&f->loop), 0);
    begin(f);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    end(f);
    settle(f);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    assert_int_equal(sw_remove_tree(f->dir, &f->err), 0);
    pb_free(f->described);
    free(f);
    return 0;
}

/* Return: a path below the fixture's directory, in a buffer that the next call reuses. */
static const char *at(const struct fixture *f, const char *path)
{
    static char buf[512];

    (void)snprintf(buf, sizeof(buf), "%s/%s", f->dir, path);
    return buf;
}

static bool is_there(const struct fixture *f, const char *path)
{
    return access(at(f, path), F_OK) == 0;
}

static void put(const struct fixture *f, const char *path, const char *text)
{
    struct sw_err err;

    assert_int_equal(sw_dir_make_for(at(f, path), 0755, &err), 0);
    assert_int_equal(sw_file_write(at(f, path), text, strlen(text), 0644, &err), 0);
}

static int create(struct fixture *f, const char *name)
{
    const struct volume_wish w = { .name = name };
    const struct local_volume *v = NULL;
    int r = local_volume_create(f->all, &w, &v, &f->err);

    assert_true(r < 0 || strcmp(v->base.name, name) == 0);
    return r;
}

/* "a, b, " */
static const char *names(const struct fixture *f)
{
    static char buf[512];

    buf[0] = '\0';
    for (size_t i = 0; i < local_volumes_count(f->all); i++)
        strcat(strcat(buf, local_volumes_at(f->all, i)->base.name), ", ");
    return buf;
}

static void on_done(void *arg, const struct volume_size *v, size_t n)
{
    struct fixture *f = arg;
    size_t len = 0;

    f->heard[0] = '\0';
    f->answers++;
    for (size_t i = 0; i < n; i++)
        len += (size_t)snprintf(f->heard + len, sizeof(f->heard) - len, "%s:%llu, ", v[i].name,
                                (unsigned long long)v[i].bytes);
}

static void heard(struct fixture *f, const char *want)
{
    settle(f);
    assert_int_equal(f->answers, 1);
    f->answers = 0;
    assert_string_equal(f->heard, want);
}

/* ---- create ---------------------------------------------------------------------------------- */

static void labels_and_options_survive_a_restart(void **state)
{
    Swarm__V1__Label label = SWARM__V1__LABEL__INIT;
    Swarm__V1__Label option[3] = { SWARM__V1__LABEL__INIT, SWARM__V1__LABEL__INIT,
                                   SWARM__V1__LABEL__INIT };
    Swarm__V1__Label *labels[] = { &label };
    Swarm__V1__Label *options[] = { &option[0], &option[1], &option[2] };
    struct volume_wish w = { "data", "local", labels, 1, options, 3, false, false, false, 0 };
    struct fixture *f = *state;
    const struct local_volume *v;
    int64_t created;

    label.key = TEXT("a");
    label.value = TEXT("b");
    option[0].key = TEXT("type");
    option[0].value = option[1].value = TEXT("tmpfs");
    option[1].key = TEXT("device");
    option[2].key = TEXT("o");
    option[2].value = TEXT("size=1m");
    assert_int_equal(local_volume_create(f->all, &w, &v, &f->err), 0);
    created = v->record->created_ns;
    assert_true(created > 0);
    assert_int_equal(create(f, "data"), 0); /* leaves it unchanged */
    end(f);
    begin(f);
    v = local_volume_find(f->all, "data");
    assert_non_null(v);
    assert_string_equal(v->path, at(f, "data/_data"));
    assert_true(is_there(f, "data/_data"));
    assert_true(v->recorded && v->record->created_ns == created);
    assert_int_equal(v->record->n_labels, 1);
    assert_string_equal(v->record->labels[0]->key, "a");
    assert_string_equal(v->record->labels[0]->value, "b");
    assert_int_equal(v->record->n_options, 3);
    assert_string_equal(v->record->options[2]->value, "size=1m");
}

static void anonymous_volume_gets_a_name_and_a_label(void **state)
{
    char name[VOLUME_RANDOM_BYTES];
    const struct volume_wish w = { .name = volume_random_name(name), .anonymous = true };
    struct fixture *f = *state;
    const struct local_volume *v;

    assert_int_equal(local_volume_create(f->all, &w, &v, &f->err), 0);
    assert_int_equal(strlen(v->base.name), 64);
    assert_int_equal(strspn(v->base.name, "0123456789abcdef"), 64);
    assert_int_equal(v->record->n_labels, 1);
    assert_string_equal(v->record->labels[0]->key, "com.docker.volume.anonymous");
    assert_string_equal(v->record->labels[0]->value, "");
}

static void invalid_names_are_refused(void **state)
{
    static const char *const bad[] = { "a/b", "..",  ".new-x", "-x",
                                       "a b", "a\n", "/etc",   "\xc3\xa4x" };
    struct fixture *f = *state;
    char name[SW_NAME_VOLUME_MAX + 2];

    for (size_t i = 0; i < SW_ARRAY_LEN(bad); i++) {
        assert_int_equal(create(f, bad[i]), SW_E_INVALID);
        assert_non_null(strstr(f->err.msg, "includes invalid characters for a local volume name"));
    }
    assert_int_equal(create(f, "a/b"), SW_E_INVALID);
    assert_string_equal(f->err.msg,
                        "create a/b: \"a/b\" includes invalid characters for a local volume name, "
                        "only \"[a-zA-Z0-9][a-zA-Z0-9_.-]\" are allowed. If you intended to pass a "
                        "host directory, use absolute path");
    assert_int_equal(create(f, "x"), SW_E_INVALID);
    assert_non_null(strstr(f->err.msg, "volume name is too short"));
    memset(name, 'a', sizeof(name));
    name[201] = '\0';
    assert_int_equal(create(f, name), SW_E_INVALID);
    name[200] = '\0';
    assert_int_equal(create(f, name), 0);
    assert_int_equal(create(f, "0.a_b-C"), 0);
    assert_int_equal(local_volumes_count(f->all), 2);
}

static void driver_options_are_validated(void **state)
{
    static const struct {
        const char *key[3]; /* values do not matter */
        const char *why;    /* NULL if accepted */
    } cases[] = {
        { { "type", "device" }, NULL },
        { { "type", "device", "o" }, NULL },
        { { "device" }, "create data: missing required option: \"type\"" },
        { { "type" }, "create data: missing required option: \"device\"" },
        { { "o", "type" }, "create data: missing required option: \"device\"" },
        { { "mode" }, "create data: invalid option: \"mode\"" },
        { { "size" }, "create data: quota size requested but no quota support" },
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        Swarm__V1__Label o[3];
        Swarm__V1__Label *options[3];
        struct volume_wish w = { .name = "data", .options = options };
        const struct local_volume *v;
        int r;

        for (; w.n_options < 3 && cases[i].key[w.n_options] != NULL; w.n_options++) {
            swarm__v1__label__init(&o[w.n_options]);
            o[w.n_options].key = (char *)(uintptr_t)cases[i].key[w.n_options];
            options[w.n_options] = &o[w.n_options];
        }
        r = local_volume_create(f->all, &w, &v, &f->err);
        assert_int_equal(r, cases[i].why == NULL ? 0 : SW_E_INVALID);
        if (r < 0)
            assert_string_equal(f->err.msg, cases[i].why);
        assert_int_equal(local_volume_remove(f->all, "data", true, &f->err), 0);
    }
}

static void bind_volume_needs_no_type(void **state)
{
    Swarm__V1__Label o[2] = { SWARM__V1__LABEL__INIT, SWARM__V1__LABEL__INIT };
    Swarm__V1__Label *options[] = { &o[0], &o[1] };
    const struct volume_wish w = { .name = "data", .options = options, .n_options = 2 };
    struct fixture *f = *state;
    const struct local_volume *v;

    o[0].key = TEXT("device");
    o[0].value = TEXT("/srv");
    o[1].key = TEXT("o");
    o[1].value = TEXT("bind");
    assert_int_equal(local_volume_create(f->all, &w, &v, &f->err), 0);
}

static void unknown_driver_is_refused(void **state)
{
    const struct volume_wish w = { .name = "v9", .driver = "nodrv" };
    struct fixture *f = *state;
    const struct local_volume *v;

    assert_int_equal(local_volume_create(f->all, &w, &v, &f->err), SW_E_NOT_FOUND);
    assert_string_equal(
        f->err.msg, "create v9: error looking up volume plugin nodrv: plugin \"nodrv\" not found");
}

/* ---- existing directories -------------------------------------------------------------------- */

static void volumes_of_earlier_versions_keep_their_files(void **state)
{
    struct fixture *f = *state;

    end(f);
    put(f, "old_data/_data/file", "kept");
    assert_int_equal(mkdir(at(f, "half"), 0755), 0); /* interrupted before _data was created */
    begin(f);
    assert_string_equal(names(f), "half, old_data, ");
    assert_false(local_volume_find(f->all, "old_data")->recorded);
    assert_true(local_volume_find(f->all, "old_data")->record->created_ns > 0);
    assert_int_equal(create(f, "old_data"), 0);
    assert_true(is_there(f, "old_data/_data/file"));
}

/* The directory has leftovers of an interrupted creation and removal, and a stray file. */
static void crash_leaves_a_complete_volume_or_none(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(create(f, "whole"), 0);
    end(f);
    settle(f);
    put(f, ".new-data/volume.pb.tmp", "\x0a");
    assert_int_equal(mkdir(at(f, ".new-data/_data"), 0755), 0);
    put(f, ".gone-7/_data/deep/file", "x");
    put(f, "volume.pb", "");
    begin(f);
    assert_string_equal(names(f), "whole, ");
    assert_int_equal(create(f, "data"), 0); /* while the leftovers are still being removed */
    settle(f);
    assert_false(is_there(f, ".new-data") || is_there(f, ".gone-7"));
    assert_true(is_there(f, "data/_data") && is_there(f, "data/volume.pb"));
    assert_string_equal(names(f), "data, whole, ");
}

static void volume_with_a_corrupt_record_is_still_listed(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(create(f, "data"), 0);
    put(f, "data/_data/file", "kept");
    put(f, "data/volume.pb", "\xff\xff");
    end(f);
    begin(f);
    assert_string_equal(names(f), "data, ");
    assert_false(local_volume_find(f->all, "data")->recorded);
}

static void existing_directory_becomes_the_volume(void **state)
{
    struct fixture *f = *state;

    put(f, "backup/_data/file", "kept");
    assert_null(local_volume_find(f->all, "backup"));
    assert_int_equal(create(f, "backup"), 0);
    settle(f);
    assert_true(is_there(f, "backup/_data/file"));
    assert_false(is_there(f, ".new-backup"));
}

/* ---- remove ---------------------------------------------------------------------------------- */

static void volume_in_use_is_not_removed(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(create(f, "data"), 0);
    f->used = "data";
    for (int force = 0; force < 2; force++) {
        assert_int_equal(local_volume_remove(f->all, "data", force == 1, &f->err), SW_E_CONFLICT);
        assert_string_equal(f->err.msg, "remove data: volume is in use - [c1, c2]");
    }
    f->used = NULL;
    f->unreadable = true;
    assert_int_equal(local_volume_remove(f->all, "data", false, &f->err), SW_E_CONFLICT);
    assert_true(is_there(f, "data/_data"));
    f->unreadable = false;
    assert_int_equal(local_volume_remove(f->all, "data", false, &f->err), 0);
    assert_null(local_volume_find(f->all, "data"));
    assert_false(is_there(f, "data"));
    settle(f);
    assert_int_equal(unlink(at(f, ".removed")), 0);
    assert_int_equal(rmdir(f->dir), 0); /* nothing is left */
    assert_int_equal(mkdir(f->dir, 0700), 0);
}

static void removing_a_missing_volume_fails_unless_forced(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(local_volume_remove(f->all, "nosuch", false, &f->err), SW_E_NOT_FOUND);
    assert_string_equal(f->err.msg, "get nosuch: no such volume");
    assert_int_equal(local_volume_remove(f->all, "nosuch", true, &f->err), 0);
}

/* An administrator keeps a volume on another disk. */
static void removing_a_symlinked_volume_keeps_the_target(void **state)
{
    struct fixture *f = *state;
    char to[96];

    end(f);
    put(f, "elsewhere/_data/file", "kept");
    (void)snprintf(to, sizeof(to), "%s/elsewhere", f->dir);
    assert_int_equal(symlink(to, at(f, "data")), 0);
    begin(f);
    assert_non_null(local_volume_find(f->all, "data"));
    assert_int_equal(local_volume_remove(f->all, "data", false, &f->err), 0);
    settle(f);
    assert_true(is_there(f, "elsewhere/_data/file"));
}

static bool begins_with_a(void *arg, const struct volume *v)
{
    (void)arg;
    return v->name[0] == 'a';
}

static void prune_removes_only_unused_volumes(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(create(f, "a1"), 0);
    assert_int_equal(create(f, "a2"), 0);
    assert_int_equal(create(f, "a3"), 0);
    assert_int_equal(create(f, "b1"), 0);
    put(f, "a1/_data/sub/five", "12345");
    put(f, "a3/_data/two", "12");
    f->used = "a2";
    assert_int_equal(volumes_prune(f->all, begins_with_a, on_done, f, &f->err), 0);
    assert_int_equal(volumes_prune(f->all, NULL, on_done, f, &f->err), SW_E_CONFLICT);
    assert_string_equal(f->err.msg, "a prune operation is already running");
    heard(f, "a1:5, a3:2, ");
    assert_string_equal(names(f), "a2, b1, ");
    f->unreadable = true; /* an unreadable container might use any volume */
    assert_int_equal(volumes_prune(f->all, NULL, on_done, f, &f->err), 0);
    heard(f, "");
    f->unreadable = false;
    assert_int_equal(volumes_prune(f->all, NULL, on_done, f, &f->err), 0);
    heard(f, "b1:0, ");
}

/* A container starts to use the volume while it is being measured. */
static void volume_that_gains_a_user_is_not_pruned(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(create(f, "data"), 0);
    assert_int_equal(volumes_prune(f->all, NULL, on_done, f, &f->err), 0);
    f->used = "data";
    heard(f, "");
    assert_string_equal(names(f), "data, ");
}

static void size_counts_hard_links_once_and_follows_no_symlink(void **state)
{
    struct fixture *f = *state;
    char from[512];

    assert_int_equal(create(f, "data"), 0);
    put(f, "data/_data/one", "12345678");
    (void)snprintf(from, sizeof(from), "%s", at(f, "data/_data/one"));
    assert_int_equal(link(from, at(f, "data/_data/two")), 0);
    assert_int_equal(symlink("/usr", at(f, "data/_data/usr")), 0);
    volumes_measure(f->all, NULL, on_done, f);
    heard(f, "data:12, "); /* the size of a symlink is the length of its target */
}

static void pending_callback_is_called_on_shutdown(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(create(f, "data"), 0);
    volumes_measure(f->all, NULL, on_done, f);
    end(f);
    heard(f, "");
}

static void forget(void *arg, const struct volume_size *v, size_t n)
{
    (void)arg;
    (void)v;
    (void)n;
}

static bool take(const struct event *e, void *arg)
{
    struct fixture *f = arg;
    size_t n = strlen(f->heard);

    assert_string_equal(e->type, "volume");
    (void)snprintf(f->heard + n, sizeof(f->heard) - n, "%s %s %s=%s, ", e->action,
                   e->id != NULL ? e->id : "", e->attributes[0].name, e->attributes[0].value);
    return true;
}

static void create_destroy_and_prune_emit_events(void **state)
{
    struct fixture *f = *state;
    struct event_reader_options o = { .take = take, .arg = f };
    struct event_reader *r;

    end(f);
    f->events = event_log_new(sw_now_ns);
    begin(f);
    r = event_reader_new(f->events, &o);
    event_reader_go_on(r);
    assert_int_equal(create(f, "data"), 0);
    assert_int_equal(create(f, "data"), 0); /* nothing happens */
    assert_int_equal(local_volume_remove(f->all, "data", false, &f->err), 0);
    assert_int_equal(create(f, "more"), 0);
    assert_string_equal(f->heard,
                        "create data driver=local, destroy data driver=local, create more "
                        "driver=local, ");
    f->heard[0] = '\0';
    assert_int_equal(volumes_prune(f->all, NULL, forget, f, &f->err), 0);
    settle(f);
    assert_string_equal(f->heard, "destroy more driver=local, prune  reclaimed=0, ");
    event_reader_free(r);
    end(f);
    event_log_free(f->events);
    f->events = NULL;
    begin(f);
}

/* ---- for containers -------------------------------------------------------------------------- */

static void mounts_get_the_options_of_their_volumes(void **state)
{
    Swarm__V1__Label option[2] = { SWARM__V1__LABEL__INIT, SWARM__V1__LABEL__INIT };
    Swarm__V1__Label *options[] = { &option[0], &option[1] };
    const struct volume_wish w = { .name = "fast", .options = options, .n_options = 2 };
    Swarm__V1__ContainerSpec *c = pb_new(&swarm__v1__container_spec__descriptor);
    static const char *const sources[] = { "fast", "new", "old", "" };
    struct fixture *f = *state;
    const struct local_volume *v;

    end(f);
    put(f, "old/_data/file", "kept");
    begin(f);
    option[0].key = TEXT("type");
    option[1].key = TEXT("device");
    option[0].value = option[1].value = TEXT("tmpfs");
    assert_int_equal(local_volume_create(f->all, &w, &v, &f->err), 0);
    assert_non_null(c);
    for (size_t i = 0; i < SW_ARRAY_LEN(sources); i++) {
        Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);
        Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

        assert_true(m != NULL && l != NULL);
        m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
        assert_int_equal(pb_set_string(&m->source, sources[i]), 0);
        assert_int_equal(pb_set_string(&l->key, "a"), 0);
        assert_int_equal(pb_add(&m->n_volume_labels, &m->volume_labels, l), 0);
        assert_int_equal(pb_add(&c->n_mounts, &c->mounts, m), 0);
    }
    volumes_settle(f->all, c);
    assert_int_equal(c->mounts[0]->n_volume_driver_opts, 2);
    assert_string_equal(c->mounts[0]->volume_driver_opts[0]->value, "tmpfs");
    assert_int_equal(c->mounts[1]->n_volume_driver_opts, 0);
    assert_int_equal(volumes_provide(f->all, c, NULL, &f->err), 0);
    assert_string_equal(names(f), "fast, new, old, ");
    assert_string_equal(local_volume_find(f->all, "new")->record->labels[0]->key, "a");
    /* A volume from an earlier version keeps the options that the mount specifies. */
    assert_int_equal(pb_set_string(&c->mounts[2]->source, "fast"), 0);
    volumes_settle(f->all, c);
    assert_int_equal(pb_set_string(&c->mounts[2]->source, "old"), 0);
    volumes_settle(f->all, c);
    assert_int_equal(c->mounts[2]->n_volume_driver_opts, 2);
    pb_free(c);
}

static struct volume_staging *stage(struct fixture *f, const char *name, bool replace)
{
    struct volume_staging *s = NULL;
    char path[200];

    assert_int_equal(volume_staging_new(&s, f->all, name, replace, &f->err), 0);
    (void)snprintf(path, sizeof(path), "%s/new", volume_staging_path(s) + strlen(f->dir) + 1);
    put(f, path, "new");
    return s;
}

static void staged_files_do_not_replace_a_file_that_appeared_meanwhile(void **state)
{
    struct fixture *f = *state;
    struct volume_staging *careful = stage(f, "data", false);
    struct volume_staging *replacing = stage(f, "data", true);

    assert_null(local_volume_find(f->all, "data"));
    assert_int_equal(create(f, "data"), 0);
    put(f, "data/_data/old", "old");
    assert_int_equal(volume_staging_commit(careful, &f->err), SW_E_CONFLICT);
    volume_staging_free(careful);
    assert_true(is_there(f, "data/_data/old") && !is_there(f, "data/_data/new"));
    assert_int_equal(volume_staging_commit(replacing, &f->err), 0);
    volume_staging_free(replacing);
    settle(f);
    assert_true(!is_there(f, "data/_data/old") && is_there(f, "data/_data/new"));
}

/* ---- identities ------------------------------------------------------------------------------ */

static void prefer_used(void *arg, struct sw_strs *list)
{
    sw_strs_add(list, ((const struct fixture *)arg)->used);
}

static size_t describe(struct fixture *f)
{
    const struct volumes_describe_options o = { 60000, prefer_used, f };

    pb_free(f->described);
    f->described = pb_new(&swarm__v1__node_description__descriptor);
    return volumes_describe(f->all, &o, f->described);
}

/* Return: the reported identity of the only volume, or NULL; valid until the next call. */
static const Swarm__V1__VolumeIdentity *reported(struct fixture *f)
{
    assert_int_equal(describe(f), 0);
    assert_int_equal(f->described->n_volumes, 1);
    return f->described->volumes[0]->identity;
}

static uint64_t synced_id(struct fixture *f)
{
    settle(f);
    assert_non_null(reported(f));
    return f->described->volumes[0]->identity->id;
}

static void restart(struct fixture *f)
{
    end(f);
    settle(f);
    begin(f);
}

static int claim(struct fixture *f, uint64_t id)
{
    Swarm__V1__VolumeClaim c = SWARM__V1__VOLUME_CLAIM__INIT;

    c.name = TEXT("data");
    c.must_exist = true;
    c.id = id;
    return volume_check_claim(f->all, &c, false, &f->err);
}

static int store_token(struct fixture *f, uint64_t token)
{
    Swarm__V1__VolumeClaim c = SWARM__V1__VOLUME_CLAIM__INIT;

    c.name = TEXT("data");
    c.token = token;
    volume_store_claim(f->all, &c);
    return volume_await_token(f->all, "data", &f->err);
}

/* Creates the volume "data" as for a task whose claim has @id. */
static void provide(struct fixture *f, uint64_t id)
{
    Swarm__V1__VolumeClaim c = SWARM__V1__VOLUME_CLAIM__INIT;
    Swarm__V1__Mount m = SWARM__V1__MOUNT__INIT;
    Swarm__V1__ContainerSpec spec = SWARM__V1__CONTAINER_SPEC__INIT;

    c.name = m.source = TEXT("data");
    c.id = id;
    m.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    m.read_only = true;
    spec.mounts = (Swarm__V1__Mount *[]){ &m };
    spec.n_mounts = 1;
    assert_int_equal(
        volumes_provide(f->all, &spec,
                        &(struct volume_claims){ (Swarm__V1__VolumeClaim *[]){ &c }, 1 }, &f->err),
        0);
}

static void move_entry(struct fixture *f, const char *from, const char *to)
{
    SW_CLEANUP(sw_free_ptr) char *source = sw_strdup(at(f, from));

    assert_int_equal(rename(source, at(f, to)), 0);
}

static void id_is_reported_only_after_it_was_synced(void **state)
{
    const struct volume_wish w = { .name = "data", .requested = true };
    struct fixture *f = *state;
    const struct local_volume *v;
    uint64_t id;

    assert_int_equal(local_volume_create(f->all, &w, &v, &f->err), 0);
    assert_null(reported(f));
    restart(f);
    assert_null(reported(f));
    id = synced_id(f);
    restart(f);
    assert_int_equal(reported(f)->id, id);
    assert_true(reported(f)->requested);
}

static void volume_without_a_record_gets_an_id_and_is_otherwise_unchanged(void **state)
{
    struct fixture *f = *state;
    uint64_t id;

    put(f, "data/_data/file", "old");
    assert_int_equal(utimes(at(f, "data"), (struct timeval[]){ { 5, 0 }, { 5, 0 } }), 0);
    restart(f);
    id = synced_id(f);
    restart(f);
    assert_int_equal(reported(f)->id, id);
    assert_false(local_volume_find(f->all, "data")->recorded);
    assert_int_equal(local_volume_find(f->all, "data")->record->created_ns, 5 * SW_NS_PER_S);
}

static void stamp_and_writers_of_1_9_stay_until_a_token_is_stored(void **state)
{
    struct fixture *f = *state;

    put(f, "data/_data/file", "old");
    /* The id, a stamp with the epoch 3, and a writer with the epoch 4. */
    put(f, "data/identity.pb",
        "\x09\x01\x01\x01\x01\x01\x01\x01\x01\x1a\x02\x10\x03\x32\x02\x10\x04");
    restart(f);
    assert_int_equal(store_token(f, 0), 0);
    assert_int_equal(reported(f)->stamp->epoch, 3);
    assert_int_equal(reported(f)->writers[0]->epoch, 4);
    assert_int_equal(store_token(f, 6), VOLUME_PENDING);
    settle(f);
    restart(f);
    assert_int_equal(store_token(f, 6), 0);
    assert_int_equal(reported(f)->id, UINT64_C(0x0101010101010101));
    assert_true(reported(f)->stamp == NULL && reported(f)->n_writers == 0);
}

static void failed_write_of_a_token_is_reported_and_retried(void **state)
{
    struct fixture *f = *state;

    put(f, "data/_data/file", "old");
    put(f, "data/volume.pb", "\x18\x05");                          /* only created_ns */
    assert_int_equal(mkdir(at(f, "data/volume.pb.tmp"), 0700), 0); /* makes writes fail */
    restart(f);
    assert_int_equal(store_token(f, 5), VOLUME_PENDING);
    settle(f);
    assert_true(volume_await_token(f->all, "data", &f->err) < 0);
    assert_null(reported(f));
    assert_int_equal(claim(f, 0), 0);
    assert_int_equal(rmdir(at(f, "data/volume.pb.tmp")), 0);
    volumes_refresh(f->all);
    settle(f);
    restart(f);
    assert_int_equal(reported(f)->token, 5);
    assert_int_equal(local_volume_find(f->all, "data")->record->created_ns, 5);
}

static void new_home_refuses_only_a_copy_with_data_and_another_token(void **state)
{
    Swarm__V1__VolumeClaim c = SWARM__V1__VOLUME_CLAIM__INIT;
    struct fixture *f = *state;

    c.name = TEXT("data");
    c.id = 7;
    c.token = 8;
    assert_int_equal(volume_check_claim(f->all, &c, false, &f->err), 0);
    assert_int_equal(create(f, "data"), 0);
    put(f, "data/_data/file", "of a standalone container");
    assert_int_equal(volume_check_claim(f->all, &c, false, &f->err), 0);
    (void)store_token(f, 8);
    assert_int_equal(volume_check_claim(f->all, &c, false, &f->err), 0);
    (void)store_token(f, 9);
    assert_int_equal(volume_check_claim(f->all, &c, false, &f->err), SW_E_PRECONDITION);
    assert_int_equal(volume_check_claim(f->all, &c, true, &f->err), 0);
    assert_int_equal(unlink(at(f, "data/_data/file")), 0);
    assert_int_equal(volume_check_claim(f->all, &c, false, &f->err), 0);
    assert_int_not_equal(synced_id(f), 7);
    c.name = TEXT("/srv/folder");
    c.must_exist = true;
    assert_int_equal(volume_check_claim(f->all, &c, false, &f->err), 0);
}

static void id_that_is_created_again_is_no_longer_reported_as_removed(void **state)
{
    struct fixture *f = *state;

    for (unsigned unwritten = 0; unwritten < 2; unwritten++) {
        provide(f, 7);
        if (unwritten)
            local_volume_remove_unwritten(f->all, local_volume_find(f->all, "data"));
        else
            assert_int_equal(local_volume_remove(f->all, "data", false, &f->err), 0);
        assert_int_equal(describe(f), 0);
        assert_int_equal(f->described->n_removed_volumes, 1);
        provide(f, 7);
        assert_int_equal(synced_id(f), 7);
        assert_int_equal(f->described->n_removed_volumes, 0);
    }
}

static void directory_of_a_slot_becomes_a_named_volume(void **state)
{
    Swarm__V1__VolumeIdentity c = SWARM__V1__VOLUME_IDENTITY__INIT;
    Swarm__V1__VolumeRecord record = SWARM__V1__VOLUME_RECORD__INIT;
    struct fixture *f = *state;
    SW_CLEANUP(sw_free_ptr) char *dir = sw_strdup(at(f, ".bundle"));

    c.id = 7;
    c.token = 8;
    c.slot = 2;
    record.identity = &c;
    put(f, ".bundle/_data/file", "written");
    assert_int_equal(volume_take_named(f->all, "data", dir, &record, &f->err), 0);
    assert_int_equal(synced_id(f), 7);
    restart(f);
    assert_true(reported(f)->token == 8 && reported(f)->slot == 2);
    put(f, ".bundle/_data/other", "written");
    assert_int_equal(volume_take_named(f->all, "data", dir, &record, &f->err), -EEXIST);
    assert_true(is_there(f, "data/_data/file") && is_there(f, ".bundle/_data/other"));
}

static void pending_write_does_not_reach_a_new_volume_of_the_same_name(void **state)
{
    struct fixture *f = *state;
    uint64_t id;

    assert_int_equal(create(f, "data"), 0);
    id = synced_id(f);
    assert_int_equal(store_token(f, 6), VOLUME_PENDING);
    move_entry(f, "data", ".aside");
    assert_int_equal(create(f, "data"), 0);
    assert_int_not_equal(synced_id(f), id);
    restart(f);
    assert_int_equal(reported(f)->token, 0);
}

static void import_keeps_the_id_and_sets_its_time_and_a_new_token(void **state)
{
    struct fixture *f = *state;
    uint64_t ids[2], times_ns[2], tokens[2];

    for (size_t i = 0; i < 2; i++) {
        struct volume_staging *s = stage(f, "data", true);

        assert_int_equal(volume_staging_commit(s, &f->err), 0);
        volume_staging_free(s);
        ids[i] = synced_id(f);
        restart(f);
        times_ns[i] = reported(f)->imported_ns;
        tokens[i] = reported(f)->token;
    }
    assert_int_equal(ids[0], ids[1]);
    assert_true(times_ns[0] != 0 && times_ns[1] > times_ns[0]);
    assert_true(tokens[0] != 0 && tokens[1] != 0 && tokens[0] != tokens[1]);
}

static void import_into_the_volume_of_a_reader_makes_it_data(void **state)
{
    struct fixture *f = *state;
    struct volume_staging *s;

    provide(f, 0);
    settle(f);
    assert_true(reported(f)->for_reader);
    s = stage(f, "data", true);
    assert_int_equal(volume_staging_commit(s, &f->err), 0);
    volume_staging_free(s);
    settle(f);
    assert_false(reported(f)->for_reader);
}

static void vanished_directory_is_not_reported_until_it_returns(void **state)
{
    static const char *const paths[] = { "data", "data/_data" };
    struct fixture *f = *state;
    uint64_t id;

    assert_int_equal(create(f, "data"), 0);
    id = synced_id(f);
    for (size_t i = 0; i < 4; i++) {
        move_entry(f, paths[i % 2], ".aside");
        if (i < 2)
            assert_int_equal(claim(f, 0), SW_E_PRECONDITION);
        else
            volumes_refresh(f->all);
        assert_int_equal(describe(f), 0);
        assert_int_equal(f->described->n_volumes + f->described->n_removed_volumes, 0);
        move_entry(f, ".aside", paths[i % 2]);
        volumes_refresh(f->all);
        assert_int_equal(synced_id(f), id);
        assert_int_equal(claim(f, id), 0);
    }
}

static void recreated_or_replaced_directory_is_another_copy(void **state)
{
    struct fixture *f = *state;
    uint64_t id;

    assert_int_equal(create(f, "data"), 0);
    id = synced_id(f);
    assert_int_equal(rmdir(at(f, "data/_data")), 0);
    assert_int_equal(create(f, "data"), 0);
    assert_int_equal(claim(f, id), SW_E_PRECONDITION);
    id = synced_id(f);
    move_entry(f, "data", ".aside");
    put(f, "data/_data/file", "other");
    assert_int_equal(claim(f, id), SW_E_PRECONDITION);
    assert_non_null(strstr(f->err.msg, "is not the copy"));
}

static void recreated_data_does_not_get_the_former_id_after_a_restart(void **state)
{
    struct fixture *f = *state;
    uint64_t id;

    assert_int_equal(create(f, "data"), 0);
    id = synced_id(f);
    assert_int_equal(rmdir(at(f, "data/_data")), 0);
    assert_int_equal(mkdir(at(f, "data/volume.pb.tmp"), 0700), 0); /* makes writes fail */
    assert_int_equal(create(f, "data"), 0);
    settle(f);
    assert_int_equal(rmdir(at(f, "data/volume.pb.tmp")), 0);
    restart(f);
    assert_int_equal(claim(f, id), SW_E_PRECONDITION);
    id = synced_id(f);
    restart(f);
    assert_int_equal(claim(f, id), 0);
}

static void last_removed_ids_are_reported_after_a_restart(void **state)
{
    struct fixture *f = *state;
    uint64_t ids[66];

    for (size_t i = 0; i < 66; i++) {
        assert_int_equal(create(f, "data"), 0);
        ids[i] = local_volume_find(f->all, "data")->identity->id;
        assert_int_equal(local_volume_remove(f->all, "data", false, &f->err), 0);
    }
    settle(f);
    restart(f);
    assert_int_equal(describe(f), 0);
    assert_int_equal(f->described->n_removed_volumes, 64);
    assert_memory_equal(f->described->removed_volumes, ids + 2, 64 * sizeof(ids[0]));
}

static void converted_volume_is_not_reported_as_removed_by_a_user(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(create(f, "data"), 0);
    assert_int_equal(volume_remove_converted(f->all, "data", &f->err), 0);
    settle(f);
    assert_int_equal(describe(f), 0);
    assert_int_equal(f->described->n_volumes + f->described->n_removed_volumes, 0);
}

static void volumes_of_tasks_are_reported_when_not_all_fit(void **state)
{
    struct fixture *f = *state;
    char name[SW_NAME_VOLUME_MAX + 1];

    for (unsigned i = 0; i < 60; i++) {
        (void)snprintf(name, sizeof(name), "%0200u", i);
        assert_int_equal(create(f, name), 0);
    }
    settle(f);
    f->used = name;
    assert_int_equal(describe(f), 2);
    assert_string_equal(f->described->volumes[57]->name, name);
}

static void ended_tasks_prevent_a_prune_but_not_a_removal(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(create(f, "data"), 0);
    f->ended = true;
    for (unsigned i = 0; i < 2; i++) { /* the first time, they appear during the prune */
        assert_int_equal(volumes_prune(f->all, NULL, on_done, f, &f->err), 0);
        f->used = "data";
        heard(f, "");
    }
    assert_int_equal(local_volume_remove(f->all, "data", false, &f->err), 0);
    settle(f);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(labels_and_options_survive_a_restart),
        T(anonymous_volume_gets_a_name_and_a_label),
        T(invalid_names_are_refused),
        T(driver_options_are_validated),
        T(bind_volume_needs_no_type),
        T(unknown_driver_is_refused),
        T(volumes_of_earlier_versions_keep_their_files),
        T(crash_leaves_a_complete_volume_or_none),
        T(volume_with_a_corrupt_record_is_still_listed),
        T(existing_directory_becomes_the_volume),
        T(volume_in_use_is_not_removed),
        T(removing_a_missing_volume_fails_unless_forced),
        T(removing_a_symlinked_volume_keeps_the_target),
        T(prune_removes_only_unused_volumes),
        T(volume_that_gains_a_user_is_not_pruned),
        T(size_counts_hard_links_once_and_follows_no_symlink),
        T(pending_callback_is_called_on_shutdown),
        T(create_destroy_and_prune_emit_events),
        T(mounts_get_the_options_of_their_volumes),
        T(staged_files_do_not_replace_a_file_that_appeared_meanwhile),
        T(id_is_reported_only_after_it_was_synced),
        T(volume_without_a_record_gets_an_id_and_is_otherwise_unchanged),
        T(stamp_and_writers_of_1_9_stay_until_a_token_is_stored),
        T(failed_write_of_a_token_is_reported_and_retried),
        T(new_home_refuses_only_a_copy_with_data_and_another_token),
        T(id_that_is_created_again_is_no_longer_reported_as_removed),
        T(directory_of_a_slot_becomes_a_named_volume),
        T(import_into_the_volume_of_a_reader_makes_it_data),
        T(pending_write_does_not_reach_a_new_volume_of_the_same_name),
        T(import_keeps_the_id_and_sets_its_time_and_a_new_token),
        T(vanished_directory_is_not_reported_until_it_returns),
        T(recreated_or_replaced_directory_is_another_copy),
        T(recreated_data_does_not_get_the_former_id_after_a_restart),
        T(last_removed_ids_are_reported_after_a_restart),
        T(converted_volume_is_not_reported_as_removed_by_a_user),
        T(volumes_of_tasks_are_reported_when_not_all_fit),
        T(ended_tasks_prevent_a_prune_but_not_a_removal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
