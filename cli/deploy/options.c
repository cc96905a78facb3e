/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/options.h"

#include "cli/cmd/verdict/verdict.h"
#include "cli/deploy/deploy.h"
#include "cli/deploy/read/inputs.h"

const struct option deploy_project_options[] = {
    { "build", 0, OPT_BOOL, NULL, "Build the images of services that have a \"build\" section",
      "true", NULL, false },
    { "compose-file", 'c', OPT_ALIAS, NULL, "", "file", NULL, true },
    { "data-from", 0, OPT_STRING, "stack", "Fill the volumes with a copy of the data of this stack",
      NULL, NULL, false },
    OPTION_BOOL("detach", 'd', "Do not wait for the result"),
    OPTION_BOOL("dry-run", 0, "Only show what would change"),
    OPTION_ENV_FILE,
    { "file", 'f', OPT_LIST, "strings",
      "Path to a Compose file, or \"-\" to read from stdin (also -c)", NULL, NULL, false },
    { "forget", 0, OPT_LIST, "option",
      "Do not use what the stack remembers of \"file\", \"env-file\", \"profile\" or \"upload\"",
      NULL, inputs_check_forget, false },
    { "import", 0, OPT_LIST, "path",
      "Fill a new volume with the data of this mounted path, or as VOLUME=FILE from a tar archive",
      NULL, NULL, false },
    OPTION_BOOL("no-cache", 0, "Build all images again, without the build cache"),
    { "no-upload", 0, OPT_LIST, "path",
      "Do not send this path, nor others that the same line of .gitignore matches", NULL, NULL,
      false },
    { "profile", 0, OPT_LIST, "strings", "Also deploy the services of this profile", NULL, NULL,
      false },
    OPTION_STRING("project-directory", 0,
                  "Base of relative paths, instead of the directory of the first file"),
    OPTION_BOOL("pull", 0, "Update images and base images whose tag has moved in the registry"),
    OPTION_BOOL("quiet", 'q', "Suppress the list of changes and the progress output"),
    OPTION_BOOL("replicate", 0,
                "Keep the stack's data on two machines, from now on; \"=false\" undoes that"),
    STACK_DEPLOY_OPTIONS("changed"),
    { "strip-components", 0, OPT_LIST, "name=n",
      "Remove this many leading directories from the archive of the --import with this name", NULL,
      NULL, false },
    { "upload", 0, OPT_LIST, "path",
      "Send this path although Git does not track it, or it has secrets or replaces data", NULL,
      NULL, false },
    VERDICT_OPTIONS("Fail unless the result runs and is healthy (the default without --detach)"),
    OPTION_BOOL("yes", 'y', "Do not ask before --data-from replaces data"),
    OPTION_END,
};

int deploy_options_complete(const struct args *typed, const struct strv *remembered,
                            struct args *out, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv words = { 0 };

    /* The defaults come first, so that the given options replace them. */
    strv_add(&words, "--build");
    strv_add(&words, "--with-registry-auth");
    strv_add(&words,
             args_bool(typed, "pull") ? "--resolve-image=always" : "--resolve-image=changed");
    if (!args_bool(typed, "detach"))
        strv_add(&words, "--wait");
    for (size_t i = 0; remembered != NULL && i < remembered->n; i++)
        strv_add(&words, remembered->v[i]);
    args_pass_on(typed, deploy_project_options, &words);
    args_fini(out);
    if (args_parse(out, typed->options, typed->n_options, words.v, words.n, true, err) < 0 ||
        verdict_check_options(out, err) < 0)
        return err->code;
    if (typed->pos.n > 0)
        strv_add(&out->pos, typed->pos.v[0]);
    return 0;
}
