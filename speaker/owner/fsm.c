#include "speaker/owner/fsm.h"

enum vip_state vip_next_state(enum vip_state state, enum vip_event event)
{
	/* clang-format off */
	static const enum vip_state next[VIP_STATE_COUNT][VIP_EVENT_COUNT] = {
	/*                 ELECTED    UNVERIFIED    IN_USE        RESIGN         PROXY      NOT_ELECTED */
	[VIP_BACKUP]    = {VIP_OWNER, VIP_PROBING,  VIP_CONFLICT, VIP_BACKUP,    VIP_PROXY, VIP_BACKUP},
	[VIP_PROBING]   = {VIP_OWNER, VIP_PROBING,  VIP_CONFLICT, VIP_BACKUP,    VIP_PROXY, VIP_BACKUP},
	[VIP_CONFLICT]  = {VIP_OWNER, VIP_CONFLICT, VIP_CONFLICT, VIP_BACKUP,    VIP_PROXY, VIP_BACKUP},
	[VIP_OWNER]     = {VIP_OWNER, VIP_OWNER,    VIP_OWNER,    VIP_RELEASING, VIP_PROXY, VIP_BACKUP},
	[VIP_RELEASING] = {VIP_OWNER, VIP_OWNER,    VIP_OWNER,    VIP_RELEASING, VIP_PROXY, VIP_BACKUP},
	[VIP_PROXY]     = {VIP_OWNER, VIP_PROBING,  VIP_CONFLICT, VIP_BACKUP,    VIP_PROXY, VIP_BACKUP},
	};
	/* clang-format on */

	return next[state][event];
}

const char *vip_state_name(enum vip_state state)
{
	static const char *const names[VIP_STATE_COUNT] = {
		[VIP_BACKUP] = "Backup", [VIP_PROBING] = "Probing",     [VIP_CONFLICT] = "Conflict",
		[VIP_OWNER] = "Owner",   [VIP_RELEASING] = "Releasing", [VIP_PROXY] = "Proxy",
	};

	return names[state];
}
