using System.CommandLine;
using Etcd.Bench.Compare;

namespace Etcd.Bench.Options;

/// <summary>The options shared by the commands that start servers.</summary>
internal static class ServerOptions
{
    public static readonly Option<bool> EtcdOnly = new("--etcd-only") { Description = "measure only etcd" };

    public static readonly Option<bool> OursOnly = new("--ours-only") { Description = "measure only this server" };

    public static readonly Option<FileInfo> Server =
        new Option<FileInfo>("--server") { Description = "server executable to use instead of building one", HelpName = "PATH" }.AcceptExistingOnly();

    public static readonly Option<string> WorkFolder = new("--work-dir")
    {
        Description = "disk-backed directory for data and logs; defaults to artifacts/bench",
        HelpName = "DIR",
    };

    public static void AddSides(this Command command)
    {
        command.Add(EtcdOnly);
        command.Add(OursOnly);
        command.Validators.Add(result =>
        {
            if (result.GetValue(EtcdOnly) && result.GetValue(OursOnly))
                result.AddError("--ours-only and --etcd-only exclude each other");
        });
        command.AddServer();
    }

    public static void AddServer(this Command command)
    {
        command.Add(Server);
        command.Add(WorkFolder);
    }

    public static Option<int> Members(int fallback, params int[] sizes)
    {
        var option = new Option<int>("--members")
        {
            Description = "cluster size",
            HelpName = string.Join('|', sizes),
            DefaultValueFactory = _ => fallback,
        };
        option.AcceptOnlyFromAmong([.. sizes.Select(size => $"{size}")]);
        return option;
    }

    public static string WorkFolderOf(ParseResult typed) =>
        Path.GetFullPath(typed.GetValue(WorkFolder) ?? Path.Combine(Repository.Root, "artifacts", "bench"));
}
