/* SPDX-License-Identifier: Apache-2.0
 * Volumes of a node: there as a whole or not at all, never taken from a container, and those of
 * earlier versions among them. */
#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/event/event.h"
#include "agent/volume/volume.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "proto/pb.h"

#define TEXT(s) ((char[]){ s })

struct fixture {
    uv_loop_t loop;
    char dir[64];
    struct event_log *events;
    struct volumes *all;
    const char *used; /* name of the volume that containers "c1" and "c2" have */
    bool unreadable;  /* some containers' rows are */
    struct sw_err err;
    char heard[256]; /* "data:5, " */
    unsigned answers;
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

static void begin(struct fixture *f)
{
    const struct volumes_options o = {
        .loop = &f->loop, .dir = f->dir, .events = f->events, .users = users, .arg = f
    };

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
    free(f);
    return 0;
}

/* Return: a path below the fixture's directory; the next call uses the buffer again. */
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
    const struct volume *v = NULL;
    int r = volume_create(f->all, &w, &v, &f->err);

    assert_true(r < 0 || strcmp(v->name, name) == 0);
    return r;
}

/* "a, b, " */
static const char *names(const struct fixture *f)
{
    static char buf[512];

    buf[0] = '\0';
    for (size_t i = 0; i < volumes_count(f->all); i++)
        strcat(strcat(buf, volumes_at(f->all, i)->name), ", ");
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

static void what_was_said_of_one_is_known_after_a_restart(void **state)
{
    Swarm__V1__Label label = SWARM__V1__LABEL__INIT;
    Swarm__V1__Label option[3] = { SWARM__V1__LABEL__INIT, SWARM__V1__LABEL__INIT,
                                   SWARM__V1__LABEL__INIT };
    Swarm__V1__Label *labels[] = { &label };
    Swarm__V1__Label *options[] = { &option[0], &option[1], &option[2] };
    struct volume_wish w = { "data", "local", labels, 1, options, 3 };
    struct fixture *f = *state;
    const struct volume *v;
    int64_t created;

    label.key = TEXT("a");
    label.value = TEXT("b");
    option[0].key = TEXT("type");
    option[0].value = option[1].value = TEXT("tmpfs");
    option[1].key = TEXT("device");
    option[2].key = TEXT("o");
    option[2].value = TEXT("size=1m");
    assert_int_equal(volume_create(f->all, &w, &v, &f->err), 0);
    created = v->record->created_ns;
    assert_true(created > 0);
    assert_int_equal(create(f, "data"), 0); /* stays as it is */
    end(f);
    begin(f);
    v = volume_find(f->all, "data");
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

static void one_without_a_name_is_known_as_such(void **state)
{
    const struct volume_wish w = { .name = "" };
    struct fixture *f = *state;
    const struct volume *v;

    assert_int_equal(volume_create(f->all, &w, &v, &f->err), 0);
    assert_int_equal(strlen(v->name), 64);
    assert_int_equal(strspn(v->name, "0123456789abcdef"), 64);
    assert_int_equal(v->record->n_labels, 1);
    assert_string_equal(v->record->labels[0]->key, "com.docker.volume.anonymous");
    assert_string_equal(v->record->labels[0]->value, "");
}

static void names_that_lead_elsewhere_are_refused(void **state)
{
    static const char *const bad[] = { "a/b", "..",  ".new-x", "-x",
                                       "a b", "a\n", "/etc",   "\xc3\xa4x" };
    struct fixture *f = *state;
    char name[VOLUME_NAME_MAX + 2];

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
    assert_int_equal(volumes_count(f->all), 2);
}

static void options_are_those_of_the_driver(void **state)
{
    static const struct {
        const char *key[3]; /* values do not matter */
        const char *why;    /* NULL: taken */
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
        const struct volume *v;
        int r;

        for (; w.n_options < 3 && cases[i].key[w.n_options] != NULL; w.n_options++) {
            swarm__v1__label__init(&o[w.n_options]);
            o[w.n_options].key = (char *)(uintptr_t)cases[i].key[w.n_options];
            options[w.n_options] = &o[w.n_options];
        }
        r = volume_create(f->all, &w, &v, &f->err);
        assert_int_equal(r, cases[i].why == NULL ? 0 : SW_E_INVALID);
        if (r < 0)
            assert_string_equal(f->err.msg, cases[i].why);
        assert_int_equal(volume_remove(f->all, "data", true, &f->err), 0);
    }
}

static void what_is_bound_needs_no_type(void **state)
{
    Swarm__V1__Label o[2] = { SWARM__V1__LABEL__INIT, SWARM__V1__LABEL__INIT };
    Swarm__V1__Label *options[] = { &o[0], &o[1] };
    const struct volume_wish w = { .name = "data", .options = options, .n_options = 2 };
    struct fixture *f = *state;
    const struct volume *v;

    o[0].key = TEXT("device");
    o[0].value = TEXT("/srv");
    o[1].key = TEXT("o");
    o[1].value = TEXT("bind");
    assert_int_equal(volume_create(f->all, &w, &v, &f->err), 0);
}

static void another_driver_is_not_there(void **state)
{
    const struct volume_wish w = { .name = "v9", .driver = "nodrv" };
    struct fixture *f = *state;
    const struct volume *v;

    assert_int_equal(volume_create(f->all, &w, &v, &f->err), SW_E_NOT_FOUND);
    assert_string_equal(
        f->err.msg, "create v9: error looking up volume plugin nodrv: plugin \"nodrv\" not found");
}

/* ---- what was on the disk -------------------------------------------------------------------- */

static void those_of_earlier_versions_are_there_with_their_files(void **state)
{
    struct fixture *f = *state;

    end(f);
    put(f, "old_data/_data/file", "kept");
    assert_int_equal(mkdir(at(f, "half"), 0755), 0); /* its _data was about to be made */
    begin(f);
    assert_string_equal(names(f), "half, old_data, ");
    assert_false(volume_find(f->all, "old_data")->recorded);
    assert_true(volume_find(f->all, "old_data")->record->created_ns > 0);
    assert_int_equal(create(f, "old_data"), 0);
    assert_true(is_there(f, "old_data/_data/file"));
}

/* At any moment of making or removing one, and with files that are nobody's. */
static void a_power_cut_leaves_a_whole_volume_or_none(void **state)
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
    assert_int_equal(create(f, "data"), 0); /* while the rest of the first is being removed */
    settle(f);
    assert_false(is_there(f, ".new-data") || is_there(f, ".gone-7"));
    assert_true(is_there(f, "data/_data") && is_there(f, "data/volume.pb"));
    assert_string_equal(names(f), "data, whole, ");
}

static void a_record_that_can_not_be_read_hides_no_files(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(create(f, "data"), 0);
    put(f, "data/_data/file", "kept");
    put(f, "data/volume.pb", "\xff\xff");
    end(f);
    begin(f);
    assert_string_equal(names(f), "data, ");
    assert_false(volume_find(f->all, "data")->recorded);
}

static void a_directory_that_somebody_put_there_is_the_volume(void **state)
{
    struct fixture *f = *state;

    put(f, "backup/_data/file", "kept");
    assert_null(volume_find(f->all, "backup"));
    assert_int_equal(create(f, "backup"), 0);
    settle(f);
    assert_true(is_there(f, "backup/_data/file"));
    assert_false(is_there(f, ".new-backup"));
}

/* ---- remove ---------------------------------------------------------------------------------- */

static void one_in_use_stays(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(create(f, "data"), 0);
    f->used = "data";
    for (int force = 0; force < 2; force++) {
        assert_int_equal(volume_remove(f->all, "data", force == 1, &f->err), SW_E_CONFLICT);
        assert_string_equal(f->err.msg, "remove data: volume is in use - [c1, c2]");
    }
    f->used = NULL;
    f->unreadable = true;
    assert_int_equal(volume_remove(f->all, "data", false, &f->err), SW_E_CONFLICT);
    assert_true(is_there(f, "data/_data"));
    f->unreadable = false;
    assert_int_equal(volume_remove(f->all, "data", false, &f->err), 0);
    assert_null(volume_find(f->all, "data"));
    assert_false(is_there(f, "data"));
    settle(f);
    assert_int_equal(rmdir(f->dir), 0); /* nothing is left */
    assert_int_equal(mkdir(f->dir, 0700), 0);
}

static void one_that_is_not_there_is_told_unless_forced(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(volume_remove(f->all, "nosuch", false, &f->err), SW_E_NOT_FOUND);
    assert_string_equal(f->err.msg, "get nosuch: no such volume");
    assert_int_equal(volume_remove(f->all, "nosuch", true, &f->err), 0);
}

/* An administrator keeps a volume on another disk. */
static void a_link_is_removed_and_not_what_it_leads_to(void **state)
{
    struct fixture *f = *state;
    char to[96];

    end(f);
    put(f, "elsewhere/_data/file", "kept");
    (void)snprintf(to, sizeof(to), "%s/elsewhere", f->dir);
    assert_int_equal(symlink(to, at(f, "data")), 0);
    begin(f);
    assert_non_null(volume_find(f->all, "data"));
    assert_int_equal(volume_remove(f->all, "data", false, &f->err), 0);
    settle(f);
    assert_true(is_there(f, "elsewhere/_data/file"));
}

static bool begins_with_a(void *arg, const struct volume *v)
{
    (void)arg;
    return v->name[0] == 'a';
}

static void what_nobody_uses_is_pruned(void **state)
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
    f->unreadable = true; /* a container that may have any of them */
    assert_int_equal(volumes_prune(f->all, NULL, on_done, f, &f->err), 0);
    heard(f, "");
    f->unreadable = false;
    assert_int_equal(volumes_prune(f->all, NULL, on_done, f, &f->err), 0);
    heard(f, "b1:0, ");
}

