/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/owner/fsm.h"

#include "metallb/xalloc.h"

#define OTHERWISE 0

/* clang-format off */
static const struct vip_row rows[] = {
	{SITUATION_UNCLAIMED,      GUARD_NO_CANDIDATE,         VIP_BACKUP},
	{SITUATION_UNCLAIMED,      GUARD_OWNER_DOWN | GUARD_PEER_PROXYING,
	                                                      VIP_BACKUP,  MOVE_OWNER_RESTARTING},
	{SITUATION_UNCLAIMED,      GUARD_CHOSEN | GUARD_IN_USE | GUARD_NEW,
	                                                      VIP_ELECTED},
	{SITUATION_UNCLAIMED,      GUARD_CHOSEN | GUARD_STARTING,
	                                                      VIP_BACKUP},
	{SITUATION_UNCLAIMED,      GUARD_CHOSEN,               VIP_ELECTED},
	{SITUATION_UNCLAIMED,      GUARD_CHOSEN_SILENT,        VIP_BACKUP},
	{SITUATION_UNCLAIMED,      GUARD_CHOSEN_RESTARTING | GUARD_BEST_PROXY | GUARD_VERIFIED,
	                                                      VIP_PROXY,   MOVE_OWNER_RESTARTING},
	{SITUATION_UNCLAIMED,      GUARD_CHOSEN_RESTARTING | GUARD_PEER_PROXYING,
	                                                      VIP_BACKUP,  MOVE_OWNER_RESTARTING},
	{SITUATION_UNCLAIMED,      GUARD_CHOSEN_RESTARTING | GUARD_OVERDUE | GUARD_VERIFIED,
	                                                      VIP_PROXY,   MOVE_OWNER_RESTARTING},
	{SITUATION_UNCLAIMED,      GUARD_OVERDUE,              VIP_ELECTED, MOVE_UNCLAIMED},
	{SITUATION_UNCLAIMED,      GUARD_PROXYING,             VIP_PROXY,   MOVE_OWNER_RESTARTING},
	{SITUATION_UNCLAIMED,      OTHERWISE,                 VIP_BACKUP},

	{SITUATION_PEER_OWNS,      GUARD_CHOSEN | GUARD_MAY_MOVE | GUARD_CURRENT,
	                                                      VIP_ELECTED},
	{SITUATION_PEER_OWNS,      GUARD_MAY_MOVE | GUARD_OWNER_OFF_NETWORK,
	                                                      VIP_ELECTED, MOVE_OWNER_OFF_NETWORK},
	{SITUATION_PEER_OWNS,      OTHERWISE,                 VIP_BACKUP,  MOVE_SUPERSEDED},

	{SITUATION_PEER_RELEASING, GUARD_SUCCESSOR,            VIP_ELECTED},
	{SITUATION_PEER_RELEASING, OTHERWISE,                 VIP_BACKUP},

	{SITUATION_PROBING,        GUARD_NO_CANDIDATE,         VIP_BACKUP},
	{SITUATION_PROBING,        GUARD_CHOSEN,               VIP_ELECTED},
	{SITUATION_PROBING,        GUARD_MAY_MOVE,             VIP_BACKUP},
	{SITUATION_PROBING,        OTHERWISE,                 VIP_ELECTED},

	{SITUATION_OWNER,          GUARD_NO_CANDIDATE,         VIP_BACKUP},
	{SITUATION_OWNER,          GUARD_CHOSEN,               VIP_OWNER},
	{SITUATION_OWNER,          GUARD_MAY_MOVE,             VIP_RELEASING},
	{SITUATION_OWNER,          OTHERWISE,                 VIP_OWNER},

	{SITUATION_RELEASING,      GUARD_NO_CANDIDATE,         VIP_BACKUP},
	{SITUATION_RELEASING,      GUARD_CHOSEN,               VIP_OWNER},
	{SITUATION_RELEASING,      GUARD_OVERDUE,              VIP_BACKUP,  MOVE_RELEASE_TIMEOUT},
	{SITUATION_RELEASING,      OTHERWISE,                 VIP_RELEASING},

	{SITUATION_ELECTED,        GUARD_IN_USE | GUARD_YIELDS, VIP_CONFLICT},
	{SITUATION_ELECTED,        GUARD_IN_USE | GUARD_NEW,   VIP_CONFLICT},
	{SITUATION_ELECTED,        GUARD_VERIFIED,             VIP_OWNER},
	{SITUATION_ELECTED,        GUARD_YIELDS,               VIP_PROBING},
	{SITUATION_ELECTED,        OTHERWISE,                 VIP_OWNER},
};
/* clang-format on */

const struct vip_row *vip_row_find(enum vip_situation situation, unsigned guards)
{
	const struct vip_row *row = rows;

	while (row->situation != situation || row->guard & ~guards)
		row++;
	return row;
}

const struct vip_row *vip_row_at(size_t i)
{
	return i < ARRAY_SIZE(rows) ? &rows[i] : NULL;
}

const char *vip_state_name(enum vip_state state)
{
	static const char *const names[VIP_STATE_COUNT] = {
		[VIP_BACKUP] = "Backup", [VIP_PROBING] = "Probing",     [VIP_CONFLICT] = "Conflict",
		[VIP_OWNER] = "Owner",   [VIP_RELEASING] = "Releasing", [VIP_PROXY] = "Proxy",
	};

	return names[state];
}
