/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/dockerfile/dockerfile.h"

static struct dockerfile file;
static struct sw_err err;
static unsigned line;

static int read_bytes(const void *text, size_t n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    int r;

    dockerfile_fini(&file);
    sw_buf_add(&b, text, n);
    r = dockerfile_read(&b, &file, &line, &err);
    return r == 0 ? dockerfile_check(&file, &line, &err) : r;
}

static int read_text(const char *text)
{
    return read_bytes(text, strlen(text));
}

static void reads(const char *text)
{
    if (read_text(text) < 0)
        fail_msg("line %u: %s", line, err.msg);
}

static void refuses(const char *text, unsigned at, const char *why)
{
    assert_int_equal(read_text(text), SW_E_INVALID);
    assert_string_equal(err.msg, why);
    assert_int_equal(line, at);
}

/* Compares instruction @i with @expected, which is written as "WORD{flag}<argument>". */
static void is(size_t i, const char *expected)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    assert_true(i < file.n);
    sw_buf_puts(&b, file.v[i].word);
    for (size_t k = 0; k < file.v[i].flags.n; k++)
        sw_buf_printf(&b, "{%s}", file.v[i].flags.v[k]);
    for (size_t k = 0; k < file.v[i].args.n; k++)
        sw_buf_printf(&b, "<%s>", file.v[i].args.v[k]);
    assert_string_equal(sw_buf_str(&b), expected);
}

static int teardown(void **state)
{
    (void)state;
    dockerfile_fini(&file);
    return 0;
}

static void each_instruction_is_split_by_its_own_rules(void **state)
{
    (void)state;
    reads("ARG V=1\n"
          "from --platform=linux/amd64 busybox:$V  AS  base\n"
          "MAINTAINER Some Body <some@body>\n"
          "ENV A=\"b c\" D='e f' G=h\\ i\n"
          "ENV OLD some  value = x\n"
          "LABEL \"a.b\"=\"c d\"\n"
          "RUN  echo  a  b \n"
          "RUN [\"echo\", \"a\\tb\"]\n"
          "RUN ['echo', 'x']\n"
          "COPY --chown=1:2 --from=base a  b /c/\n"
          "COPY [\"a b\", \"/c d/\"]\n"
          "EXPOSE 80 443/tcp\n"
          "VOLUME /a /b\n"
          "HEALTHCHECK --interval=5s --retries=3 CMD curl  -f localhost\n"
          "HEALTHCHECK none\n"
          "CMD []\n"
          "ONBUILD RUN a  b\n"
          "SHELL [\"/bin/bash\", \"-c\"]\n"
          "STOPSIGNAL SIGTERM\nUSER a b\nWORKDIR /a b\n");
    is(0, "ARG<V=1>");
    is(1, "FROM{--platform=linux/amd64}<busybox:$V><AS><base>");
    is(2, "MAINTAINER<Some Body <some@body>>");
    is(3, "ENV<A><\"b c\"><D><'e f'><G><h\\ i>");
    is(4, "ENV<OLD><some  value = x>");
    is(5, "LABEL<\"a.b\"><\"c d\">");
    is(6, "RUN<echo  a  b>");
    is(7, "RUN<echo><a\tb>");
    assert_true(file.v[7].json);
    is(8, "RUN<['echo', 'x']>");
    assert_false(file.v[8].json);
    is(9, "COPY{--chown=1:2}{--from=base}<a><b></c/>");
    assert_string_equal(instruction_flag(&file.v[9], "from"), "base");
    assert_null(instruction_flag(&file.v[9], "chmod"));
    is(10, "COPY<a b></c d/>");
    is(11, "EXPOSE<80><443/tcp>");
    is(12, "VOLUME</a></b>");
    is(13, "HEALTHCHECK{--interval=5s}{--retries=3}<CMD><curl  -f localhost>");
    is(14, "HEALTHCHECK<none>");
    is(15, "CMD");
    assert_true(file.v[15].json);
    is(16, "ONBUILD<RUN a  b>");
    is(17, "SHELL</bin/bash><-c>");
    is(18, "STOPSIGNAL<SIGTERM>");
    is(19, "USER<a b>");
    is(20, "WORKDIR</a b>");
    assert_int_equal(file.v[20].line, 21);
}