/* A container comes while the files are being counted. */
static void one_that_finds_a_user_is_not_pruned(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(create(f, "data"), 0);
    assert_int_equal(volumes_prune(f->all, NULL, on_done, f, &f->err), 0);
    f->used = "data";
    heard(f, "");
    assert_string_equal(names(f), "data, ");
}

static void hard_links_count_once_and_other_places_nothing(void **state)
{
    struct fixture *f = *state;
    char from[512];

    assert_int_equal(create(f, "data"), 0);
    put(f, "data/_data/one", "12345678");
    (void)snprintf(from, sizeof(from), "%s", at(f, "data/_data/one"));
    assert_int_equal(link(from, at(f, "data/_data/two")), 0);
    assert_int_equal(symlink("/usr", at(f, "data/_data/usr")), 0);
    assert_int_equal(volumes_measure(f->all, NULL, on_done, f, &f->err), 0);
    heard(f, "data:12, "); /* a link is as long as its text */
}

static void who_waits_hears_of_the_end(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(create(f, "data"), 0);
    assert_int_equal(volumes_measure(f->all, NULL, on_done, f, &f->err), 0);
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

static void what_happens_to_them_is_told(void **state)
{
    struct fixture *f = *state;
    struct event_reader_options o = { .take = take, .arg = f };
    struct event_reader *r;

    end(f);
    assert_int_equal(event_log_new(&f->events, sw_now_ns, &f->err), 0);
    begin(f);
    assert_int_equal(event_reader_new(&r, f->events, &o, &f->err), 0);
    event_reader_go_on(r);
    assert_int_equal(create(f, "data"), 0);
    assert_int_equal(create(f, "data"), 0); /* nothing happens */
    assert_int_equal(volume_remove(f->all, "data", false, &f->err), 0);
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

static void a_containers_mounts_get_what_the_volume_is(void **state)
{
    Swarm__V1__Label option[2] = { SWARM__V1__LABEL__INIT, SWARM__V1__LABEL__INIT };
    Swarm__V1__Label *options[] = { &option[0], &option[1] };
    const struct volume_wish w = { .name = "fast", .options = options, .n_options = 2 };
    Swarm__V1__ContainerSpec *c = pb_new(&swarm__v1__container_spec__descriptor);
    static const char *const sources[] = { "fast", "new", "old", "" };
    struct fixture *f = *state;
    const struct volume *v;

    end(f);
    put(f, "old/_data/file", "kept");
    begin(f);
    option[0].key = TEXT("type");
    option[1].key = TEXT("device");
    option[0].value = option[1].value = TEXT("tmpfs");
    assert_int_equal(volume_create(f->all, &w, &v, &f->err), 0);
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
    assert_int_equal(volumes_settle(f->all, c, &f->err), 0);
    assert_int_equal(c->mounts[0]->n_volume_driver_opts, 2);
    assert_string_equal(c->mounts[0]->volume_driver_opts[0]->value, "tmpfs");
    assert_int_equal(c->mounts[1]->n_volume_driver_opts, 0);
    assert_int_equal(volumes_provide(f->all, c, &f->err), 0);
    assert_string_equal(names(f), "fast, new, old, ");
    assert_string_equal(volume_find(f->all, "new")->record->labels[0]->key, "a");
    /* What an earlier version made has the options that are said with it, as it had then. */
    assert_int_equal(pb_set_string(&c->mounts[2]->source, "fast"), 0);
    assert_int_equal(volumes_settle(f->all, c, &f->err), 0);
    assert_int_equal(pb_set_string(&c->mounts[2]->source, "old"), 0);
    assert_int_equal(volumes_settle(f->all, c, &f->err), 0);
    assert_int_equal(c->mounts[2]->n_volume_driver_opts, 2);
    pb_free(c);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(what_was_said_of_one_is_known_after_a_restart),
        T(one_without_a_name_is_known_as_such),
        T(names_that_lead_elsewhere_are_refused),
        T(options_are_those_of_the_driver),
        T(what_is_bound_needs_no_type),
        T(another_driver_is_not_there),
        T(those_of_earlier_versions_are_there_with_their_files),
        T(a_power_cut_leaves_a_whole_volume_or_none),
        T(a_record_that_can_not_be_read_hides_no_files),
        T(a_directory_that_somebody_put_there_is_the_volume),
        T(one_in_use_stays),
        T(one_that_is_not_there_is_told_unless_forced),
        T(a_link_is_removed_and_not_what_it_leads_to),
        T(what_nobody_uses_is_pruned),
        T(one_that_finds_a_user_is_not_pruned),
        T(hard_links_count_once_and_other_places_nothing),
        T(who_waits_hears_of_the_end),
        T(what_happens_to_them_is_told),
        T(a_containers_mounts_get_what_the_volume_is),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
