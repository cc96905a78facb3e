/* SPDX-License-Identifier: Apache-2.0
 * ssh_config.h - what the user's SSH configuration says about a host. Each @config is the output of
 * "ssh -G", which has one line "keyword value" for each setting. */
#ifndef SWARM_CLI_CLIENT_SSH_CONFIG_H
#define SWARM_CLI_CLIENT_SSH_CONFIG_H

enum ssh_sharing : unsigned char {
    SSH_SHARING_UNSET,      /* none of ControlMaster, ControlPath and ControlPersist is set */
    SSH_SHARING_CONFIGURED, /* one of them is set, or ssh could not tell */
    SSH_SHARING_FORBIDDEN,  /* "ControlMaster no" or "ControlPath none" */
};

/** ssh_config_has() - whether @config has @line, which is "keyword value\n" or its beginning. */
bool ssh_config_has(const char *config, const char *line);
/** ssh_config_value() - Return: the first value of @keyword, for sw_free(); nullptr if it has none. */
char *ssh_config_value(const char *config, const char *keyword);

/**
 * ssh_config_write_probe() - create the file @path for "ssh -G -F PATH". The caller removes it.
 *
 * "ssh -G" prints the same for "ControlMaster no" and for no setting. This file includes the usual two
 * files, and then sets unusual defaults. The first value for a keyword is used (ssh_config(5)).
 */
void ssh_config_write_probe(const char *path);
/** ssh_config_sharing() - interpret the output of ssh for that file, which is "" if ssh has failed. */
enum ssh_sharing ssh_config_sharing(const char *config);

/**
 * ssh_config_logged_proxy() - an option that runs the ProxyCommand or ProxyJump of @config with its
 * standard error appended to the file @path
 * @path: has no characters that are special to a shell
 *
 * With ControlPersist, ssh connects that stream to /dev/null (OpenSSH, sshconnect.c).
 *
 * Return: "-oProxyCommand=...", for sw_free(); nullptr if @config has no proxy.
 */
char *ssh_config_logged_proxy(const char *config, const char *path);

#endif
