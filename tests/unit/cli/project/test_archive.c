/* SPDX-License-Identifier: Apache-2.0
 * Each test has a temporary directory, with the project in "p". They run the real Git. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/client/process.h"
#include "cli/project/build_inputs.h"
#include "cli/project/untracked.h"
#include "common/base/macro.h"
#include "common/io/remove.h"
#include "common/rules/recovery_key.h"
#include "common/tar/tar.h"
#include "tests/unit/cli/project/services.h"

#define COMMIT                                                                                     \
    "git init -q --template=; git add -A 2>/dev/null; git -c user.name=a -c "                      \
    "user.email=a@example.org commit -qm a; "

static char top[64];
static const char *upload, *no_upload, *private_file;
static struct sw_err err;

static int setup(void **state)
{
    (void)state;
    upload = no_upload = private_file = NULL;
    strcpy(top, "/tmp/swarm-project-XXXXXX");
    return mkdtemp(top) == NULL;
}

static int teardown(void **state)
{
    (void)state;
    return sw_remove_tree(top, &err);
}

static void shell(const char *script)
{
    SW_CLEANUP(sw_free_ptr)
    char *line = cli_printf(
        "unset GIT_DIR GIT_INDEX_FILE GIT_WORK_TREE; umask 022; cd %s; mkdir -p p; cd p; %s", top,
        script);
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    const char *const argv[] = { "sh", "-ec", line, NULL };

    assert_int_equal(process_ask(argv, "GIT_CONFIG_GLOBAL=/dev/null", "", &output, &err), 0);
}

static int on_entry(void *text, const struct tar_entry *e, struct sw_err *unused)
{
    (void)unused;
    assert_int_equal(e->mtime_s + e->gid, 0);
    assert_in_range(e->uid, 0, 1); /* test_project_volumes.py tests the mark of untracked files */
    sw_buf_printf(text, " .%s%s", e->path + strlen("mount"), e->type == TAR_FOLDER ? "/" : "");
    if (e->type == TAR_SYMLINK)
        sw_buf_printf(text, "->%s", e->link);
    else if (e->mode != (e->type == TAR_FOLDER ? 0755 : 0644))
        sw_buf_printf(text, "(%o)", e->mode);
    return 0;
}

static int on_data(void *text, const char *data, size_t n, struct sw_err *unused)
{
    (void)unused;
    sw_buf_printf(text, "=%.*s", (int)n, data);
    return 0;
}

static int on_end(void *text, struct sw_err *unused)
{
    (void)text;
    (void)unused;
    return 0;
}

/* Lists each archive as "[ ENTRY... !LEFT-OUT... ?UNDECIDED... #RECOVERY-KEY...]". */
static int pack(const char *mounts, struct sw_buf *text)
{
    SW_CLEANUP(sw_free_ptr) char *dir = project_join(top, "p");
    SW_CLEANUP(project_plan_fini) struct project_plan plan = { .stack = "s", .dir = dir };
    SW_CLEANUP(project_git_fini) struct project_git git = { 0 };
    SW_CLEANUP(project_tree_fini) struct project_tree tree = { .plan = &plan, .git = &git };
    json_auto_t *services = add_services(&plan, mounts);

    assert_non_null(services);
    if (upload != NULL)
        strv_take(&tree.upload, project_join(dir, upload));
    if (no_upload != NULL)
        strv_take(&tree.no_upload, project_join(dir, no_upload));
    if (private_file != NULL)
        strv_take(&tree.private_files, project_join(dir, private_file));
    assert_int_equal(project_read_git(&plan, &tree.upload, NULL, &git, &err), 0);
    project_plan_apply(&plan, NULL, NULL);
    project_tree_read(&tree);
    for (size_t i = 0; i < tree.sources.n; i++) {
        SW_CLEANUP(project_archive_fini) struct project_archive a = { 0 };
        SW_CLEANUP(tar_fini)
        struct tar_reader reader = {
            .on_entry = on_entry, .on_data = on_data, .on_end = on_end, .arg = text
        };

        if (project_archive_make(&tree, tree.sources.v[i], &a, &err) < 0)
            return err.code;
        sw_buf_putc(text, '[');
        assert_int_equal(tar_push(&reader, sw_buf_str(&a.tar), a.tar.len, &err), 0);
        assert_int_equal(tar_close(&reader, &err), 0);
        for (size_t k = 0; k < a.untracked.n; k++)
            sw_buf_printf(text, " !%s", a.untracked.v[k]);
        for (size_t k = 0; k < a.undecided.n; k++)
            sw_buf_printf(text, " ?.%s", project_below(dir, a.undecided.v[k]));
        for (size_t k = 0; k < a.recovery_keys.n; k++)
            sw_buf_printf(text, " #%s", a.recovery_keys.v[k]);
        sw_buf_putc(text, ']');
    }
    return 0;
}

