namespace Etcd.Server.Commands;

/// <summary>The field numbers of the commands in etcdserverpb.InternalRaftRequest. A test compares them with the descriptor.</summary>
internal static class CommandFields
{
    public const int Put = 4;
    public const int DeleteRange = 5;
    public const int Txn = 6;
    public const int Compaction = 7;
    public const int LeaseGrant = 8;
    public const int LeaseRevoke = 9;
    public const int Alarm = 10;
    public const int LeaseCheckpoint = 11;
    public const int AuthEnable = 1000;
    public const int AuthDisable = 1011;
    public const int Authenticate = 1012;
    public const int AuthStatus = 1013;
    public const int AuthUserAdd = 1100;
    public const int AuthUserDelete = 1101;
    public const int AuthUserGet = 1102;
    public const int AuthUserChangePassword = 1103;
    public const int AuthUserGrantRole = 1104;
    public const int AuthUserRevokeRole = 1105;
    public const int AuthUserList = 1106;
    public const int AuthRoleList = 1107;
    public const int AuthRoleAdd = 1200;
    public const int AuthRoleDelete = 1201;
    public const int AuthRoleGet = 1202;
    public const int AuthRoleGrantPermission = 1203;
    public const int AuthRoleRevokePermission = 1204;
    public const int ClusterVersionSet = 1300;
    public const int ClusterMemberAttrSet = 1301;
    public const int DowngradeInfoSet = 1302;

    // Commands that only this server knows (RestoreCommands). Other members would stop at them, so they must never receive
    // them.
    public const int SwitchState = 10000;
    public const int WithdrawState = 10001;
    public const int PrepareState = 10002;
    public const int SwitchKeepingLeases = 10003;

    /// <summary>Whether this version knows the command.</summary>
    public static bool IsKnown(int field) => field is (>= Put and <= LeaseCheckpoint) or AuthEnable or (>= AuthDisable and <= AuthStatus)
        or (>= AuthUserAdd and <= AuthRoleList) or (>= AuthRoleAdd and <= AuthRoleRevokePermission)
        or (>= ClusterVersionSet and <= DowngradeInfoSet) || IsExtension(field);

    /// <summary>
    /// Whether the command is an extension that etcd, and releases of this server without live restores, do not know.
    /// </summary>
    public static bool IsExtension(int field) => field is >= SwitchState and <= SwitchKeepingLeases;

    /// <summary>Whether the command switches to a prepared state, in either mode.</summary>
    public static bool IsSwitch(int field) => field is SwitchState or SwitchKeepingLeases;

    /// <summary>Whether the command changes users or roles, or turns auth on or off.</summary>
    public static bool ChangesUsers(int field) => field is AuthEnable or AuthDisable or AuthUserAdd or AuthUserDelete or AuthUserChangePassword
        or AuthUserGrantRole or AuthUserRevokeRole or AuthRoleAdd or AuthRoleDelete or AuthRoleGrantPermission or AuthRoleRevokePermission;
}
