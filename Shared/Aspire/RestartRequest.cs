using Etcd.Client;

namespace Etcd.Ctl.Config;

/// <summary>
/// How <c>--restart-with apphost</c> asks the AppHost that runs a cluster to restart services. Both keys are on the command's lease, so a
/// request ends with its command. Their top folder keeps them out of all settings.
/// </summary>
/// <example>
/// <code language="text">
/// apphost@rollout/requests/ID     the prefix of the settings, and then a service on each line
/// apphost@rollout/responses/ID    "accepted", and then "done" or why the restart has failed
/// </code>
/// </example>
internal sealed record RestartRequest(string Id, string Prefix, string[] Services)
{
    public const string Program = "apphost";
    public const string Accepted = "accepted";
    public const string Done = "done";
    public const string Folder = "apphost@rollout/requests/";

    public string Key => Folder + Id;

    public string Value => string.Join('\n', [Prefix, .. Services]);

    public string ResponseKey => "apphost@rollout/responses/" + Id;

    public static RestartRequest Parse(EtcdKeyValue item)
    {
        string[] lines = item.Value.ToString().Split('\n');
        return new(item.Key.ToString()[Folder.Length..], lines[0], lines[1..]);
    }
}