static void continuation_skips_comments_and_empty_lines(void **state)
{
    (void)state;
    reads("\n# a comment\n  FROM a\n"
          "RUN one \\  \n"
          "  # not part of it\n"
          "# nor this\n"
          "\n"
          "    && two \\\n"
          "&& three\n"
          "CMD last \\");
    is(1, "RUN<one     && two && three>");
    assert_int_equal(file.v[1].line, 4);
    is(2, "CMD<last>");
    assert_int_equal(file.warnings.n, 2);
    assert_non_null(strstr(file.warnings.v[0], "RUN one"));
    reads("# escape=`\nFROM a\nRUN a\\ `\n b\n");
    is(1, "RUN<a\\  b>");
    reads("# a comment ends the place for it\n# escape=`\nFROM a\nRUN a \\\n b\n");
    is(1, "RUN<a  b>");
    refuses("# escape=x\nFROM a\n", 1, "invalid escape token 'x' does not match ` or \\");
    refuses("# escape=`\n# Escape=`\nFROM a\n", 2, "only one escape parser directive can be used");
}

static void file_must_be_utf8_and_may_have_a_bom_and_crlf(void **state)
{
    static const char utf16[] = "\xff\xfe"
                                "F\0R\0O\0M\0 \0a\0\r\0\n\0R\0U\0N\0 \0b\0";

    (void)state;
    reads("\xef\xbb\xbf"
          "FROM a\r\nRUN b \\\r\n  c\r\n");
    is(0, "FROM<a>");
    is(1, "RUN<b   c>");
    assert_int_equal(read_bytes(utf16, sizeof(utf16) - 1), SW_E_INVALID);
    refuses("FROM a\nENV a=1\u00a0b=2\n", 2, SW_TEXT_INVISIBLE);
    reads("FROM a\n# a\u00a0b\nLABEL a=\"b\u00a0c\"\n");
    refuses("FROM a\nRUN echo \xe4\n", 2,
            "not UTF-8 (an older code page?): save the file as UTF-8");
    reads("FROM a\n# \xe4 in a comment\nRUN b\n");
}

static void here_documents_are_read_verbatim(void **state)
{
    (void)state;
    reads("FROM a\n"
          "RUN <<EOF\n"
          "# no comment\n"
          "  echo \\\n"
          "\n"
          "EOF\n"
          "COPY <<-\"A\" <<B /x/\n"
          "\t$one\n"
          "\tA\n"
          "$two\n"
          "B\n"
          "RUN echo \"<<no\" $((1<<2))\n"
          "CMD a <<EOF\n");
    is(1, "RUN<<<EOF>");
    assert_int_equal(file.v[1].n_docs, 1);
    assert_string_equal(file.v[1].docs[0].text, "# no comment\n  echo \\\n\n");
    assert_int_equal(file.v[2].n_docs, 2);
    assert_string_equal(file.v[2].docs[0].name, "A");
    assert_string_equal(file.v[2].docs[0].text, "$one\n");
    assert_true(file.v[2].docs[0].literal);
    assert_string_equal(file.v[2].docs[1].text, "$two\n");
    assert_false(file.v[2].docs[1].literal);
    assert_int_equal(file.v[3].n_docs, 0);
    assert_int_equal(file.v[4].n_docs, 0);
    refuses("FROM a\nRUN <<EOF\necho\n", 2, "unterminated heredoc: no line is \"EOF\"");
}

static void errors_match_dockers_messages(void **state)
{
    (void)state;
    refuses("", 0, "the Dockerfile cannot be empty");
    refuses("\xef\xbb\xbf", 0, "the Dockerfile cannot be empty");
    refuses("# nothing\n", 0, "file with no instructions");
    refuses("FROM a\nfoo b\n", 2, "dockerfile parse error line 2: unknown instruction: FOO");
    refuses("FROM a\nRUN [\"a\", 1]\n", 2,
            "when using JSON array syntax, arrays must be comprised of strings only");
    refuses("FROM a\nENV A\n", 2, "ENV must have two arguments");
    refuses("FROM a\nENV A=b c\n", 2,
            "Syntax error - can't find = in \"c\". Must be of the form: name=value");
    refuses("FROM a\nHEALTHCHECK --retries=1\n", 2,
            "dockerfile parse error line 2: HEALTHCHECK requires at least one argument");
    refuses("FROM a\nHEALTHCHECK --timeout=1 CMD a\n", 2,
            "dockerfile parse error line 2: time: invalid duration \"1\"");
    refuses("FROM a\nCOPY a\n", 2,
            "dockerfile parse error line 2: COPY requires at least two arguments, but only one was "
            "provided. Destination could not be determined.");
    refuses("FROM a\nCOPY --form=b c d\n", 2,
            "dockerfile parse error line 2: unknown flag: --form");
    refuses("FROM a\nCOPY --from c d\n", 2,
            "dockerfile parse error line 2: missing a value on flag: from");
    refuses("FROM a\nCOPY --from=a --from=b c d\n", 2,
            "dockerfile parse error line 2: duplicate flag specified: from");
    refuses("FROM a AS 1b\n", 1,
            "dockerfile parse error line 1: invalid name for build stage: \"1b\", name can't start "
            "with a number or contain symbols");
    refuses("FROM a b\n", 1,
            "dockerfile parse error line 1: FROM requires either one or three arguments");
    refuses("RUN a\nFROM b\n", 1, "no build stage in current context");
    refuses("FROM a\nSHELL bash\n", 2,
            "dockerfile parse error line 2: SHELL requires the arguments to be in JSON form");
    refuses("FROM a\nONBUILD ONBUILD RUN a\n", 2,
            "dockerfile parse error line 2: Chaining ONBUILD via `ONBUILD ONBUILD` isn't allowed");
    refuses("FROM a\nONBUILD FROM b\n", 2,
            "dockerfile parse error line 2: FROM isn't allowed as an ONBUILD trigger");
}