static void check(const char *mounts, const char *expected)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    assert_string_equal(pack(mounts, &text) < 0 ? err.msg : sw_buf_str(&text), expected);
}

static void check_refused(const char *mounts, const char *message)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    assert_int_equal(pack(mounts, &text), SW_E_INVALID);
    assert_non_null(strstr(err.msg, message));
}

static void local_data_is_not_sent_through_any_mount(void **state)
{
    (void)state;
    shell("mkdir -p d/db; touch d/conf d/db/.gitkeep; " COMMIT
          "touch d/db/rows key; chmod 700 d/db");
    check("a:d:/d", "[ ./ ./conf ./db/ ?./d/db/rows]");
    check("a:d:/d,b:d/db:/db:ro", "[ ./ ./conf ./db/ ?./d/db/rows][ ?./d/db/rows]");
    check("a:d/db:/db,b:.:/p:ro", "[ ./ ./d/ ./d/conf ./d/db/ ?./key][ ?./d/db/rows]");
    shell("ln -s d/db alias");
    check("a:d/db:/db,b:alias:/db:ro", "[ ?./d/db/rows]");
    check("a:.git:/g:ro", "[]");
}

static void single_file_is_also_in_the_archive_of_its_volume(void **state)
{
    (void)state;
    shell("touch a; " COMMIT "mkdir d; printf k >d/key; chmod 600 d/key; touch d/other");
    check("a:.:/p,b:d/key:/key", "[ ./ ./a ./d/ ./d/key(600)=k ?./d/other][ .(600)=k]");
}

static void git_decides_in_a_directory_with_tracked_files(void **)
{
    static const struct {
        const char *files, *mounts, *upload, *no_upload, *expected;
    } cases[] = {
        { "touch k", "a:.:/p:ro", nullptr, nullptr, "[ ./ ./s/ ./s/a ?./k]" },
        { "touch k", "a:.:/p", nullptr, nullptr, "[ ./ ./s/ ./s/a ?./k]" },
        { "touch k", "a:s:/p:ro", nullptr, nullptr, "[ ./ ./a]" },
        { "touch k; git add k", "a:.:/p:ro", nullptr, nullptr, "[ ./ ./k ./s/ ./s/a]" },
        { "touch k", "a:.:/p:ro", nullptr, "k", "[ ./ ./s/ ./s/a]" },
        { "touch k", "a:.:/p:ro", ".", nullptr, "[ ./ ./k ./s/ ./s/a]" },
        /* A directory is one path. Empty ones, ignore files and special files are no question. */
        { "mkdir -p v/x; touch v/1 v/x/2", "a:.:/p:ro", nullptr, nullptr, "[ ./ ./s/ ./s/a ?./v]" },
        { "mkdir -p e/e; touch e/.gitignore .dockerignore s/.DS_Store; mkfifo f", "a:.:/p:ro",
          nullptr, nullptr, "[ ./ ./s/ ./s/a]" },
        /* An upload has its own archive, and the outer one does not depend on its presence. */
        { "mkdir v; touch v/1", "a:.:/p:ro", "v", nullptr, "[ ./ ./s/ ./s/a ./v/][ ./ ./1]" },
        { "true", "a:.:/p:ro", "v", nullptr, "[ ./ ./s/ ./s/a ./v/][]" },
        { "printf 1 >k", "a:.:/p:ro", "k", nullptr, "[ ./ ./k ./s/ ./s/a][ .=1]" },
        { "printf 1 >k", "a:.:/p,b:.:/p:ro", "k", nullptr, "[ ./ ./s/ ./s/a][ .=1]" },
        { "mkdir v; touch v/1 v/2", "a:.:/p", "v/1", nullptr, "[ ./ ./s/ ./s/a ./v/ ?./v/2][ .]" },
        /* A named path without tracked files. */
        { "mkdir v; touch v/1", "a:v:/v:ro", nullptr, nullptr, "[ ./ ./1]" },
        { "mkdir v; touch v/1", "a:v:/v", nullptr, nullptr, "[ !./v/1]" },
        { "mkdir -p v/w; touch v/1 v/w/2", "a:.:/p:ro,b:v/w:/w:ro", nullptr, nullptr,
          "[ ./ ./s/ ./s/a ./v/ ./v/w/ ./v/w/2 ?./v/1][ ./ ./2]" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        shell("cd ..; rm -rf p; mkdir -p p/s; cd p; touch s/a; " COMMIT);
        shell(cases[i].files);
        upload = cases[i].upload;
        no_upload = cases[i].no_upload;
        check(cases[i].mounts, cases[i].expected);
    }
}

static void recovery_key_is_sent_only_as_a_mount_of_its_own(void **)
{
    shell("mkdir d; touch a; printf '" SW_RECOVERY_KEY_HEADING "' >d/k; printf SWMKEY-1-x >d/s");
    check("a:d:/d:ro", "[ #./d/k #./d/s]");
    shell("rm d/s; " COMMIT);
    check("a:.:/p", "[ ./ ./a ./d/ #./d/k]");
    shell("git rm -q --cached d/k; mv d/k k; rmdir d");
    check("a:.:/p:ro", "[ ./ ./a #./k]");
    upload = "k";
    check("a:.:/p:ro", "[ ./ ./a #./k]");
    check("a:.:/p:ro,b:k:/k:ro", "[ ./ ./a #./k][ .=" SW_RECOVERY_KEY_HEADING "]");
}

static void patterns_are_named_alike_in_all_clones(void **)
{
    static const char *const cases[][2] = {
        { "a/__pycache__", ".gitignore:__pycache__/" },
        { "logs/x", "logs/.gitignore:*" },
        { ":odd [name].log", ".gitignore:*.log" },
        { "kept.log", "" },
        { "own", ".gitignore:own" },
        { "other", "" },
    };
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    json_auto_t *found = json_object();

    shell("mkdir -p a/__pycache__ logs; printf '__pycache__/\\n*.log\\n!kept.log\\n' >.gitignore; "
          "echo '*' >logs/.gitignore; " COMMIT "mkdir .git/info; echo own >.git/info/exclude");
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++)
        strv_take(&paths, cli_printf("%s/p/%s", top, cases[i][0]));
    assert_int_equal(project_find_patterns(&paths, found, &err), 0);
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++)
        assert_string_equal(js_text(json_object_get(found, paths.v[i])), cases[i][1]);
}

