/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metallb-helper performs the speaker's privileged operations
 * (docs/design/privilege-separation.md). The speaker runs it as `metallb-helper ROLE LOG_LEVEL
 * LOG_FORMAT`, with HELPER_CHANNEL_FD open.
 */
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>

#include "metallb/log.h"
#include "metallb/sandbox.h"
#include "metallb/table.h"
#include "metallb/version.h"
#include "metallb/xalloc.h"
#include "speaker/dataplane/kernel/server.h"
#include "speaker/helper/channel.h"
#include "speaker/privileged/server.h"

static const uint32_t capabilities[HELPER_ROLES] = {
	[HELPER_ROLE_SOCKETS] = 1u << CAP_NET_RAW | 1u << CAP_NET_BIND_SERVICE,
	[HELPER_ROLE_STATIC] = 1u << CAP_NET_RAW | 1u << CAP_NET_ADMIN,
	[HELPER_ROLE_DATA_PLANE] = 1u << CAP_NET_RAW | 1u << CAP_NET_ADMIN,
	[HELPER_ROLE_BYPASS] = 1u << CAP_NET_RAW | 1u << CAP_NET_ADMIN,
};

/* Returns HELPER_ROLES for an unknown name. */
static enum helper_role role_find(const char *name)
{
	enum helper_role role = 0;

	while (role < HELPER_ROLES && strcmp(helper_role_names[role], name) != 0)
		role++;
	return role;
}

static void process_prepare(enum helper_role role)
{
	/*
	 * systemd and terminals signal the whole group, but a stopping speaker needs its helpers.
	 */
	static const int ignored[] = {SIGTERM, SIGINT, SIGHUP, SIGPIPE};
	uint64_t seed[2];

	for (size_t i = 0; i < ARRAY_SIZE(ignored); i++)
		signal(ignored[i], SIG_IGN);
	sandbox_enter_helper(capabilities[role]);
	log_writer_start();
	random_system.fill(random_system.user, seed, sizeof(seed));
	table_seed(seed[0], seed[1]);
}

int main(int argc, char **argv)
{
	enum helper_role role = argc == 4 ? role_find(argv[1]) : HELPER_ROLES;
	enum log_level level;

	if (argc == 2 && strcmp(argv[1], "--version") == 0) {
		printf(HELPER_PROGRAM " %s, commit %s\n", metallb_version, metallb_commit);
		return 0;
	}
	if (role == HELPER_ROLES || !log_parse_level(argv[2], &level)) {
		fputs(HELPER_PROGRAM ": this program is started by the speaker\n", stderr);
		return 2;
	}
	log_set_level(level);
	log_set_text(strcmp(argv[3], "text") == 0);
	process_prepare(role);
	if (!channel_send(HELPER_CHANNEL_FD, "", 1, -1)) {
		log_error("failed to reach the speaker", NULL);
		return 1;
	}
	if (helper_role_is_data_plane(role))
		dataplane_serve(HELPER_CHANNEL_FD, role == HELPER_ROLE_BYPASS);
	else
		helper_serve(HELPER_CHANNEL_FD, role);
	return 0;
}