/* The innermost instruction has a syntax error, which would be reported if it were parsed. */
static void chained_onbuild_is_rejected_without_recursion(void **state)
{
    (void)state;
    refuses("FROM a\nONBUILD onbuild ENV A\n", 2,
            "dockerfile parse error line 2: Chaining ONBUILD via `ONBUILD ONBUILD` isn't allowed");
    refuses("FROM a\nONBUILD ENV A\n", 2, "ENV must have two arguments");
}

static void other_frontends_are_rejected(void **state)
{
    (void)state;
    reads("# syntax=docker/dockerfile:1.7-labs\n# check=skip=all\nFROM a\n");
    assert_string_equal(file.check, "skip=all");
    reads("# syntax = docker.io/docker/dockerfile@sha256:00 more\nFROM a\n");
    assert_int_equal(read_text("# syntax=other/language:1 x\nFROM a\n"), SW_E_UNSUPPORTED);
    assert_non_null(strstr(err.msg, "the frontend other/language:1 is not supported"));
    assert_int_equal(read_text("# syntax=docker/dockerfiles\nFROM a\n"), SW_E_UNSUPPORTED);
    reads("FROM a\n# syntax=only/the:first\n");
}

static void last_line_of_an_instruction_is_recorded(void **state)
{
    (void)state;
    reads("FROM a\nRUN a \\\n  b\nCOPY <<A <<B /\nA\nx\nB\nCMD c\n");
    assert_int_equal(file.v[0].end_line, 1);
    assert_int_equal(file.v[1].end_line, 3);
    assert_int_equal(file.v[2].end_line, 7);
    assert_int_equal(file.v[3].line, 8);
}

static void features_determine_the_oldest_builder(void **state)
{
    static const struct {
        const char *text;
        enum dockerfile_age age;
    } cases[] = {
        { "ARG V\nFROM a:$V\nCOPY --from=b --chown=1 c d\nRUN e\n", DOCKERFILE_CLASSIC },
        { "FROM a\nRUN --mount=target=/b c\n", DOCKERFILE_2020 },
        { "FROM a-$TARGETARCH\n", DOCKERFILE_2020 },
        { "FROM --platform=$BUILDPLATFORM a\n", DOCKERFILE_2020 },
        { "FROM a\nCOPY ../b c\n", DOCKERFILE_2020 },
        { "FROM a\nRUN --mount=target=/b c\nCOPY --link d e\n", DOCKERFILE_TODAY },
        { "FROM a\nRUN <<B\nB\n", DOCKERFILE_TODAY },
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        reads(cases[i].text);
        assert_int_equal(dockerfile_age(&file), cases[i].age);
    }
}

static void run_accepts_several_mounts(void **state)
{
    (void)state;
    reads("FROM a\nRUN --mount=type=cache,target=/a --mount=type=bind,target=/b make\n");
    is(1, "RUN{--mount=type=cache,target=/a}{--mount=type=bind,target=/b}<make>");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_instruction_is_split_by_its_own_rules),
        cmocka_unit_test(continuation_skips_comments_and_empty_lines),
        cmocka_unit_test(file_must_be_utf8_and_may_have_a_bom_and_crlf),
        cmocka_unit_test(here_documents_are_read_verbatim),
        cmocka_unit_test(errors_match_dockers_messages),
        cmocka_unit_test(chained_onbuild_is_rejected_without_recursion),
        cmocka_unit_test(other_frontends_are_rejected),
        cmocka_unit_test(last_line_of_an_instruction_is_recorded),
        cmocka_unit_test(features_determine_the_oldest_builder),
        cmocka_unit_test(run_accepts_several_mounts),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}