static void build_takes_an_untracked_path_unnamed_only_with_a_directory_or_a_pattern(void **)
{
    static const char *const cases[][2] = {
        { "COPY . /www", "dist src/cache x.jar" },
        { "COPY src /src", "src/cache" },
        { "COPY dist /www", "" },
        { "COPY dist/*.js dist/a /www/", "" },
        { "COPY *.jar /", "x.jar" },
        { "COPY x.jar /", "" },
        { "COPY . /src\nCOPY ./dist/ /www", "src/cache x.jar" },
        { "COPY --exclude=*.jar . /www", "dist src/cache" },
        { "RUN --mount=target=/s true", "dist src/cache x.jar" },
        { "RUN --mount=source=x.jar,target=/s true", "" },
        { "RUN --mount=source=x.jar,target=/s true\nCOPY . /www", "dist src/cache x.jar" },
    };
    SW_CLEANUP(sw_free_ptr) char *dir = project_join(top, "p");
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };

    strv_take(&paths, project_join(dir, "dist"));
    strv_take(&paths, project_join(dir, "src/cache"));
    strv_take(&paths, project_join(dir, "x.jar"));
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        json_auto_t *build = json_pack("{s:s,s:s+}", "context", dir, "dockerfile_inline",
                                       "FROM busybox\n", cases[i][0]);
        SW_CLEANUP(strv_fini) struct strv selected = { 0 };
        SW_CLEANUP(strv_fini) struct strv unseen = { 0 };
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

        build_context_select_unnamed(&(struct build_context){ build, "", dir }, &paths, &selected,
                                     &unseen);
        assert_int_equal(strv_has(&unseen, paths.v[2]),
                         !strstr(cases[i][0], "jar") && !strstr(cases[i][1], "jar"));
        for (size_t k = 0; k < selected.n; k++)
            sw_buf_printf(&text, "%s%s", k > 0 ? " " : "", selected.v[k] + strlen(dir) + 1);
        assert_string_equal(sw_buf_str(&text), cases[i][1]);
    }
}

