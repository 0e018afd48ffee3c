using Etcd.CommandLine.Commands;
using Etcd.Ctl.Users.Authentication;
using Etcd.Ctl.Users.Roles;

namespace Etcd.Ctl.Users;

/// <summary>The commands for users, roles and authentication.</summary>
internal static class UserCommands
{
    public static IEnumerable<ConsoleCommand> All =>
    [
        new ParentCommand(
            "auth <subcommand>", "Enables and disables authentication", CommandGroups.Authentication,
            new AuthEnableCommand(), new AuthDisableCommand(), new AuthStatusCommand()),
        new ParentCommand(
            "user <subcommand>", "Manages users", CommandGroups.Authentication,
            new UserAddCommand(), new UserDeleteCommand(), new UserGetCommand(), new UserListCommand(), new UserPasswordCommand(), new UserGrantRoleCommand(),
            new UserRevokeRoleCommand()),
        new ParentCommand(
            "role <subcommand>", "Manages roles", CommandGroups.Authentication,
            new RoleAddCommand(), new RoleDeleteCommand(), new RoleGetCommand(), new RoleListCommand(), new RoleGrantPermissionCommand(),
            new RoleRevokePermissionCommand()),
    ];
}
