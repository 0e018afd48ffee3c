using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Cluster.Restores;

namespace Etcd.Ctl.Connection;

/// <summary>The start of a command that is printed for the user to run. It reaches the same cluster as the same user, and has no secrets.</summary>
internal static class SuggestedCommandLine
{
    /// <summary><c>etcdctl</c> with the global flags of a call. A password is left out, so that the command asks for it.</summary>
    public static string Of(Invocation call)
    {
        var global = GlobalFlags.Of(call);
        string user = call.Get(global.User).Value;
        List<string> variables = [];
        List<string> flags = [];
        foreach (IFlag flag in global.All.Where(flag => call.Has(flag) && flag != global.Password && flag != global.WriteOut))
        {
            string name = call.NameOf(flag);
            string value = flag == global.Token ? "\"$TOKEN\""
                : flag == global.User ? ShellQuoting.Of(call.Get(global.Password).Value.Length > 0 ? user : user.Split(':')[0])
                : ShellQuoting.Of(flag.IsList ? string.Join(',', call.TextsOf(flag)) : call.TextOf(flag));
            // A variable may have been set for this call only. It cannot become a flag, because both together are refused.
            if (name.StartsWith('-'))
                flags.Add($"{name}={value}");
            else if (!flag.IsSecret && !OperatingSystem.IsWindows())
                variables.Add($"{name}={value}");
        }

        return string.Join(' ', [.. variables, call.Program.Name, .. flags]);
    }
}