static void writable_content_without_git_needs_an_option(void **state)
{
    (void)state;
    shell("mkdir -p 'my d/db' e; touch 'my d/conf' 'my d/db/rows' e/.gitignore f");
    check("a:e:/e,a:f:/f,a:missing:/m,a:my d/db:/d:ro", "[][ .][][ ./ ./rows]");
    check_refused("a:my d:/d",
                  "--upload './my d' to send it as files of the project, or --no-upload './my d'");
    no_upload = ".";
    check("a:f:/f,a:my d:/d", "[ .][]");
    upload = "my d";
    check("a:my d:/d", "[ ./ ./conf ./db/ ./db/rows]");
    no_upload = "my d/db";
    check("a:my d:/d", "[ ./ ./conf]");
}

static void clone_with_another_umask_has_the_same_archive(void **state)
{
    const char *expected = "[ ./ ./a \xc3\xa4=x\r\n ./s/ ./s/run(755) ./\xff]";

    (void)state;
    shell("mkdir -p d/s; printf 'x\\r\\n' >'d/a \xc3\xa4'; touch d/s/run d/\xff; chmod +x "
          "d/s/run; " COMMIT);
    check("a:d:/d", expected);
    shell("cd ..; mv p origin; umask 077; git clone -q origin p");
    check("a:d:/d", expected);
    check("a:d:/d:ro", expected);
    shell("chmod 500 d/s/run");
    check("a:d/s:/s", "[ ./ ./run(500)]");
}

static void submodules_are_sent_or_reported_as_missing(void **state)
{
    (void)state;
    shell("mkdir -p d/theme; cd d/theme; touch a; " COMMIT "touch b; cd ../..; " COMMIT);
    check("a:d:/d", "[ ./ ./theme/ ./theme/a ?./d/theme/b]");
    shell("rm -rf d/theme; mkdir d/theme");
    check_refused("a:d:/d", "d/theme is not checked out");
    check_refused("a:d/theme:/d:ro", "d/theme is not checked out");
    check_refused("a:d/theme/static:/d:ro", "d/theme is not checked out");
}

static void incomplete_checkouts_are_refused(void **state)
{
    (void)state;
    shell("mkdir -p s/a s/b l k; touch s/a/1 s/b/2 k/.gitkeep; printf '" PROJECT_LFS_START
          "\\n' >l/p; " COMMIT "git sparse-checkout set s/a l");
    check("a:s/a:/a:ro,a:k:/k", "[][ ./ ./1]");
    check_refused("a:s:/s:ro", "./s/b/2 is missing from this sparse checkout");
    check_refused("a:s/b:/b", "./s/b/2 is missing from this sparse checkout");
    check_refused("a:l:/l:ro", "./l/p is only a Git LFS pointer");
    upload = "l/p";
    check("a:l:/l:ro", "[ ./ ./p=" PROJECT_LFS_START "\n]");
    no_upload = "s/b";
    check("a:s:/s", "[ ./ ./a/ ./a/1]");
}

static void private_file_is_sent_only_by_name(void **state)
{
    (void)state;
    shell("touch a; printf k >.env");
    private_file = ".env";
    check("a:.:/p:ro", "[ ./ ./a]");
    check("a:.env:/e:ro", "[ .=k]");
    upload = ".";
    check("a:.:/p", "[ ./ ./a]");
    upload = ".env";
    check("a:.:/p:ro", "[ ./ ./.env=k ./a]");
}

static void build_uses_only_what_its_needed_stages_take(void **state)
{
    static const struct {
        const char *dockerfile, *copied, *used;
    } cases[] = {
        { "COPY . /www", ".env conf/key", NULL },
        { "COPY * /www/", ".env conf/key", NULL },
        { "ADD [\"./conf/\", \"/c\"]", "conf/key", NULL },
        { "COPY link /c", "conf/key", NULL },
        { "COPY *.json src /app/", "", NULL },
        { "COPY --exclude=.env . /www", "conf/key", NULL },
        { "COPY --exclude=key conf /c", "", NULL },
        { "ARG DIR=.\nCOPY $DIR /c", "conf/key", NULL },
        { "ENV D=src\nFROM first\nCOPY ${D} /c", "", NULL },
        { "COPY . /src\nFROM scratch\nCOPY src /", "", NULL },
        { "COPY conf /src\nFROM scratch\nCOPY --from=first . /", "conf/key", NULL },
        { "ARG TARGETARCH\nCOPY $TARGETARCH /bin", "", NULL },
        { "FROM first AS for-arm64\nCOPY conf /c\nFROM for-$TARGETARCH", "conf/key", NULL },
        { "COPY <<E /file\ntext\nE", "", NULL },
        { "RUN --mount=type=cache,target=/c --mount=source=conf,target=/s true", "", "conf/key" },
        { "COPY", "", NULL },
    };
    SW_CLEANUP(sw_free_ptr) char *dir = project_join(top, "p");
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };

    (void)state;
    shell("mkdir conf; ln -s conf link; printf '**/ignored\\nconf/k*\\n!*/key' >.dockerignore");
    strv_take(&paths, project_join(dir, ".env"));
    strv_take(&paths, project_join(dir, "conf/key"));
    strv_take(&paths, project_join(dir, "conf/ignored"));
    for (size_t i = 0; i < 2 * SW_ARRAY_LEN(cases); i++) {
        const bool mounts = i % 2 == 1;
        json_auto_t *build =
            json_pack("{s:s,s:s+,s:{s:s}}", "context", dir, "dockerfile_inline",
                      "FROM busybox AS first\n", cases[i / 2].dockerfile, "args", "DIR", "conf");
        SW_CLEANUP(strv_fini) struct strv selected = { 0 };
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

        build_context_select(&(struct build_context){ build, "", dir }, &paths, mounts, &selected);
        for (size_t k = 0; k < selected.n; k++)
            sw_buf_printf(&text, "%s%s", k > 0 ? " " : "", selected.v[k] + strlen(dir) + 1);
        assert_string_equal(sw_buf_str(&text), mounts && cases[i / 2].used != NULL
                                                   ? cases[i / 2].used
                                                   : cases[i / 2].copied);
    }
}

