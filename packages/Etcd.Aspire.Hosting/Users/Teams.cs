using Microsoft.Extensions.Hosting;

namespace Aspire.Hosting.Users;

/// <summary>Resolves the names in <see cref="EtcdUserGroup.Owns"/> and <see cref="EtcdUserGroup.Views"/>, as the chart's _teams.tpl does.</summary>
internal static class Teams
{
    /// <summary>
    /// The team's keys for each declaration of the service. A service that may use all locks does not pass that on to its team.
    /// </summary>
    public static IEnumerable<TeamKeys> KeysOf(string name, IEnumerable<DeclaredService> declared) => declared
        .Where(service => service.Keys.SettingsName == name)
        .Select(static service => new TeamKeys(service.Keys, service.SharedEnvironments, LocksOfTeam(service.Locks)))
        .DefaultIfEmpty(new TeamKeys(new ServicePrefixes(name, name, "config/"), [], ServicePrefixes.OwnLocks));

    /// <summary>Returns why a name would grant keys beyond those of the intended service; null if the name is safe.</summary>
    public static string? FindProblem(string name, IReadOnlyList<DeclaredService> declared)
    {
        if (name.Length == 0 || name != name.Trim() || name.AsSpan().ContainsAny("/@*"))
            return "is not a service's name, which has no '/', '@' or '*', and no space at either end";

        string[] shared =
            ["common", Environments.Development, Environments.Staging, Environments.Production,
                .. declared.SelectMany(static s => s.SharedEnvironments)];
        if (shared.Contains(name, StringComparer.OrdinalIgnoreCase))
            return "is a layer that all services share";

        string[] alike = [.. declared.Select(static s => s.Keys.SettingsName).Where(other => other.Equals(name, StringComparison.OrdinalIgnoreCase))];
        if (alike.Length > 0 && !alike.Contains(name))
            return $"differs only in case from the service '{alike[0]}'";

        string[] owned = [.. KeysOf(name, declared).Select(keys => keys.Service.Layer(name)[0])];
        DeclaredService? nested = declared.FirstOrDefault(other =>
            other.Keys.SettingsName != name && owned.Any(layer => other.Keys.Layer("common")[0].StartsWith(layer, StringComparison.Ordinal)));
        return nested is null ? null : $"contains the settings of the service '{nested.Keys.SettingsName}'";
    }

    private static string[] LocksOfTeam(string[]? locks) =>
        [.. (locks ?? [""]).SelectMany(static name => name == "" ? ServicePrefixes.OwnLocks : [name])];
}