static void links_out_of_the_project_are_not_followed_unasked(void **state)
{
    (void)state;
    shell("mkdir d ../out; printf k >../out/key; ln -s ../../out d/dir; ln -s ../out/key "
          "file; " COMMIT);
    check("a:d:/d", "[ ./ ./dir->../../out]");
    check_refused("a:d/dir:/d:ro", "outside the project. Pass --upload ./d/dir");
    check_refused("a:file:/f", "outside the project. Pass --upload ./file");
    check("a:../out:/o:ro", "[ ./ ./key=k]");
    upload = "file";
    check("a:file:/f", "[ .=k]");
}

static void read_only_directory_has_the_mount_points_inside_it(void **state)
{
    (void)state;
    shell("mkdir c; printf x >f; mkfifo c/pipe");
    check("a:c:/c:ro,a:d:/c/x/d,a:f:/c/f", "[ ./ ./f ./x/ ./x/d/][][ .=x]");
    check_refused("a:c/pipe:/p", "FIFO cannot be sent");
}

/* Hard links give a file two spellings, as the file system of a Mac does. "B" is a different file. */
static void tracked_file_is_sent_if_its_name_differs_in_case_or_normalization(void **state)
{
    (void)state;
    shell("mkdir d; touch d/a d/b d/\u00e9; " COMMIT
          "cd d; ln a A; ln a c; touch B; ln \u00e9 e\u0301");
    check("a:d:/d", "[ ./ ./A ./a ./b ./e\u0301 ./\u00e9 ?./d/B ?./d/c]");
}

static void size_and_depth_are_limited(void **state)
{
    (void)state;
    shell("truncate -s 128M large; mkdir -p deep/$(seq -s / 32)");
    check_refused("a:large:/l", "/large, the project's mounts are larger than 128 MiB");
    check_refused("a:deep:/d:ro", "more than 31 levels");
    shell("truncate -s -100 large"); /* the headers of the archive do not count */
    check("a:large:/l", "[ .=]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(git_decides_in_a_directory_with_tracked_files, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(recovery_key_is_sent_only_as_a_mount_of_its_own, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(patterns_are_named_alike_in_all_clones, setup, teardown),
        cmocka_unit_test_setup_teardown(
            build_takes_an_untracked_path_unnamed_only_with_a_directory_or_a_pattern, setup,
            teardown),
        cmocka_unit_test_setup_teardown(local_data_is_not_sent_through_any_mount, setup, teardown),
        cmocka_unit_test_setup_teardown(single_file_is_also_in_the_archive_of_its_volume, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(writable_content_without_git_needs_an_option, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(clone_with_another_umask_has_the_same_archive, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(submodules_are_sent_or_reported_as_missing, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(links_out_of_the_project_are_not_followed_unasked, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(read_only_directory_has_the_mount_points_inside_it, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(
            tracked_file_is_sent_if_its_name_differs_in_case_or_normalization, setup, teardown),
        cmocka_unit_test_setup_teardown(incomplete_checkouts_are_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(private_file_is_sent_only_by_name, setup, teardown),
        cmocka_unit_test_setup_teardown(build_uses_only_what_its_needed_stages_take, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(size_and_depth_are_limited, setup, teardown),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
